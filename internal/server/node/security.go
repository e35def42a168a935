package node

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
	"kstorage/internal/server/acl"
)

// securityProtocol returns the id that the protocol of a listener has in registrations.
func (n *node) securityProtocol(listener string) int16 {
	return int16(slices.Index(config.SecurityProtocols, n.Config.Protocols[listener]))
}

// warnOfOpenListener warns if any client of a listener, or any authenticated one, can change the cluster. The caller
// leaves out loopback listeners.
func (n *node) warnOfOpenListener(l listen) {
	user := security.Anonymous
	warning := "Any client that can connect to this listener can change the cluster. " +
		"Require SASL or client certificates, and set authorizer.class.name. " +
		"Until then, bind the listener to a private address, or protect it with a firewall"
	if !l.Security.AllowsAnonymous() {
		user.Name = ""
		warning = "Any authenticated client of this listener can change the cluster. " +
			"Set authorizer.class.name and super.users"
	}
	// The image is empty, so only the settings decide, and no ACL.
	if n.settings.Rules.Allowed(metadata.NewImage(), acl.Client{Principal: user}, acl.Alter, acl.Cluster) {
		n.Log.Warn(warning, "listener", l.Name)
	}
}

// watchCertificates logs when this node's certificates are about to expire, and when their files change. A node runs
// for longer than many certificates are valid, so it checks the expiry each day.
func (n *node) watchCertificates(ctx context.Context, changed <-chan struct{}) {
	for _, warning := range problem.All(n.StatusAccess.Security().Warnings()) {
		n.Log.Warn(warning.Error(), "of", "status page")
	}
	own := n.stores()
	var watchers sync.WaitGroup
	defer watchers.Wait()
	watchers.Go(func() { reloadTogether(ctx, own, changed) })
	watchers.Go(func() { n.watchTrustStores(ctx, own) })
	for running := true; running; running = wire.Sleep(ctx, 24*time.Hour) {
		for of, stores := range own {
			if err := stores.Expiring(n.Now()); err != nil {
				n.Log.Warn(err.Error(), "of", of)
			}
		}
	}
}

// logReloads logs the outcome of each reload from now on. The channel signals that a store has found a changed file.
func (n *node) logReloads() <-chan struct{} {
	changed := make(chan struct{}, 1)
	for of, stores := range n.stores() {
		warn := func(message string, err error) {
			for _, line := range warningLines(n.currentConfig(), err) {
				n.Log.Warn(message, "of", of, "error", line)
			}
		}
		report := func(err error) {
			switch {
			case errors.Is(err, security.ErrTrustWaits):
				warn("A trust store waits to be applied, because it would refuse this node's own certificate, and the quorum "+
					"could lose its leader. The previous trust store stays in use", err)
			case err != nil:
				warn("The certificates have changed, but cannot be used. The previous ones stay in use, "+
					"but a restart may load the refused file", err)
			default:
				n.Log.Info("The certificates have changed and were reloaded", "of", of)
			}
			select {
			case changed <- struct{}{}:
			default:
			}
		}
		stores.OnReload(report, func(err error) { warn("Peers may refuse the certificate that is now in use", err) })
	}
	return changed
}

// currentConfig returns the configuration from which the stores are read.
func (n *node) currentConfig() *config.Config { return cmp.Or(n.withDynamicStores.Load(), n.Config) }

// reloadTogether checks all stores when one has changed. They often share a file, and a voter may open no connection
// until the next election, which is too late for a warning.
func reloadTogether(ctx context.Context, own map[string]*security.ReloadingStores, changed <-chan struct{}) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
		for _, stores := range own {
			stores.Reload()
		}
	}
}

// watchTrustStores logs each trusted certificate once when it has expired, unless the start has done that.
func (n *node) watchTrustStores(ctx context.Context, own map[string]*security.ReloadingStores) {
	logged := slices.Clone(n.settings.Outdated)
	for {
		now := n.Now()
		pause := 24 * time.Hour // a store may be replaced
		for _, stores := range own {
			outdated := newlyOutdated(stores, now, logged)
			logged = append(logged, outdated...)
			for _, line := range warningLines(n.currentConfig(), problem.Join(outdated)) {
				n.Log.Warn(line)
			}
			if at, ok := stores.NextOutdated(now); ok {
				pause = min(pause, at.Sub(now))
			}
		}
		if !wire.Sleep(ctx, pause) {
			return
		}
	}
}

// newlyOutdated returns the warnings about trusted certificates that repeat no earlier one. Listeners often name the
// same store, each with a setting of its own.
func newlyOutdated(stores *security.ReloadingStores, now time.Time, earlier []*problem.Problem) []*problem.Problem {
	return slices.DeleteFunc(stores.Outdated(now), func(p *problem.Problem) bool {
		return slices.ContainsFunc(earlier, func(other *problem.Problem) bool { return other.What == p.What })
	})
}

// stores returns the key stores of this node by their use.
func (n *node) stores() map[string]*security.ReloadingStores {
	own := map[string]*security.ReloadingStores{
		"connections to controllers": n.settings.ToControllers.Stores(),
		"connections to brokers":     n.settings.ToBrokers.Stores(),
		"status page":                n.StatusAccess.Security().Stores(),
	}
	for _, l := range n.settings.Listeners {
		own["listener "+l.Name] = l.Security.Stores()
	}
	return own
}

func (n *node) certificateExpiry() map[string]time.Time {
	expiry := map[string]time.Time{}
	for of, stores := range n.stores() {
		if at, ok := stores.Expiry(); ok {
			expiry[of] = at
		}
	}
	return expiry
}

// securityWarnings returns a line for each security setting that does not have the effect that it suggests, and for
// each fault of the node's own certificates. outdated has the problems of the lines about trusted certificates. The
// error has the restrictions that the node cannot enforce.
func securityWarnings(c *config.Config, s *settings) (lines []string, outdated []*problem.Problem, err error) {
	all := []error{c.SecurityWarnings(), s.Rules.Warnings(), s.ToControllers.Warnings(), s.ToBrokers.Warnings()}
	stores := []*security.ReloadingStores{s.ToControllers.Stores(), s.ToBrokers.Stores()}
	for _, l := range s.Listeners {
		all = append(all, l.Security.Warnings())
		stores = append(stores, l.Security.Stores())
	}
	for _, warning := range problem.All(distinct(errors.Join(all...))) {
		if errors.Is(warning, security.ErrNotEnforced) {
			err = errors.Join(err, warning)
		} else {
			lines = append(lines, warningLines(c, warning)...)
		}
	}
	for _, each := range stores {
		outdated = append(outdated, newlyOutdated(each, time.Now(), outdated)...)
	}
	return append(lines, warningLines(c, problem.Join(outdated))...), outdated, err
}

// warningLines returns a line for each of the joined warnings, without secrets.
func warningLines(c *config.Config, warnings error) (lines []string) {
	for _, warning := range problem.All(c.Conceal(warnings)) {
		line := warning.Error()
		if p, ok := errors.AsType[*problem.Problem](warning); ok && p.Fix != "" {
			line += "; " + p.FixOnOneLine()
		}
		lines = append(lines, line)
	}
	return lines
}
