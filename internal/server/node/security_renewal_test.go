package node

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"kstorage/format"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/memnet"
	"kstorage/internal/testing/pki"
)

var voterHosts = pki.Hosts("kafka1", "kafka2", "kafka3")

// tlsQuorum has the voters kafka1 to kafka3, each on a host of its own. They share their stores, and check host names.
type tlsQuorum struct {
	t           *testing.T
	keys, trust string
	voters      []*securedController
	network     memnet.Network
	dns         sync.Map // the IP address of each host name
}

// startTLSQuorum starts a quorum with mutual TLS.
func startTLSQuorum(t *testing.T, trusted *pki.Certificate, keys ...*pki.Certificate) *tlsQuorum {
	return startTLSQuorumWith(t, mutualTLS, trusted, keys...)
}

func startTLSQuorumWith(t *testing.T, lines string, trusted *pki.Certificate, keys ...*pki.Certificate) *tlsQuorum {
	q := &tlsQuorum{t: t, keys: filepath.Join(t.TempDir(), "keys"), trust: filepath.Join(t.TempDir(), "trust")}
	q.replace(q.keys, pki.JKS(keys...))
	q.replace(q.trust, pki.PEM(trusted))
	secured := securityCase{protocol: "SSL", lines: lines +
		"ssl.keystore.location=" + q.keys + "\nssl.keystore.password=" + pki.Password + "\n" +
		"ssl.truststore.type=PEM\nssl.truststore.location=" + q.trust + "\n" +
		"controller.quorum.bootstrap.servers=\ncontroller.quorum.voters=1@kafka1:9093,2@kafka2:9093,3@kafka3:9093",
	}
	for id := 1; id <= 3; id++ {
		c := &securedController{t: t, securityCase: secured, dir: t.TempDir(), network: &q.network, lookupIP: q.lookupIP}
		q.place(c, id, fmt.Sprint("127.0.1.", id))
		c.format(func(*format.Options) {})
		c.start()
		q.voters = append(q.voters, c)
	}
	for _, c := range q.voters {
		c.awaitRegistration()
	}
	return q
}

// place gives a voter that does not run an IP address.
func (q *tlsQuorum) place(c *securedController, id int, ip string) {
	q.dns.Store(fmt.Sprint("kafka", id), ip)
	c.address, c.dial = ip+":9093", q.dialFrom(ip)
	c.own = fmt.Sprintf("node.id=%d\nlisteners=CONTROLLER://%s\nadvertised.listeners=CONTROLLER://kafka%[1]d:9093\n"+
		"log.dirs=%[3]s/data\n", id, c.address, c.dir)
}

func (q *tlsQuorum) lookupIP(_ context.Context, _, host string) ([]net.IP, error) {
	if ip, ok := q.dns.Load(host); ok {
		host = ip.(string)
	}
	if ip := net.ParseIP(host); ip != nil {
		return []net.IP{ip}, nil
	}
	return nil, &net.DNSError{Name: host, Err: "no such host"}
}

func (q *tlsQuorum) dialFrom(source string) wire.DialFunc {
	return func(ctx context.Context, address string) (net.Conn, error) {
		host, port, _ := net.SplitHostPort(address)
		ips, err := q.lookupIP(ctx, "ip", host)
		if err != nil {
			return nil, err
		}
		return q.network.DialFrom(ctx, source, net.JoinHostPort(ips[0].String(), port))
	}
}

// replace changes a file, and lets each listener see it, as the connections of a status command do.
func (q *tlsQuorum) replace(path, text string) {
	if err := os.WriteFile(path+".new", []byte(text), 0o600); err != nil {
		q.t.Fatal(err)
	}
	if err := os.Rename(path+".new", path); err != nil {
		q.t.Fatal(err)
	}
	for _, c := range q.voters {
		pki.Must(c.node.settings.Listeners[0].Security.TLS().GetConfigForClient(nil))
	}
	synctest.Wait()
}

// roll restarts each voter, and waits until a leader has committed its registration.
func (q *tlsQuorum) roll() {
	for _, c := range q.voters {
		c.stop()
		c.start()
		c.awaitRegistration()
	}
}

// awaitLeader returns a voter that leads, other than the former leader, which may be nil.
func (q *tlsQuorum) awaitLeader(former *securedController) (leader *securedController) {
	q.voters[0].await("a leader", func() bool {
		for _, c := range q.voters {
			if c != former && c.views.Load().Leader.LeaderID == c.node.settings.Raft.NodeID {
				leader = c
			}
		}
		return leader != nil
	})
	return leader
}

func (q *tlsQuorum) checkLogs(text string, want int) {
	q.t.Helper()
	for _, c := range q.voters {
		if log := fmt.Sprint(&c.log); strings.Count(log, text) != want {
			q.t.Errorf("expected %q %d times:\n%s", text, want, log)
		}
	}
}

func TestQuorumWithResignedCA(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := pki.Root("ca")
		q := startTLSQuorum(t, ca, ca.Issue("node", voterHosts, pki.IssuerAlways))
		q.replace(q.trust, pki.PEM(pki.Root("ca", pki.WithKey(ca.Key))))
		q.checkLogs("both of its certificates", 2) // of the listener, and of the connections to controllers
		q.roll()
		q.checkLogs("both of its certificates", 3)
	})
}

func TestQuorumWithSharedKeyStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := pki.Root("ca")
		key := func(host string) *pki.Certificate { return ca.Issue(host, pki.Hosts(host)) }
		startTLSQuorum(t, ca, key("kafka1"), key("kafka2"), key("kafka3")).roll()
	})
}

func TestQuorumWithTrustedServerCertificate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		own := pki.SelfSigned("node", voterHosts, pki.OnlyServer)
		q := startTLSQuorum(t, own, own)
		q.roll()
		q.checkLogs("would refuse", 0)
	})
}

func TestQuorumWithRenewalWithoutSignature(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := pki.Root("ca")
		q := startTLSQuorum(t, ca, ca.Issue("node", voterHosts))
		q.replace(q.keys, pki.JKS(ca.Issue("node", voterHosts, pki.OnlyEncipherment)))
		q.checkLogs("a restart may load the refused file", 2)
		q.roll()
		q.checkLogs("Kafka would refuse", 4) // for each role, at the reload and at the start
	})
}

// The quorum survives one restart, and a store with a key for each role repairs it.
func TestQuorumWithRenewalWithoutClientAuth(t *testing.T) {
	for first := range 2 {
		synctest.Test(t, func(t *testing.T) {
			ca := pki.Root("ca")
			keys := []*pki.Certificate{ca.Issue("node", voterHosts, pki.OnlyServer), ca.Issue("node", pki.OnlyClient)}
			q := startTLSQuorum(t, ca, ca.Issue("node", voterHosts))
			q.replace(q.keys, pki.JKS(keys[0]))
			q.checkLogs("a restart may load the refused file", 1)
			leader := q.awaitLeader(nil)
			leader.stop()
			leader.start()
			q.awaitLeader(leader)

			q.replace(q.keys, pki.JKS(keys[first], keys[1-first]))
			leader.awaitRegistration()
			q.roll()
			q.checkLogs("a restart may load the refused file", 1)
		})
	}
}

func TestAdvisedKeyManagerGetsNoWarning(t *testing.T) {
	ca := pki.Root("ca")
	for line, want := range map[string]bool{
		"ssl.keymanager.algorithm=PKIX\n":                          false,
		"listener.name.controller.ssl.keymanager.algorithm=pkix\n": false,
		"ssl.keymanager.algorithm=Custom\n":                        true,
	} {
		c := inlineTLS(ca.Issue("node"), ca)
		c.lines = line + c.lines
		_, s, err := c.settings(t)
		if err != nil || strings.Contains(fmt.Sprint(s.Warnings), "ssl.keymanager") != want {
			t.Errorf("%s: error %v, warnings %q", line, err, s.Warnings)
		}
	}
}

// With SASL, ssl.client.auth counts only with the listener's prefix.
func TestClientRoleNeedsClientAuthInEffect(t *testing.T) {
	ca := pki.Root("ca")
	for line, want := range map[string]bool{mutualTLS: true, "ssl.client.auth=required\n": false} {
		c := inlineTLS(ca.Issue("node", pki.OnlyServer), ca)
		c.protocol = "SASL_SSL"
		c.lines = strings.Replace(c.lines, mutualTLS, line, 1) + saslLines("PLAIN", plainModule)
		_, s, err := c.settings(t)
		if err != nil || strings.Contains(fmt.Sprint(s.Warnings), "lacks clientAuth") != want {
			t.Errorf("%s: error %v, warnings %q", line, err, s.Warnings)
		}
	}
}
