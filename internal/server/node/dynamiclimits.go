package node

import (
	"cmp"
	"context"
	"errors"
	"net"
	"time"

	"kstorage/internal/config"
	"kstorage/internal/kraft/wire"
)

// lookupTimeout and lookupPause are for the host names in max.connections.per.ip.overrides.
const (
	lookupTimeout = 5 * time.Second
	lookupPause   = time.Minute
)

// dynamicLimits applies the dynamic limits for connections. Only followDynamic uses it.
type dynamicLimits struct {
	node      *node
	again     <-chan time.Time // fires when apply must be repeated; nil: each lookup has succeeded
	valid     config.ConnectionLimits
	addresses map[string][]net.IP // of the hosts in valid.Overrides, from their last successful lookup
	invalid   standingWarnings
}

// newDynamicLimits begins with the limits of the cluster. A starting node has no previous values, so these take the
// place of its own invalid ones.
func newDynamicLimits(n *node, settings config.Node) *dynamicLimits {
	settings.Own = nil
	ofCluster, _ := settings.ConnectionLimits(config.ConnectionLimits{}) // apply warns of those that matter
	return &dynamicLimits{node: n, valid: ofCluster}
}

func (d *dynamicLimits) apply(ctx context.Context, settings config.Node) {
	n := d.node
	var invalid error
	d.valid, invalid = settings.ConnectionLimits(d.valid)
	for _, line := range d.invalid.replace(warningLines(n.Config, invalid)) {
		n.Log.Warn("A dynamic limit for connections is invalid, so the previous one stays in use", "error", line)
	}
	d.again = nil
	if err := d.lookUpHosts(ctx); err != nil {
		n.Log.Warn("A host of max.connections.per.ip.overrides has no address now. "+
			"It keeps its previous addresses, if any", "error", err)
		d.again = time.After(lookupPause)
	}
	n.limits.Admit(n.settings.admission(d.valid, d.addresses))
}

// lookUpHosts updates addresses. A host whose lookup fails keeps its previous ones, so that an outage of the DNS locks
// no broker out.
func (d *dynamicLimits) lookUpHosts(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	addresses := map[string][]net.IP{}
	var errs []error
	for host := range d.valid.Overrides {
		found, err := d.node.LookupIP(ctx, "ip", host)
		if err != nil {
			errs = append(errs, err)
			found = d.addresses[host]
		}
		addresses[host] = found
	}
	d.addresses = addresses
	return errors.Join(errs...)
}

// admission returns the limits for new connections: the dynamic ones, or else those of the file.
func (s *settings) admission(dynamic config.ConnectionLimits, addresses map[string][]net.IP) wire.Admission {
	a := wire.Admission{
		Total: wire.Quota(dynamic.Total), Listeners: map[string]wire.Quota{},
		PerIP: map[string]int{wire.AnyIP: s.MaxConnectionsPerIP},
	}
	a.Total.Connections = withinDescriptors(cmp.Or(a.Total.Connections, s.MaxConnections))
	for name, quota := range dynamic.Listeners {
		a.Listeners[name] = wire.Quota(quota)
	}
	if dynamic.PerIP != nil {
		a.PerIP[wire.AnyIP] = *dynamic.PerIP
	}
	for host, limit := range dynamic.Overrides {
		for _, address := range addresses[host] {
			a.PerIP[address.String()] = limit
		}
	}
	return a
}
