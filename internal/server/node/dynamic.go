package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"strconv"
	"strings"
	"time"

	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
)

const (
	// dynamicPause keeps a busy node from waking followDynamic at each commit.
	dynamicPause = 100 * time.Millisecond
	// lookupTimeout and lookupPause are for the host names in max.connections.per.ip.overrides.
	lookupTimeout = 5 * time.Second
	lookupPause   = time.Minute
)

// followDynamic applies the dynamic settings that protect a node: its stores, and its limits for connections. It calls
// applied after the first time, and runs until ctx ends. Its error refuses the start.
//
// It begins when the node has caught up, as Kafka's controller does. What is on the disk may be outdated, and differ
// between the voters, which would then not trust each other. With their files, they can always elect a leader again.
func (n *node) followDynamic(ctx context.Context, applied func()) error {
	v := n.views.Load()
	for !v.Loaded {
		select {
		case <-ctx.Done():
			return nil
		case <-v.Replaced():
			v = n.views.Load()
		}
	}
	dynamic := dynamicSettings(v.Image, n.Config)
	if err := checkDynamicTrust(n.Config, dynamic); err != nil {
		return err
	}
	retry := n.applyDynamic(ctx, dynamic)
	applied()
	for wire.Sleep(ctx, dynamicPause) {
		select {
		case <-ctx.Done():
		case <-retry:
			retry = n.applyDynamic(ctx, dynamic)
		case <-v.Replaced():
			v = n.views.Load()
			if next := dynamicSettings(v.Image, n.Config); !maps.Equal(next, dynamic) {
				dynamic = next
				retry = n.applyDynamic(ctx, dynamic)
			}
		}
	}
	return nil
}

// dynamicSettings returns those that apply to a node. Its own take precedence over those of the cluster.
func dynamicSettings(image *metadata.Image, c *config.Config) map[string]string {
	running := image.NodeConfig(c.NodeID, c).Running()
	maps.Copy(running.All, running.Own)
	return running.All
}

// checkDynamicTrust refuses a start if the file of a dynamic trust store is unusable. The node would trust the CAs that
// the operator has withdrawn. It is not stopped later, because one wrong request would then stop a whole quorum.
func checkDynamicTrust(file *config.Config, dynamic map[string]string) error {
	c := file.WithDynamicStores(dynamic)
	var errs []error
	for listener, key := range file.DynamicTrustStores(dynamic) {
		if p, ok := errors.AsType[*problem.Problem](security.CheckTrustFile(c.Security(listener))); ok {
			const fix = "put the trust store at that path, or delete %s of node %d through the other nodes, and start again"
			p.Fix = strings.TrimSpace(p.Fix + "\n" + fmt.Sprintf(fix, key, c.NodeID))
			errs = append(errs, p)
		}
	}
	return c.Conceal(errors.Join(errs...))
}

// applyDynamic returns a channel that fires when it must be called again with the same settings, or nil.
func (n *node) applyDynamic(ctx context.Context, dynamic map[string]string) (retry <-chan time.Time) {
	s, c := &n.settings, n.Config.WithDynamicStores(dynamic)
	n.withDynamicStores.Store(c)
	for _, l := range s.Listeners {
		l.Security.Stores().Reconfigure(c.Security(l.Name))
	}
	s.ToControllers.Stores().Reconfigure(c.Security(c.ControllerListener()))
	s.ToBrokers.Stores().Reconfigure(c.Security(c.BrokerListener))

	admission, err := s.admission(ctx, dynamic)
	n.limits.Admit(admission)
	if err != nil {
		n.Log.Warn("A host of max.connections.per.ip.overrides has no address, so its limit does not apply yet", "error", err)
		return time.After(lookupPause)
	}
	return nil
}

// admission returns the limits for new connections. The error is about the host names that it has left out.
func (s *settings) admission(ctx context.Context, dynamic map[string]string) (wire.Admission, error) {
	number := func(key string, fallback int) int {
		value, err := strconv.Atoi(strings.TrimSpace(dynamic[key]))
		if err != nil {
			return fallback
		}
		return max(value, 1) // in a wire.Quota, 0 would be no limit
	}
	quota := func(prefix string, connections int) wire.Quota {
		return wire.Quota{
			Connections: number(prefix+"max.connections", connections),
			PerSecond:   number(prefix+"max.connection.creation.rate", 0),
		}
	}
	a := wire.Admission{
		Total: quota("", s.MaxConnections), Listeners: map[string]wire.Quota{},
		PerIP: map[string]int{wire.AnyIP: s.MaxConnectionsPerIP},
	}
	a.Total.Connections = withinDescriptors(a.Total.Connections)
	for _, l := range s.Listeners {
		a.Listeners[l.Name] = quota("listener.name."+strings.ToLower(l.Name)+".", 0)
	}
	overrides := config.ConnectionOverrides(dynamic["max.connections.per.ip.overrides"])
	perIP, err := strconv.Atoi(strings.TrimSpace(dynamic["max.connections.per.ip"]))
	if err == nil && (perIP > 0 || len(overrides) > 0) { // Kafka too ignores a limit that would refuse every client
		a.PerIP[wire.AnyIP] = perIP
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	var errs []error
	for host, limit := range overrides {
		addresses, err := net.DefaultResolver.LookupIP(ctx, "ip", host)
		errs = append(errs, err)
		for _, address := range addresses {
			a.PerIP[address.String()] = limit
		}
	}
	return a, errors.Join(errs...)
}
