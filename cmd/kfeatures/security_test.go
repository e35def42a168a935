package main

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/testing/nodetest"
)

const stores = "../../internal/security/testdata/"

func serverTLS(t *testing.T, name string, clientToo bool) *tls.Config {
	t.Helper()
	c, err := tls.LoadX509KeyPair(stores+name+".pem", stores+name+"-key.pem")
	must(t, err)
	config := &tls.Config{Certificates: []tls.Certificate{c}}
	if clientToo {
		ca, err := os.ReadFile(stores + "ca.pem")
		must(t, err)
		config.ClientCAs = x509.NewCertPool()
		config.ClientCAs.AppendCertsFromPEM(ca)
		config.ClientAuth = tls.RequireAndVerifyClientCert
	}
	return config
}

// Each kind of secured listener, with matching and with wrong settings.
func TestSecurity(t *testing.T) {
	const (
		trust  = "ssl.truststore.location=" + stores + "truststore.jks\nssl.truststore.password=changeit\n"
		trust2 = "ssl.truststore.location=" + stores +
			"truststore.p12\nssl.truststore.password=changeit\nssl.truststore.type=PKCS12\n"
		trust3 = "ssl.truststore.location=" + stores + "ca.pem\nssl.truststore.type=PEM\n"
		keys   = "ssl.keystore.location=" + stores +
			"keystore.jks\nssl.keystore.password=changeit\nssl.key.password=other-secret\n"
		keys2 = "ssl.keystore.location=" + stores +
			"keystore.p12\nssl.keystore.password=changeit\nssl.keystore.type=PKCS12\n"
		ssl   = "security.protocol=SSL\n"
		plain = "sasl.mechanism=PLAIN\nsasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required " +
			"username=\"alice\" password=\"geheim, =;\";\n"
		scram = "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=\"alice\" " +
			"password=\"geheim, =;\";\n"
		any = "ssl.endpoint.identification.algorithm=\n"

		// Without a trust store, the handshake would load all CAs of the machine, which can outlast its timeout.
		otherCA = "ssl.truststore.location=" + stores + "stores/ca.pem\nssl.truststore.type=PEM\n"
	)
	server, named, mutual := serverTLS(t, "server", false), serverTLS(t, "common-name", false),
		serverTLS(t, "server", true)
	onlyAES128 := server.Clone()
	onlyAES128.MaxVersion = tls.VersionTLS12
	onlyAES128.CipherSuites = []uint16{
		tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,
	}
	const suitesWithAES256 = "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384\n"
	user := func(mechanism, password string) *nodetest.SASLUser {
		return &nodetest.SASLUser{Mechanism: mechanism, User: "alice", Password: password}
	}
	alice := func(mechanism string) *nodetest.SASLUser { return user(mechanism, "geheim, =;") }
	tests := []struct {
		name   string
		tls    *tls.Config
		user   *nodetest.SASLUser
		host   string // "": 127.0.0.1
		config string
		err    string // "": it works
	}{
		{"TLS, JKS", server, nil, "", ssl + trust, ""},
		{"TLS, PKCS12, by name", server, nil, "localhost", ssl + trust2, ""},
		{"TLS, PEM", server, nil, "", ssl + trust3, ""},
		{"TLS 1.2", server, nil, "", ssl + trust3 + "ssl.enabled.protocols=TLSv1.2\n", ""},
		{"TLS of both sides, JKS", mutual, nil, "", ssl + trust + keys, ""},
		{"TLS of both sides, PKCS12", mutual, nil, "", ssl + trust2 + keys2, ""},
		{"a certificate with nothing but a common name", named, nil, "localhost", ssl + trust, ""},
		{"a certificate for another name", named, nil, "", ssl + trust, "use a host name that is in the certificate"},
		{"a certificate for any name", named, nil, "", ssl + trust + any, ""},
		{"a CA that is not trusted", server, nil, "", ssl + otherCA,
			"add the CA that signed the server's certificate to ssl.truststore.location"},
		{"a CA that is not trusted, for any name", server, nil, "", ssl + otherCA + any,
			"add the CA that signed the server's certificate to ssl.truststore.location"},
		{"no certificate of the client", mutual, nil, "", ssl + trust,
			"the listener requires a client certificate that it trusts: check ssl.keystore.location"},
		{"no certificate of the client, TLS 1.2", mutual, nil, "", ssl + trust + "ssl.enabled.protocols=TLSv1.2\n",
			"if the listener requires a client certificate, check that ssl.keystore.location has one that it trusts"},
		{"no common suite", onlyAES128, nil, "", ssl + trust + "ssl.cipher.suites=" + suitesWithAES256,
			"otherwise compare ssl.cipher.suites"},
		{"no common version of TLS", onlyAES128, nil, "", ssl + trust + "ssl.enabled.protocols=TLSv1.3\n",
			"compare ssl.enabled.protocols"},
		{"SASL and TLS", server, alice("SCRAM-SHA-512"), "",
			"security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\n" + scram + trust, ""},
		{"PLAIN", nil, alice("PLAIN"), "", "security.protocol=SASL_PLAINTEXT\n" + plain, ""},
		{"SCRAM-SHA-256", nil, alice("SCRAM-SHA-256"), "",
			"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\n" + scram, ""},
		{"SCRAM-SHA-512", nil, alice("SCRAM-SHA-512"), "",
			"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\n" + scram, ""},
		{"another password, PLAIN", nil, user("PLAIN", "x"), "", "security.protocol=SASL_PLAINTEXT\n" + plain,
			"Authentication failed: Invalid username or password"},
		{"another password, SCRAM", nil, user("SCRAM-SHA-256", "x"), "",
			"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\n" + scram,
			"check sasl.mechanism and sasl.jaas.config"},
		{"another mechanism", nil, alice("SCRAM-SHA-512"), "", "security.protocol=SASL_PLAINTEXT\n" + plain,
			"set sasl.mechanism to one that the listener supports"},
		{"no SASL settings", nil, alice("PLAIN"), "", "", "if the listener uses TLS or SASL, set security.protocol"},
		{"TLS where none is", nil, nil, "", ssl + trust,
			"security.protocol in the client's configuration must match the listener's"},
		{"no TLS where some is", server, nil, "", "", "if the listener uses TLS or SASL, set security.protocol"},
		{"a store that is not there", server, nil, "", ssl + "ssl.truststore.location=none.jks\n", "no such file"},
		{"a key that no client knows", server, nil, "", ssl + trust + "ssl.keystore.locaton=x\n", ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			versions := nodetest.VersionsResponse(false, map[string][3]int16{"group.version": {0, 1, 1}})
			var asked atomic.Int32
			n := nodetest.StartFake(t, &nodetest.Fake{TLS: tt.tls, SASL: tt.user, Respond: func(q kmsg.Request) kmsg.Response {
				// Kafka's listeners with SASL serve one ApiVersions before the authentication.
				if n := asked.Add(1); tt.user != nil && tt.config == "" && n > 1 {
					return nil
				}
				if q.Key() == kmsg.DescribeCluster.Int16() {
					return nodetest.ClusterResponse(1, nil)
				}
				return versions
			}})
			address := n.Address()
			if tt.host != "" {
				address = strings.Replace(address, "127.0.0.1", tt.host, 1)
			}
			config := filepath.Join(t.TempDir(), "client.properties")
			must(t, os.WriteFile(config, []byte(tt.config+noSecondTry), 0o600))
			got := line("--bootstrap-server %s --command-config %s describe --timeout 1m", address, config)
			if tt.err == "" {
				if got.exit != 0 || !strings.HasPrefix(got.stdout, "Feature: group.version ") ||
					(got.stderr != "") != strings.Contains(tt.name, "no client knows") {
					t.Errorf("%+v", got)
				}
				if instances := n.Instances(); len(instances) != 1 || instances[0] == uuid.Nil {
					t.Errorf("instances in the request headers: %v", instances)
				}
				return
			}
			lacksAddress := !strings.Contains(tt.err, "no such file") && !strings.Contains(got.stderr, address)
			if got.exit != 1 || got.stdout != "" || !strings.Contains(got.stderr, tt.err) || lacksAddress {
				t.Errorf("%+v", got)
			}
			for _, secret := range []string{"geheim", "changeit", "other-secret"} {
				if strings.Contains(got.stderr, secret) {
					t.Errorf("a secret is in %s", got.stderr)
				}
			}
		})
	}
}
