package wire

import (
	"crypto/tls"
	"net"
)

// TLSState returns the result of the TLS handshake of a connection that Secure has made, if it has TLS.
func TLSState(conn net.Conn) (_ tls.ConnectionState, encrypted bool) {
	switch c := conn.(type) {
	case *expiring:
		return TLSState(c.Conn)
	case *tls.Conn:
		return c.ConnectionState(), true
	}
	return tls.ConnectionState{}, false
}
