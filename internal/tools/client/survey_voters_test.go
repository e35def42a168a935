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
	"testing/synctest"
	"time"

	"kstorage/internal/kraft/wire"
)

// dialWithTLS connects to nodes in memory. Those in certificates speak TLS.
func dialWithTLS(nodes network, certificates map[string]tls.Certificate) wire.DialFunc {
	return func(ctx context.Context, address string) (net.Conn, error) {
		node, err := nodes.dial(ctx, address)
		if err != nil {
			return nil, err
		}
		client, server := bufferedPipe()
		if certificate, ok := certificates[address]; ok {
			suites := []uint16{tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_RSA_WITH_AES_128_GCM_SHA256} // of TLS 1.2
			server = tls.Server(server, &tls.Config{Certificates: []tls.Certificate{certificate}, CipherSuites: suites})
		}
		go relay(server, node)
		go relay(node, server)
		return client, nil
	}
}

// bufferedPipe holds one write in each direction, because both sides of a failing handshake write at once.
func bufferedPipe() (client, server net.Conn) {
	client, nearClient := net.Pipe()
	server, nearServer := net.Pipe()
	go relay(nearClient, nearServer)
	go relay(nearServer, nearClient)
	return client, server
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
			synctest.Test(t, func(t *testing.T) {
				certificates := map[string]tls.Certificate{"b4:1": trusted, "b5:1": trusted, "b6:1": trusted}
				for i, certificate := range test.controllers {
					certificates[[]string{"c1:1", "c2:1", "c3:1"}[i]] = certificate
				}
				m := newModel(t)
				c := m.client(nil, test.bootstrap)
				c.options.Settings = settings
				c.options.Dial = dialWithTLS(m.network(), certificates)
				v, _ := StopQuestion{NodeID: 1}.Ask(t.Context(), c)
				checkVerdict(t, name, v, test.no)
				if (len(v.Warnings) > 0) != test.warns {
					t.Errorf("warnings %q", v.Warnings)
				}
			})
		})
	}
}
