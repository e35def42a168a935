package client

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"net"
	"strings"
	"testing"
	"time"
)

// listenWithTLS serves nodes, those in certificates with TLS, and returns the real address of each. A pipe would not
// do, because both sides of a failing handshake write at once.
func listenWithTLS(t *testing.T, nodes network, certificates map[string]tls.Certificate) map[string]string {
	addresses := map[string]string{}
	for address := range nodes {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { listener.Close() })
		addresses[address] = listener.Addr().String()
		if certificate, ok := certificates[address]; ok {
			suites := []uint16{tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_RSA_WITH_AES_128_GCM_SHA256} // of TLS 1.2
			listener = tls.NewListener(listener, &tls.Config{Certificates: []tls.Certificate{certificate}, CipherSuites: suites})
		}
		go func() {
			for {
				client, err := listener.Accept()
				if err != nil {
					return
				}
				node, _ := nodes.dial(context.Background(), address)
				go relay(client, node)
				go relay(node, client)
			}
		}()
	}
	return addresses
}

func relay(to, from net.Conn) {
	io.Copy(to, from)
	to.Close()
}

func selfSigned(t *testing.T, hosts ...string) tls.Certificate {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{DNSNames: hosts, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}
}

func TestProbesOfClientWithTLS(t *testing.T) {
	trusted := selfSigned(t, "b4", "b5", "b6", "c1", "c2", "c3")
	foreign := selfSigned(t, "c1", "c2", "c3")
	trustStore := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: trusted.Certificate[0]})
	settings, _, err := parseSettings("client.properties", []byte("security.protocol=SSL\nssl.truststore.type=PEM\n"+
		"ssl.truststore.certificates="+strings.ReplaceAll(string(trustStore), "\n", `\n`)))
	if err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		bootstrap   string
		controllers []tls.Certificate
		no          string
		warns       bool
	}{
		"the controllers have no TLS":     {"b4:1", nil, "", false},
		"they have the brokers' CA":       {"b4:1", []tls.Certificate{trusted, trusted, trusted}, "", false},
		"they have a CA of their own":     {"b4:1", []tls.Certificate{foreign, foreign, foreign}, "", true},
		"one has a wrong certificate":     {"b4:1", []tls.Certificate{trusted, trusted, foreign}, "c3:1: TLS", false},
		"the same, asked at a controller": {"c1:1", []tls.Certificate{trusted, trusted, foreign}, "c3:1: TLS", true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			certificates := map[string]tls.Certificate{"b4:1": trusted, "b5:1": trusted, "b6:1": trusted}
			for i, certificate := range test.controllers {
				certificates[[]string{"c1:1", "c2:1", "c3:1"}[i]] = certificate
			}
			m := newModel(t)
			addresses := listenWithTLS(t, m.network(), certificates)
			c := m.client(nil, test.bootstrap)
			c.options.Settings = settings
			c.options.Dial = func(ctx context.Context, address string) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, "tcp", addresses[address])
			}
			v, _ := StopQuestion{NodeID: 1}.Ask(t.Context(), c)
			checkVerdict(t, name, v, test.no)
			if (len(v.Warnings) > 0) != test.warns {
				t.Errorf("warnings %q", v.Warnings)
			}
		})
	}
}
