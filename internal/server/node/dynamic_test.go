package node

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/pki"
)

// alter changes the dynamic settings of a node, or of all with "". Each setting is KEY=VALUE, or a key to delete.
func (q *tlsQuorum) alter(node string, settings ...string) {
	q.t.Helper()
	q.alterNodes([]string{node}, settings...)
}

// alterNodes sends one request from the host of the leader.
func (q *tlsQuorum) alterNodes(nodes []string, settings ...string) {
	q.t.Helper()
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker}
	for _, setting := range settings {
		key, value, isSet := strings.Cut(setting, "=")
		change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Op: kmsg.IncrementalAlterConfigOpDelete}
		if isSet {
			change.Op, change.Value = kmsg.IncrementalAlterConfigOpSet, &value
		}
		resource.Configs = append(resource.Configs, change)
	}
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	for _, node := range nodes {
		resource.ResourceName = node
		request.Resources = append(request.Resources, resource)
	}
	leader := q.awaitLeader(nil)
	dial := wire.Secure(leader.node.settings.ToControllers, wire.Self{}, leader.dial)
	client := wire.NewClient(fmt.Sprintf("kafka%d:9093", leader.Config.NodeID), wire.Self{}, dial)
	defer client.Close()
	response, err := client.Do(q.t.Context(), request)
	if err == nil {
		_, err = cluster.Accepted(response)
	}
	if err != nil {
		q.t.Fatal(err)
	}
	time.Sleep(time.Second)
}

// clientIP is the address of a host without a voter.
const clientIP = "192.0.2.9"

// connect makes a TLS handshake with a voter, from an IP address and with a certificate. It gives up after 2 s, as a
// Kafka broker does. The connection then stays in the listen queue, as with TCP.
func (q *tlsQuorum) connect(c *securedController, ip string, as *pki.Certificate) (net.Conn, error) {
	deadline := time.Now().Add(2 * time.Second)
	wanted, cancel := context.WithDeadline(q.t.Context(), deadline)
	defer cancel()
	accepted, address := make(chan net.Conn), c.address
	go func() {
		conn, err := q.network.DialFrom(q.t.Context(), ip, address)
		if err != nil {
			return
		}
		select {
		case accepted <- conn:
		case <-wanted.Done():
			conn.Close()
		}
	}()
	var conn net.Conn
	select {
	case conn = <-accepted:
	case <-wanted.Done():
		return nil, wanted.Err()
	}
	own := pki.TLS(as)
	secured := tls.Client(conn, &tls.Config{
		InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12, // in which the handshake has the server's verdict
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &own, nil },
	})
	conn.SetDeadline(deadline)
	if err := secured.Handshake(); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// serves reports whether a voter responds on a new connection.
func (q *tlsQuorum) serves(c *securedController, ip string, as *pki.Certificate) bool {
	conn, err := q.connect(c, ip, as)
	if err == nil {
		conn.Close()
	}
	return err == nil
}

// crashLeader stops the leader without a handover, waits for another one, and starts the former one again.
func (q *tlsQuorum) crashLeader() {
	q.t.Helper()
	leader := q.awaitLeader(nil)
	leader.stop()
	q.awaitLeader(leader)
	leader.start()
	leader.awaitRegistration()
	time.Sleep(time.Second) // for its dynamic settings
}

// alterEach is alter for each single voter. Kafka takes a store only in that way.
func (q *tlsQuorum) alterEach(settings ...string) {
	q.t.Helper()
	q.alterNodes([]string{"1", "2", "3"}, settings...)
}

// checkLogged checks that each voter has logged a text.
func (q *tlsQuorum) checkLogged(text string) {
	q.t.Helper()
	for _, c := range q.voters {
		if log := fmt.Sprint(&c.log); !strings.Contains(log, text) {
			q.t.Errorf("expected %q:\n%s", text, log)
		}
	}
}

func (c *securedController) certificate() *x509.Certificate {
	return pki.Must(c.node.settings.Listeners[0].Security.TLS().GetConfigForClient(nil)).Certificates[0].Leaf
}

// checkServed checks which of the voters 1 to 3 serve a client.
func (q *tlsQuorum) checkServed(when string, client *pki.Certificate, want ...bool) {
	q.t.Helper()
	for i, c := range q.voters {
		if got := q.serves(c, clientIP, client); got != want[i] {
			q.t.Errorf("%s, voter %d serves the client: %v\n%s", when, i+1, got, &c.log)
		}
	}
}

func TestDynamicTrustStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca, oldCA := pki.Root("ca"), pki.Root("old")
		client := oldCA.Issue("client")
		q := startTLSQuorum(t, ca, ca.Issue("node", voterHosts))
		q.replace(q.trust, pki.PEM(ca, oldCA))
		const location = ofController + "ssl.truststore.location"
		store := filepath.Join(t.TempDir(), "store")

		q.alter("1", location+"="+q.trust)
		q.alter("", location+"="+store) // Kafka takes a store only for a single node
		q.checkServed("after changes without an effect", client, true, true, true)
		q.checkLogs("cannot be used", 0)

		q.alter("2", location+"="+store)
		q.checkServed("while the store is missing", client, true, true, true)
		if log := fmt.Sprint(&q.voters[1].log); !strings.Contains(log, "the dynamic setting "+location) {
			t.Errorf("no warning:\n%s", log)
		}
		q.replace(store, pki.PEM(ca))
		q.checkServed("with the store", client, true, false, true)

		q.alter("3", ofController+"ssl.truststore.type=JKS", location+"="+store) // no JKS file
		q.checkServed("with an unusable store", client, true, false, true)
		q.alter("3", ofController+"ssl.truststore.type")
		q.checkServed("with its type corrected", client, true, false, false)

		q.roll()
		time.Sleep(time.Second)
		q.checkServed("after a restart", client, true, false, false)
		q.alter("2", location)
		q.checkServed("after the deletion", client, true, true, false)
	})
}

// The password comes from a config provider, as Kafka's manual advises for dynamic settings.
func TestDynamicKeyStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := pki.Root("ca")
		renewed := ca.Issue("node", voterHosts)
		q := startTLSQuorum(t, ca, ca.Issue("node", voterHosts))
		store, secrets := filepath.Join(t.TempDir(), "store"), filepath.Join(t.TempDir(), "secrets")
		q.replace(store, pki.JKS(renewed))
		q.replace(secrets, "password="+pki.Password)
		q.alter("1", "config.providers=file",
			"config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider",
			ofController+"ssl.keystore.location="+store,
			ofController+"ssl.keystore.password=${file:"+secrets+":password}")
		if !bytes.Equal(q.voters[0].certificate().Raw, pki.TLS(renewed).Certificate[0]) {
			t.Errorf("the voter has kept its certificate:\n%s", &q.voters[0].log)
		}

		q.alter("1", ofController+"ssl.keystore.location=${file:"+secrets+":password}")
		q.checkLogs(pki.Password, 0)
	})
}

// Only a fault that another file cures may refuse a start, because a quorum without a leader cannot change a setting.
func TestStartWithDynamicTrustStore(t *testing.T) {
	dir := t.TempDir()
	good, garbage := filepath.Join(dir, "good"), filepath.Join(dir, "garbage")
	for path, text := range map[string]string{good: pki.PEM(pki.Root("ca")), garbage: "no store"} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const prefix = ofController + "ssl.truststore."
	for name, test := range map[string]struct {
		protocol  string
		dynamic   map[string]string
		isRefused bool
	}{
		"a usable file":    {"SSL", map[string]string{prefix + "location": good}, false},
		"a missing file":   {"SSL", map[string]string{prefix + "location": good + "2"}, true},
		"garbage":          {"SSL", map[string]string{prefix + "location": garbage}, true},
		"an unknown type":  {"SSL", map[string]string{prefix + "location": good, prefix + "type": "x"}, false},
		"garbage inline":   {"SSL", map[string]string{prefix + "certificates": "x"}, false},
		"no TLS":           {"PLAINTEXT", map[string]string{prefix + "location": garbage}, false},
		"another listener": {"SSL", map[string]string{"listener.name.other.ssl.truststore.location": garbage}, false},
	} {
		c, _, err := securityCase{protocol: test.protocol, lines: tlsLines("node.pem", "ca.pem")}.settings(t)
		if err != nil {
			t.Fatal(err)
		}
		if err := checkDynamicTrust(c, test.dynamic); (err != nil) != test.isRefused {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestRestrictionsThatAreNotEnforced(t *testing.T) {
	const someSuites = "ssl.cipher.suites=TLS_AES_128_GCM_SHA256,TLS_AES_256_GCM_SHA384"
	const revocation = "-Dcom.sun.net.ssl.checkRevocation=true"
	for _, test := range []struct{ protocol, lines, kafkaOpts, want string }{
		{"SSL", "", revocation, "-Dcom.sun.net.ssl.checkRevocation has no effect"},
		{"PLAINTEXT", "", revocation, ""},
		{"SSL", someSuites, "", "could also use TLS_CHACHA20_POLY1305_SHA256"},
		{"SSL", someSuites + ",TLS_CHACHA20_POLY1305_SHA256", "", ""},
	} {
		c := securityCase{protocol: test.protocol, lines: tlsLines("node.pem", "ca.pem") + test.lines}
		c.kafkaOpts = test.kafkaOpts
		_, _, err := c.settings(t)
		if (err == nil) != (test.want == "") || (err != nil && strings.Count(err.Error(), test.want) != 1) {
			t.Errorf("%+v: %v", test, err)
		}
	}
}
