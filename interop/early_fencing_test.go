//go:build interop

package interop

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/wire"
	harness "kstorage/internal/testing/cluster"
	"kstorage/interop/sweep"
)

const earlyFencing = "--early-fencing"

// Parts of a controller's log.
const (
	portWatched = "Broker port watched for early fencing"
	fencedEarly = "it has crashed"
	skipped     = "Early fencing skipped"
)

func TestEarlyFencingOfKilledBroker(t *testing.T) {
	t.Parallel()
	c := startWatchedCluster(t, 1, "SSL", defaultSession, earlyFencing)
	b := c.addBroker()
	c.startBroker(b)
	c.awaitArmed()
	c.checkProbesAreQuiet(b)

	c.check(b.Crash())
	killed := time.Now()
	c.startBroker(b)
	c.awaitEarlyFencing(b)
	c.awaitRegistration(b)
	t.Logf("registered %v after the kill", time.Since(killed))
	if strings.Contains(wholeLog(b.Process), "DUPLICATE_BROKER_REGISTRATION") {
		t.Error("the broker had to wait for its old session")
	}
	c.check(harness.Get("http://"+c.status[1]+"/metrics", func(_ int, body []byte) bool {
		return strings.Contains(string(body), "\nkstorage_broker_early_fencings_total 1\n")
	}))
}

func (c *watchedCluster) checkProbesAreQuiet(b *watchedBroker) {
	// A listener has one thread. When it closes a later connection, it has handled the probe.
	for _, port := range b.ports {
		conn, err := net.Dial("tcp", hostPort(harness.SharedHost, port))
		c.check(err)
		c.check(conn.(*net.TCPConn).CloseWrite())
		io.Copy(io.Discard, conn)
		conn.Close()
	}
	log := c.await(b.Node, `(?s)Awaiting socket connections.*`)[0]
	complaint := regexp.MustCompile(`.*( WARN | ERROR |Failed authentication).*`)
	for _, line := range complaint.FindAllString(log, -1) {
		c.Error(line)
	}
}

// TestLeaderSurvivesShortCut cuts a running leader off for two seconds, with ports that refuse, as a restarting sidecar
// does. Without an option it is not fenced, so it stays the leader, as under Kafka's controller.
func TestLeaderSurvivesShortCut(t *testing.T) {
	t.Parallel()
	c := startWatchedCluster(t, 1, "PLAINTEXT", longSession)
	leader := c.addBroker()
	inbound, outbound := c.addSidecar(leader)
	c.startBroker(leader)
	c.await(leader.Node, started)
	writes := c.startWrites(leader)
	writes.awaitProgress()
	time.Sleep(time.Until(c.quiet.Add(c.session))) // a new controller fences no broker early in any mode

	inbound.stop()
	outbound.stop()
	time.Sleep(2 * time.Second)
	inbound.start(t)
	outbound.start(t)
	writes.awaitProgress()

	for _, line := range []string{"Broker fenced", portWatched} {
		if strings.Contains(wholeLog(c.controllers[0].Process), line) {
			t.Errorf("the controller has logged %q", line)
		}
	}
}

// TestEarlyFencingFlag runs a light broker until it is probed, or without the option for two session timeouts.
func TestEarlyFencingFlag(t *testing.T) {
	t.Parallel()
	for on, flags := range map[bool][]string{false: nil, true: {earlyFencing}} {
		c := &watchedCluster{T: t}
		c.controllers = harness.NewQuorum(t.TempDir(), 1, "broker.session.timeout.ms=500")
		n := c.controllers[0]
		c.check(c.controllers.Format(lab.kstorage, "-t", clusterID))
		c.run(n, exec.Command(lab.kstorage, append([]string{"start", "-c", n.Config()}, flags...)...))
		c.awaitActive(-1)
		probed := func() bool { return strings.Contains(wholeLog(n.Process), portWatched) }
		c.runLightBroker(func() bool { return probed() || (!on && time.Since(c.quiet) > time.Second) })
		if line := c.await(n, `Broker fenced.*`)[0]; !on && (probed() || strings.Contains(line, fencedEarly)) {
			t.Error("early fencing is on without its option")
		}
	}
}

// runLightBroker listens, sends heartbeats and fetches until done returns true.
func (c *watchedCluster) runLightBroker(done func() bool) {
	const id = 10
	registration := lightRegistration(id).(*kmsg.BrokerRegistrationRequest)
	port := harness.FreshPort()
	registration.Listeners[0].Port = uint16(port)
	client := wire.NewClient(c.controllers[0].Address, wire.Self{}, dialFromHost)
	defer client.Close()
	l, err := net.Listen("tcp", hostPort(host, port))
	c.check(err)
	defer l.Close()
	send := func(q kmsg.Request) kmsg.Response {
		r, err := client.Do(c.Context(), q)
		c.check(err)
		return r
	}
	epoch := send(registration).(*kmsg.BrokerRegistrationResponse).BrokerEpoch
	fetch := kmsg.NewPtrFetchRequest()
	fetch.ReplicaState.ID = id
	c.check(harness.Until("the end of the broker", func() bool {
		send(fetch)
		send(&kmsg.BrokerHeartbeatRequest{BrokerID: id, BrokerEpoch: epoch, CurrentMetadataOffset: epoch})
		return done()
	}))
}

// TestEarlyFencingUnderFaults causes faults that are no crash, then false evidence, then a crash.
func TestEarlyFencingUnderFaults(t *testing.T) {
	t.Parallel()
	for _, protocol := range []string{"PLAINTEXT", "SSL"} {
		t.Run(protocol, func(t *testing.T) {
			if protocol == "PLAINTEXT" {
				sweep.Only(t)
			}
			t.Parallel()
			startWatchedCluster(t, 3, protocol, longSession, earlyFencing).causeFaults()
		})
	}
}

func (c *watchedCluster) causeFaults() {
	direct := c.addBroker()
	proxied := c.addBroker()
	third := c.addBroker()
	inbound, outbound := c.addSidecar(proxied)
	c.startBroker(direct)
	c.startBroker(proxied)
	c.startBroker(third)
	c.awaitArmed()
	writes := c.startWrites(proxied, direct, third)
	settle := func(fault string, want int) {
		c.awaitArmed()
		writes.awaitProgress()
		writes.awaitFullISR() // early fencing needs two other members
		if got := c.earlyFencings(); got != want {
			c.Fatalf("%d early fencings after %s, want %d", got, fault, want)
		}
		c.Log("armed after", fault)
	}
	settle("the start", 0)

	c.check(direct.Signal(syscall.SIGSTOP))
	time.Sleep(5 * time.Second)
	c.check(direct.Signal(syscall.SIGCONT))
	settle("a pause", 0)

	if outbound.open.Load() < 2 {
		c.Fatal("the heartbeats or the fetches bypass the sidecar")
	}
	outbound.stop()
	time.Sleep(2 * time.Second) // longer than the controller looks for evidence
	outbound.start(c.T)
	settle("a reset", 0)

	for _, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM} {
		old := c.controllers[c.active]
		c.stop(old, signal)
		c.awaitActive(c.active)
		c.startController(old)
		settle("a failover", 0)
	}

	// The other broker's restart leaves the proxied one as the leader when it is wrongly fenced.
	for _, b := range []*watchedBroker{proxied, direct} {
		c.stop(b.Node, syscall.SIGTERM)
		c.startBroker(b)
		settle("a restart", 0)
	}

	inbound.stop()
	outbound.stop()
	c.awaitEarlyFencing(proxied)
	inbound.start(c.T) // clients reach a leader that does not know that it was replaced
	writes.awaitProgress()
	outbound.start(c.T)
	settle("a restart of the sidecar", 1)

	c.check(direct.Crash())
	c.awaitEarlyFencing(direct)
	writes.awaitProgress()
	writes.checkNoneLost()
}

// TestEarlyFencingAfterDeadHost fails both replicas of a partition. The first one returns with a new disk, so the
// second one must stay the last ISR member.
func TestEarlyFencingAfterDeadHost(t *testing.T) {
	t.Parallel()
	for name, crashes := range map[string]bool{"crash": true, "sidecar": false} {
		t.Run(name, func(t *testing.T) {
			if !crashes {
				sweep.Only(t)
			}
			t.Parallel()
			startWatchedCluster(t, 1, "PLAINTEXT", longSession, earlyFencing).failBothReplicas(crashes)
		})
	}
}

func (c *watchedCluster) failBothReplicas(crashes bool) {
	controller := c.controllers[0]
	first := c.addBroker()
	second := c.addBroker()
	var sidecars []*sidecar
	if !crashes {
		inbound, outbound := c.addSidecar(second)
		sidecars = []*sidecar{inbound, outbound}
	}
	c.startBroker(first)
	c.startBroker(second)
	c.awaitArmed()
	writes := c.startWrites(first, second)
	writes.awaitProgress()
	writes.awaitFullISR()

	c.check(first.Signal(syscall.SIGSTOP)) // like a dead host, it closes no connection
	time.Sleep(6 * time.Second)            // three heartbeat intervals, so that its session ends first
	if crashes {
		c.check(second.Crash())
		c.startBroker(second)
	}
	for _, s := range sidecars {
		s.stop()
	}
	decision := c.await(controller, `(%s|Broker fenced).* broker=%d .*`, skipped, second.ID)[0]
	if !strings.Contains(decision, "needs 2 other ISR members") {
		c.Error(decision)
	}
	for _, s := range sidecars {
		s.start(c.T)
	}
	c.await(controller, `Broker fenced.* broker=%d .*session expired`, first.ID)

	c.check(first.Crash())
	c.check(os.RemoveAll(first.Path("data")))
	c.formatBroker(first)
	c.startBroker(first)
	c.await(first.Node, started)
	c.await(second.Node, started)
	writes.awaitFullISR()
	writes.checkNoneLost()
}

func (c *watchedCluster) stop(n *harness.Node, signal syscall.Signal) {
	c.check(n.Signal(signal))
	_, err := n.End()
	c.check(err)
}

// numberWriter writes 0, 1, 2 and so on with acks=all to a partition that all brokers store.
type numberWriter struct {
	*watchedCluster
	client       *kgo.Client
	acknowledged atomic.Int64
}

func (c *watchedCluster) startWrites(replicas ...*watchedBroker) *numberWriter {
	client, err := kgo.NewClient(kgo.SeedBrokers(hostPort(harness.SharedHost, c.brokers[0].ports[0])),
		kgo.DefaultProduceTopic("numbers"), kgo.RequiredAcks(kgo.AllISRAcks()), kgo.MetadataMinAge(time.Second/4),
		kgo.ProduceRequestTimeout(time.Second))
	c.check(err)
	c.Cleanup(client.Close)
	create := kmsg.NewPtrCreateTopicsRequest()
	assignment := make([]kmsg.CreateTopicsRequestTopicReplicaAssignment, 1)
	for _, b := range replicas {
		assignment[0].Replicas = append(assignment[0].Replicas, int32(b.ID))
	}
	create.Topics = []kmsg.CreateTopicsRequestTopic{
		{Topic: "numbers", NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: assignment},
	}
	r, err := create.RequestWith(c.Context(), client)
	c.check(err)
	_, err = harness.Accepted(r)
	c.check(err)
	w := &numberWriter{watchedCluster: c, client: client}
	go func() {
		for ctx := c.Context(); ctx.Err() == nil; time.Sleep(harness.Interval) {
			if client.ProduceSync(ctx, kgo.StringRecord(fmt.Sprint(w.acknowledged.Load()))).FirstErr() == nil {
				w.acknowledged.Add(1)
			}
		}
	}()
	return w
}

func (w *numberWriter) awaitProgress() {
	goal := w.acknowledged.Load() + 10
	w.check(harness.Until("more acknowledged writes", func() bool { return w.acknowledged.Load() >= goal }))
}

func (w *numberWriter) awaitFullISR() {
	for _, b := range w.brokers {
		eventually(w.T, "a full ISR", func() error {
			r, err := kmsg.NewPtrMetadataRequest().RequestWith(w.Context(), w.client.Broker(b.ID))
			if err == nil && (len(r.Topics) == 0 || len(r.Topics[0].Partitions[0].ISR) < len(w.brokers)) {
				err = fmt.Errorf("%+v", r.Topics)
			}
			return err
		})
	}
}

func (w *numberWriter) checkNoneLost() {
	ctx, cancel := context.WithTimeout(w.Context(), harness.Timeout)
	defer cancel()
	read := make([]bool, w.acknowledged.Load())
	w.client.AddConsumeTopics("numbers")
	for last := -1; last < len(read)-1 && ctx.Err() == nil; {
		w.client.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			last, _ = strconv.Atoi(string(r.Value))
			if last < len(read) {
				read[last] = true
			}
		})
	}
	if lost := slices.Index(read, false); lost >= 0 {
		w.Errorf("the acknowledged write %d is lost", lost)
	}
	w.Logf("%d acknowledged writes", len(read))
}
