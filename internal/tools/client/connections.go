package client

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"kstorage/internal/config/addressing"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security/kerberos"
	"kstorage/internal/tools/remote"
)

// connections has a client for each address that a Cluster has asked. It is safe for concurrent use.
type connections struct {
	options *Options
	dialer  *wire.Dialer // behind options.Dial; nil: the caller has passed its own

	mu      sync.Mutex                // guards clients
	clients map[string]*remote.Client // by address
}

// newConnections sets o.Dial if it is nil.
func newConnections(o *Options) *connections {
	c := &connections{options: o, clients: map[string]*remote.Client{}}
	if o.Dial == nil {
		// A slow lookup before each request would use up the timeout. Java keeps every name for this long.
		c.dialer = &wire.Dialer{KeepSlow: 30 * time.Second}
		o.Dial = c.dialer.Dial
	}
	return c
}

func (c *connections) close() {
	for _, client := range c.clients {
		client.Close()
	}
}

// to returns the shared client of an address, whichever cluster is there. For a Node, use of.
func (c *connections) to(address string) *remote.Client {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.clients[address] == nil {
		o := c.remoteOptions()
		o.RequestTimeout = max(c.options.Settings.RequestTimeout, 1) // Kafka accepts 0, and times out at once
		o.OnWait = c.options.OnWait
		c.clients[address] = remote.NewClient(address, o)
	}
	return c.clients[address]
}

// of returns the shared client of a node. At an address that the cluster has named, it sends no request to another
// cluster.
func (c *connections) of(n Node) *remote.Client { return c.to(n.route()).As(n.member) }

// open is of with a connection of its own, whose requests only their context limits. The caller closes it.
func (c *connections) open(n Node) *remote.Client {
	return remote.NewClient(n.route(), c.remoteOptions()).As(n.member)
}

func (c *connections) remoteOptions() remote.Options {
	return remote.Options{
		Self:   wire.Self{ClientID: c.options.Settings.ClientID, InstanceID: c.options.InstanceID},
		Dial:   c.dial,
		Secure: remote.SecuredBy(c.options.Settings.Security),
	}
}

// disconnect closes the connection to an address. The next one goes to the next IP address of its name.
func (c *connections) disconnect(address string) {
	c.to(address).Close()
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.clients, address)
}

// dial makes a connection without TLS and SASL.
func (c *connections) dial(ctx context.Context, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, c.options.Settings.ConnectTimeout)
	defer cancel()
	conn, err := c.options.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	peer, isTCP := conn.RemoteAddr().(*net.TCPAddr)
	if !isTCP || !c.needsCanonicalName(address) {
		return conn, nil
	}
	lookUp := func(ctx context.Context) string {
		ctx, cancel := context.WithTimeout(ctx, c.options.Settings.ConnectTimeout)
		defer cancel()
		return kerberos.CanonicalName(ctx, net.DefaultResolver, peer.AddrPort().Addr())
	}
	return wire.WithCanonicalName(conn, lookUp), nil
}

// afterLookup runs a probe of an address within a limit that leaves out the lookup of its name. The limit is meant for
// a firewall, and a resolver needs longer if its first server is down. Only the resolver and ctx limit the lookup.
func (c *connections) afterLookup(
	ctx context.Context, address string, limit time.Duration, probe func(context.Context) error,
) error {
	for {
		if c.dialer != nil {
			c.dialer.Resolve(ctx, address) // the dialer keeps the result for a moment, so the probe reports a failure
		}
		isKept := c.dialer != nil && c.dialer.IsKept(address)
		limited, cancel := context.WithTimeout(ctx, limit)
		err := probe(limited)
		// The probe begins a lookup itself if that result has just expired, or if the caller has its own dialer.
		isStillResolving := errors.As(err, new(*net.DNSError)) && remote.Expired(limited)
		cancel()
		if err != nil && isKept { // the node may have moved, and a failure at its old IP address must not decide a check
			c.dialer.StopKeeping(address)
			continue
		}
		if !isStillResolving || remote.Expired(ctx) {
			return err
		}
	}
}

// needsCanonicalName reports whether TLS and SASL must know the own name of the node at an address.
func (c *connections) needsCanonicalName(address string) bool {
	settings := c.options.Settings
	return settings.CanonicalNames && settings.Security != nil && slices.Contains(c.options.Bootstrap, address)
}

// countIPs returns how many IP addresses a name has, or 1 if that is unknown. Connecting reports a failed lookup.
func (c *connections) countIPs(ctx context.Context, address string) int {
	if c.dialer == nil {
		return 1
	}
	ctx, cancel := context.WithTimeout(ctx, min(slowAfter, c.options.Settings.Timeout/10))
	defer cancel()
	ips, _ := c.dialer.Resolve(ctx, address)
	return max(1, len(ips))
}

// resolve returns an address for each server behind a name. A name with one IP address of each family, such as
// localhost, is one server. So is a machine's own name that also has Debian's line for 127.0.1.1.
func (c *connections) resolve(ctx context.Context, address string) []string {
	if c.countIPs(ctx, address) == 1 {
		return []string{address}
	}
	ips, _ := c.dialer.Resolve(ctx, address)
	_, port, _ := net.SplitHostPort(address)
	var v4, v6 []string
	for _, ip := range ips {
		target := net.JoinHostPort(ip.Unmap().String(), port)
		if ip.Unmap().Is4() {
			v4 = append(v4, target)
		} else {
			v6 = append(v6, target)
		}
	}
	isOwnName := len(v4) == 2 && addressing.IsLoopback(v4[0]) != addressing.IsLoopback(v4[1])
	switch {
	case len(v4) > 1 && !isOwnName:
		return v4
	case len(v6) > 1:
		return v6
	}
	return []string{address}
}
