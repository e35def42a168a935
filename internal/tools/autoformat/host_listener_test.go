package autoformat

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/testing/memnet"
	"kstorage/internal/tools/remote"
	"kstorage/internal/tools/rendezvous"
)

// pipeListener is an address in memory.
type pipeListener struct{ *memnet.Listener }

func newPipeListener() *pipeListener { return &pipeListener{memnet.NewListener()} }

func (l *pipeListener) listen(string) (net.Listener, error) { return l, nil }

func TestLoneVoterListens(t *testing.T) {
	fetch := func(clusterID *string) func(context.Context, *remote.Client) {
		return func(ctx context.Context, c *remote.Client) {
			c.SendRaft(ctx, &raft.FetchRequest{ClusterID: clusterID, Replica: raft.ReplicaKey{NodeID: 2}})
		}
	}
	joiner := func(ctx context.Context, c *remote.Client) { c.Probe(ctx, rendezvous.Status{}, new("X")) }
	const alone = onlyItself
	for _, c := range []struct {
		name     string
		settings []string
		call     func(context.Context, *remote.Client) // made at the last moment
		takes    time.Duration
		want     string
	}{
		{name: "silence", settings: []string{alone}, takes: listenTime, want: "bootstrapped$"},
		{name: "node of a cluster", settings: []string{alone}, call: fetch(new("X")), takes: time.Minute,
			want: "error.*use this address: node 2 at pipe has the cluster id X\n.*bootstrap.servers.*stop the nodes"},
		{name: "node without a cluster", settings: []string{alone}, call: fetch(nil), takes: listenTime,
			want: "bootstrapped$"},
		{name: "node that only joins", settings: []string{alone}, call: joiner, takes: listenTime, want: "bootstrapped$"},
		{name: "static", settings: []string{"controller.quorum.voters=1@n1:9093"}, want: "bootstrapped$"},
		{name: "loopback", settings: []string{"listeners=C://[::1]:1", "controller.quorum.bootstrap.servers=[::1]:1"},
			want: "bootstrapped$"},
		{name: "listener with a plugin",
			settings: []string{alone, "listener.security.protocol.map=C:SASL_PLAINTEXT", "sasl.enabled.mechanisms=GSSAPI"},
			want:     "bootstrapped\ncannot see whether the nodes of a running cluster use this address: .*GSSAPI"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newMachine(t, "controller", c.settings...)
				m.server = baselineRelease
				address := newPipeListener()
				o := m.options()
				o.Listen = address.listen
				if c.call != nil {
					time.AfterFunc(listenTime-time.Millisecond, func() {
						client := remote.NewClient("n1:9093", remote.Options{Dial: address.Dial})
						defer client.Close()
						c.call(t.Context(), client)
					})
				}
				began := time.Now()
				m.expect(o, c.want)
				if took := time.Since(began); took != c.takes {
					t.Errorf("the run takes %v, want %v", took, c.takes)
				}
			})
		})
	}
}

// The peer agrees at once, but the nodes of an old cluster need time to call.
func TestStaticVotersListenBeforeTheyBootstrap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMachine(t, "controller", "controller.quorum.voters=1@n1:9093,2@n2:9093")
		m.writeState(pendingName, proposal(2))
		m.startWaitingPeer(rendezvous.Message{Status: rendezvous.Status{ClusterID: proposal(2).ClusterID()}})
		o := m.online()
		o.Timeout = listenTime - time.Second
		m.expect(o, waitsFor+"3s without a request from an existing cluster")
		m.expect(m.online(), "bootstrapped")
	})
}

func TestAddressThatCannotBeBound(t *testing.T) {
	m := newMachine(t, "controller")
	m.expect(m.options(), "error\ncannot listen on n1:9093")
	m.set("controller.quorum.bootstrap.servers=n1:9093")
	o := m.options()
	o.DryRun = true
	m.expect(o, "bootstrapped\na dry run does not listen")
	m.expect(m.options(), "bootstrapped\ncannot see whether .*: cannot listen on n1:9093")
}

func TestUnresolvedPassword(t *testing.T) {
	const module = `org.apache.kafka.common.security.plain.PlainLoginModule required username="node" ` +
		`password="${vault:password}";`
	settings := []string{
		"config.providers=vault", "config.providers.vault.class=com.example.Vault",
		"sasl.mechanism.controller.protocol=PLAIN", "sasl.enabled.mechanisms=PLAIN",
	}
	synctest.Test(t, func(t *testing.T) {
		m := newMachine(t, "broker", settings...)
		m.set("listener.security.protocol.map=C:PLAINTEXT,PLAINTEXT:SASL_PLAINTEXT",
			"listener.name.plaintext.plain.sasl.jaas.config="+module)
		m.expect(m.options(), "error.*waits for a leader")

		m.set("listener.security.protocol.map=C:SASL_PLAINTEXT,PLAINTEXT:PLAINTEXT",
			"listener.name.c.plain.sasl.jaas.config="+module)
		const refused = `error\nlistener.name.c.plain.sasl.jaas.config: \$\{vault:password\}: .* is not supported`
		m.expect(m.options(), refused)
		_, err := Quorum{Config: m.options().Config}.identify(t.Context(), time.Minute)
		matches(t, textOf(Result{}, err), refused)

		m.format()
		m.expect(m.options(), "nothing$")
	})
}

// The peers have no records, but the caller shows that the cluster has had a leader.
func TestCallerRulesOutTheAdviceToBeginAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMachine(t, "controller", onlyItself+",n2:9093")
		m.startLeader().LeaderView = raft.LeaderView{LeaderID: raft.None}
		address := newPipeListener()
		o := m.online()
		o.Listen = address.listen
		time.AfterFunc(time.Second, func() {
			client := remote.NewClient("n1:9093", remote.Options{Dial: address.Dial})
			defer client.Close()
			client.SendRaft(t.Context(), &raft.FetchRequest{ClusterID: new("X"), Replica: raft.ReplicaKey{NodeID: 4}})
		})
		m.expect(o, waitsFor+"a leader.*disaster-recovery.md\nto wait longer")
	})
}
