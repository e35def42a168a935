package wire

import (
	"crypto/tls"
	"net"
	"testing"
)

func TestTLSState(t *testing.T) {
	plain, _ := net.Pipe()
	withTLS := tls.Client(plain, &tls.Config{})
	for name, test := range map[string]struct {
		conn      net.Conn
		encrypted bool
	}{
		"plain text":                     {plain, false},
		"TLS":                            {withTLS, true},
		"a SASL session that expires":    {&expiring{Conn: plain}, false},
		"the same session on top of TLS": {&expiring{Conn: withTLS}, true},
	} {
		if _, encrypted := TLSState(test.conn); encrypted != test.encrypted {
			t.Errorf("%s: %t", name, encrypted)
		}
	}
}
