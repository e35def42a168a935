package client

import (
	"context"
	"errors"
	"net"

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
	return conn, nil
}
