package node

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"maps"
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
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker}
	resource.ResourceName = node
	for _, setting := range settings {
		key, value, isSet := strings.Cut(setting, "=")
		change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Op: kmsg.IncrementalAlterConfigOpDelete}
		if isSet {
			change.Op, change.Value = kmsg.IncrementalAlterConfigOpSet, &value
		}
		resource.Configs = append(resource.Configs, change)
	}
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = append(request.Resources, resource)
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

// serves reports whether the voter responds on a new connection, to a client with this certificate.
func (c *securedController) serves(as *pki.Certificate) bool {
	conn, err := c.dial(c.t.Context(), fmt.Sprintf("kafka%d:9093", c.Config.NodeID))
	if err != nil {
		c.t.Fatal(err)
	}
	defer conn.Close()
	own := pki.TLS(as)
	secured := tls.Client(conn, &tls.Config{
		InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12, // in which the handshake has the server's verdict
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &own, nil },
	})
	conn.SetDeadline(time.Now().Add(time.Second))
	return secured.Handshake() == nil
}

func (c *securedController) certificate() *x509.Certificate {
	return pki.Must(c.node.settings.Listeners[0].Security.TLS().GetConfigForClient(nil)).Certificates[0].Leaf
}

// checkServed checks which of the voters 1 to 3 serve a client.
func (q *tlsQuorum) checkServed(when string, client *pki.Certificate, want ...bool) {
	q.t.Helper()
	for i, c := range q.voters {
		if got := c.serves(client); got != want[i] {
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

func TestDynamicLimitApplies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := pki.Root("ca")
		client := ca.Issue("client")
		q := startTLSQuorum(t, ca, ca.Issue("node", voterHosts))
		leader := q.awaitLeader(nil).Config.NodeID
		q.alter(fmt.Sprint(leader), "max.connections.per.ip=100") // it takes precedence
		q.alter("", "max.connections.per.ip=0", "max.connections.per.ip.overrides=192.0.2.1:9")
		q.checkServed("with a list of allowed addresses", client, leader == 1, leader == 2, leader == 3)
		q.alter("", "max.connections.per.ip.overrides")
		q.checkServed("with a limit that would refuse every client", client, true, true, true)
	})
}

// Voters that refuse each other have no leader, and so no new metadata that could cause the next lookup.
func TestLookupIsRepeatedWithoutLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := pki.Root("ca")
		q := startTLSQuorum(t, ca, ca.Issue("node", voterHosts))
		q.alter("", "max.connections.per.ip.overrides=:9") // the empty name fails without a query
		q.voters[1].stop()
		q.voters[2].stop()
		time.Sleep(2*lookupPause + time.Second)
		if log := fmt.Sprint(&q.voters[0].log); strings.Count(log, "has no address") != 3 {
			t.Errorf("expected three lookups:\n%s", log)
		}
	})
}

func TestAdmission(t *testing.T) {
	s := mustLoadSettings(t, combined+"max.connections=50\nmax.connections.per.ip=5\n")
	a, err := s.admission(t.Context(), nil)
	if err != nil || a.Total != (wire.Quota{Connections: 50}) || !maps.Equal(a.PerIP, map[string]int{wire.AnyIP: 5}) {
		t.Errorf("without dynamic settings: %+v, %v", a, err)
	}
	a, err = s.admission(t.Context(), map[string]string{
		"max.connections": "40", "max.connection.creation.rate": "0", "max.connections.per.ip": "0",
		"max.connections.per.ip.overrides":            "192.0.2.1:7, 2001:db8:0::1:8",
		ofController + "max.connections":              "30",
		ofController + "max.connection.creation.rate": "20",
	})
	want := wire.Admission{
		Total:     wire.Quota{Connections: 40, PerSecond: 1},
		Listeners: map[string]wire.Quota{"CONTROLLER": {Connections: 30, PerSecond: 20}, "PLAINTEXT": {}},
		PerIP:     map[string]int{wire.AnyIP: 0, "192.0.2.1": 7, "2001:db8::1": 8},
	}
	if err != nil || fmt.Sprint(a) != fmt.Sprint(want) {
		t.Errorf("%+v, %v", a, err)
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
