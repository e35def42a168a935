//go:build interop

package interop

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/wire"
	"kstorage/interop/kafkajars"
)

// TestUnreachableKafkaVoters restarts both followers of a static Kafka quorum on ports that they do not advertise. They
// fetch, but the quorum ends with its leader.
func TestUnreachableKafkaVoters(t *testing.T) {
	t.Parallel()
	nodes := quorumOf(t, t.TempDir(), 3, "controller.quorum.fetch.timeout.ms=60000")
	for _, n := range nodes {
		byKstorage.format(t, n.write(t, staticVoters(nodes...)))
	}
	servers := startAll(t, ofKafka, nodes...)
	run := func(command string) result { return runThrough(t, controllerAdmin(nodes...), command) }
	healthy := run("kstorage status --wait --timeout 3m --json")
	var status struct{ LeaderID int }
	if err := json.Unmarshal([]byte(healthy.stdout), &status); err != nil || healthy.exit != 0 {
		t.Fatal(healthy)
	}
	canStopLeader := fmt.Sprintf("kstorage status --can-stop %d", status.LeaderID)
	run(canStopLeader+" --wait").require(t, 0, "can stop")

	for i, n := range nodes {
		if n.id == status.LeaderID {
			continue
		}
		n.properties = append(n.properties, "advertised.listeners=CONTROLLER://"+n.controllerAddress(),
			fmt.Sprintf("listeners=CONTROLLER://%s:%d", host, freePorts(t, 1)[0]))
		servers[i].kill()
		startAll(t, ofKafka, n.write(t, staticVoters(nodes...)))
	}
	follower := status.LeaderID%3 + 1
	run(fmt.Sprintf("kstorage status --can-stop %d --wait", follower)).require(t, 0, "can stop: a majority")
	run("kstorage status").require(t, 1, `^Unhealthy: (voter \d fetches, but does not respond .*refused.*){2}`)
	run(canStopLeader).require(t, 1, `cannot stop: .*no majority; voter \d fetches, but does not respond`)

	stopServers(t, servers[status.LeaderID-1])
	run("kstorage status").require(t, 1, "^Unhealthy: no leader")
}

// TestCanStopThroughStaleBroker asks a Kafka broker that sends heartbeats and forwards requests, but gets no metadata.
// It has the last replica in sync, and does not know that.
func TestCanStopThroughStaleBroker(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	// Without no-op records, the log ends with the control record of an election, which a broker must also count.
	controller := newNode(t, dir, 1, "controller", []string{"d1"}, "metadata.max.idle.interval.ms=0")
	var isCut atomic.Bool
	proxy := startFetchFilter(t, controller.controllerAddress(), "raft-client-2", &isCut)
	voters := "controller.quorum.voters=1@" + proxy
	controller.properties = append(controller.properties, "advertised.listeners=CONTROLLER://"+proxy)
	old := engineOf(t, kafkajars.Patch("3.9"))
	stale := newNode(t, dir, 2, "broker", []string{"d1"})
	other := newNode(t, dir, 3, "broker", []string{"d1"})
	for _, n := range []*node{controller, stale, other} {
		old.format(t, n.write(t, voters))
	}
	c := &brokerCluster{servers: map[int]*server{}, admin: []string{"--bootstrap-server", other.brokerAddress()}}
	c.start(t, ofKstorage, controller)
	c.start(t, old, stale)
	c.start(t, ofKafka, other)
	c.create(t, "orders", "--replica-assignment 2:3")
	stopServers(t, c.servers[1])
	c.start(t, ofKstorage, controller)
	through := func(n *node, command string) result {
		return runThrough(t, []string{"--bootstrap-server", n.brokerAddress()}, command)
	}
	for _, n := range []*node{stale, other} {
		through(n, "kstorage status --brokers 2 --partitions --wait --timeout 2m").require(t, 0, "Partitions: 1,")
		through(n, "kstorage status --can-stop 3 --wait").require(t, 0, "^Node 3 can stop")
	}

	isCut.Store(true)
	// The watch of this command outlasts the Fetch that was already waiting at the leader.
	through(other, "kstorage status").require(t, 0, "^Healthy: .*, but broker 2 fetches no metadata")
	stopServers(t, c.servers[3])
	through(stale, "kstorage status --can-stop 2").require(t, 1, "cannot stop: .*is behind in the metadata log")
	c.start(t, ofKafka, other)
	through(stale, "kstorage status --can-stop 2").require(t, 1, `cannot stop: 1 partition \(orders-0\) would have no`)
	isCut.Store(false)
	through(stale, "kstorage status --can-stop 2 --wait --timeout 2m").require(t, 0, "^Node 2 can stop")
}

// startFetchFilter returns the address of a proxy for target. While isCut is set, it closes each connection on which
// the client with this id sends a Fetch.
func startFetchFilter(t *testing.T, target, clientID string, isCut *atomic.Bool) string {
	listener, err := net.Listen("tcp", host+":0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	forward := func(client net.Conn) {
		defer client.Close()
		server, err := net.Dial("tcp", target)
		if err != nil {
			return
		}
		defer server.Close()
		go func() {
			io.Copy(client, server)
			client.Close()
		}()
		for {
			frame, err := wire.ReadFrame(client, wire.MaxFrame, nil)
			if err != nil {
				return
			}
			isFetch := kmsg.Key(binary.BigEndian.Uint16(frame)) == kmsg.Fetch
			if isFetch && isCut.Load() && bytes.Contains(frame, []byte(clientID)) {
				return
			}
			server.Write(slices.Concat(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame))
		}
	}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go forward(client)
		}
	}()
	return listener.Addr().String()
}
