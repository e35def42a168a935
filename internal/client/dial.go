package client

import (
	"context"
	"errors"
	"net"
	"slices"

	"kstorage/internal/security/kerberos"
	"kstorage/internal/wire"
)

// connect connects to an address, with TLS and SASL if the settings say so.
func (c *Cluster) connect(ctx context.Context, address string) (net.Conn, error) {
	conn, err := wire.Secure(c.options.Settings.Security, c.self(), c.dial)(ctx, address)
	if e, ok := errors.AsType[*wire.AuthError](err); ok {
		return nil, classifyAuth(e)
	}
	return conn, err
}

// dial makes a connection without TLS and SASL.
func (c *Cluster) dial(ctx context.Context, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, c.options.Settings.ConnectTimeout)
	defer cancel()
	conn, err := c.options.Dial(ctx, address)
	if err != nil {
		return nil, classifyDial(err)
	}
	peer, isTCP := conn.RemoteAddr().(*net.TCPAddr)
	if isTCP && c.needsCanonicalName(address) {
		return wire.WithCanonicalName(conn, func(ctx context.Context) string {
			ctx, cancel := context.WithTimeout(ctx, c.options.Settings.ConnectTimeout)
			defer cancel()
			return kerberos.CanonicalName(ctx, net.DefaultResolver, peer.AddrPort().Addr())
		}), nil
	}
	return conn, nil
}

// needsCanonicalName reports whether TLS and SASL must know the own name of the node at an address.
func (c *Cluster) needsCanonicalName(address string) bool {
	settings := c.options.Settings
	return settings.CanonicalNames && settings.Security != nil && slices.Contains(c.options.Bootstrap, address)
}
