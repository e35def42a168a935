//go:build interop

package interop

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"kstorage/internal/base/kafkaid"
	"kstorage/internal/kraft/raft"
	"kstorage/interop/sweep"
	"kstorage/metaprops"
)

// mixed is a quorum of kstorage and Kafka controllers. Their ids are 1, 2 and 3.
type mixed struct {
	kafka   engine // its release
	engines []engine
	nodes   []*node
	servers []*server
	broker  *server

	committed []quorumState // as each killed leader described it just before
}

// startMixed starts controllers of engines, with more settings, and a broker at a metadata.version. If static,
// controller.quorum.voters names the voters, and kraft.version is 0.
func startMixed(
	t *testing.T, level string, static bool, ofBroker engine, engines []engine, settings ...string,
) *mixed {
	t.Helper()
	dir := t.TempDir()
	settings = append(settings, "metadata.max.idle.interval.ms=50")
	m := &mixed{engines: engines, nodes: quorumOf(t, dir, len(engines), settings...)}
	m.kafka = engines[slices.IndexFunc(engines, func(e engine) bool { return e.name != ofKstorage.name })]
	quorum := bootstrapServers(m.nodes...)
	voters := []string{"-I", initialControllers(m.nodes...)}
	if static {
		quorum = staticVoters(m.nodes...)
		voters = nil
	}
	for i, n := range m.nodes {
		engines[i].format(t, n.write(t, quorum), append([]string{"-r", level}, voters...)...)
		m.servers = append(m.servers, engines[i].start(t, n))
	}
	broker := newNode(t, dir, 4, "broker", []string{"d1"}).plaintext().write(t, quorum)
	byKstorage.format(t, broker, "-r", level)
	m.broker = ofBroker.start(t, broker)
	for _, s := range append(m.servers, m.broker) {
		s.wait(t, started)
	}
	return m
}

// killLeader kills the leader, after which the other engine must lead: the node with the killed leader's engine lacks
// a committed record.
func (m *mixed) killLeader(t *testing.T) {
	t.Helper()
	before, thaw := m.freezeThird(t)
	m.committed = append(m.committed, before)
	begin := time.Now()
	m.servers[before.leader-1].kill()
	thaw()
	if m.next(t, "killed", begin, before) == m.engines[before.leader-1].name {
		t.Errorf("after node %d was killed, the other node of its engine leads, though it lacks a record", before.leader)
	}
	m.restart(t, before.leader)
}

// freezeThird suspends the other node with the leader's engine, if there is one, until it lacks a committed record. It
// returns the quorum as the leader then describes it, and a function that resumes the node.
func (m *mixed) freezeThird(t *testing.T) (quorumState, func()) {
	t.Helper()
	for {
		before := waitFollowing(t, m.nodes, m.nodes...)
		third := slices.IndexFunc(m.nodes, func(n *node) bool {
			return n.id != before.leader && m.engines[n.id-1].name == m.engines[before.leader-1].name
		})
		if third < 0 {
			return before, func() {}
		}
		m.servers[third].signal(syscall.SIGSTOP)
		thaw := func() { m.servers[third].signal(syscall.SIGCONT) }
		others := slices.Delete(slices.Clone(m.nodes), third, third+1)
		// The leader completes the waiting Fetch with the first record that it appends. This response is in the
		// suspended node's socket. The node lacks only what comes after it, so wait for two records.
		waitCommit(t, others)
		after := waitCommit(t, others)
		if after.epoch == before.epoch {
			return after, thaw
		}
		t.Logf("node %d did not stay the leader, try again", before.leader)
		thaw()
	}
}

// waitCommit waits until a record is committed that the leader has not yet appended.
func waitCommit(t *testing.T, nodes []*node) quorumState {
	t.Helper()
	begin := waitQuorum(t, "a leader", nodes, anyLeader)
	leader, _ := begin.replica(begin.leader)
	return waitQuorum(t, "a new record", nodes, func(q quorumState) bool { return q.highWatermark > leader.end })
}

// stopLeader shuts the leader down, which resigns first. A kstorage node waits up to 5 seconds for a successor, and
// must end once it has one. The election itself has no limit: on a busy machine, a new JVM needs seconds for it.
func (m *mixed) stopLeader(t *testing.T) {
	t.Helper()
	before := waitFollowing(t, m.nodes, m.nodes...)
	leader := m.servers[before.leader-1]
	begin := time.Now()
	leader.signal(syscall.SIGTERM)
	m.next(t, "stopped", begin, before)
	elected := time.Now()
	leader.waitEnd(t)
	leader.checkInOrder(t)
	if late := time.Since(elected); late > 2*time.Second && m.engines[before.leader-1].name == ofKstorage.name {
		t.Errorf("node %d ended %v after the election of its successor", before.leader, late)
	}
	m.restart(t, before.leader)
}

// next waits for the next leader after that of before, which ended at begin. It returns the new leader's engine.
func (m *mixed) next(t *testing.T, what string, begin time.Time, before quorumState) string {
	t.Helper()
	after := waitQuorum(t, "another leader", m.nodes, func(q quorumState) bool { return q.epoch > before.epoch })
	from := m.engines[before.leader-1]
	to := m.engines[after.leader-1]
	t.Logf("a leader of %s was %s, one of %s leads %v later",
		from.name, what, to.name, time.Since(begin).Round(time.Millisecond))
	return to.name
}

// restart starts a node that has ended, and waits until all nodes are up to date.
func (m *mixed) restart(t *testing.T, id int) {
	t.Helper()
	i := id - 1
	m.servers[i] = m.engines[i].start(t, m.nodes[i])
	m.servers[i].wait(t, started)
	waitFollowing(t, m.nodes, append(m.nodes, m.broker.node)...)
}

// swap stops a node and starts the other engine on its files.
func (m *mixed) swap(t *testing.T, id int) {
	t.Helper()
	i := id - 1
	stopServers(t, m.servers[i])
	if m.engines[i].name == ofKstorage.name {
		m.engines[i] = m.kafka
	} else {
		m.engines[i] = ofKstorage
	}
	m.restart(t, id)
}

// TestMixedQuorum forces elections between kstorage and Kafka controllers, with each engine in the majority once. Then
// each node changes to the other engine. In one of the quorums, a client of a real broker creates topics all the time.
// In the others, the voters are fixed, and the controllers of Kafka are of an older release.
func TestMixedQuorum(t *testing.T) {
	t.Parallel()
	type test struct {
		level        string
		kraftVersion string // 0: the voters are fixed
		broker       engine
		engines      []engine // the second is in the minority
	}
	tests := map[string]test{}
	if sweep.Enabled(t) { // TestClusterOfKafkaBrokers has the same elections
		tests["two kstorage and a Kafka"] = test{"4.4-IV2", "1", ofKafka, []engine{ofKstorage, ofKafka, ofKstorage}}
	}
	for _, version := range testedKafkas(t) {
		older := engineOf(t, version)
		tests["a kstorage and two "+older.name] = test{levelOf(t, version), "0", ofKstorage,
			[]engine{older, ofKstorage, older}}
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := startMixed(t, test.level, test.kraftVersion == "0", test.broker, test.engines)
			creating := (*creator)(nil)
			if test.broker.name == ofKafka.name {
				creating = createTopics(t, m.broker.node)
			}
			m.killLeader(t)
			m.killLeader(t)
			if waitQuorum(t, "a leader", m.nodes, anyLeader).leader != 2 {
				m.killLeader(t)
			}
			m.stopLeader(t) // the other engine takes over
			m.stopLeader(t)
			for _, n := range m.nodes {
				m.swap(t, n.id)
			}
			direct := cluster{level: test.level, admin: controllerAdmin(m.nodes...)}
			direct.checkQuorum(t, []int{1, 2, 3}, []int{4})
			direct.checkFeatures(t, test.kraftVersion)
			checkReplication(t, direct, 1, 2, 3, 4)
			if creating != nil {
				c := brokerCluster{admin: []string{"--bootstrap-server", m.broker.node.brokerAddress()}}
				c.checkTopics(t, creating.stop())
			}
			killServers(append(m.servers, m.broker)...)
			checkSameLogs(t, append(m.nodes, m.broker.node)...)
			checkKept(t, m.committed, m.nodes...)
		})
	}
}

// checkKept checks that the logs of stopped nodes have all that was committed when a leader described the quorum: each
// later epoch begins after it.
func checkKept(t *testing.T, committed []quorumState, nodes ...*node) {
	t.Helper()
	for _, n := range nodes {
		w := openLog(t, n)
		for _, c := range committed {
			if int64(w.found.LogEnd) < c.highWatermark {
				t.Errorf("node %d: the log ends at %d, but epoch %d had committed all below %d",
					n.id, w.found.LogEnd, c.epoch, c.highWatermark)
			}
			for _, e := range w.found.EpochStarts {
				if int(e.Epoch) > c.epoch && int64(e.Start) < c.highWatermark {
					t.Errorf("node %d: epoch %d begins at offset %d, but epoch %d had committed all below %d",
						n.id, e.Epoch, e.Start, c.epoch, c.highWatermark)
				}
			}
		}
		w.must(w.log.Close())
	}
}

// checkSameLogs compares the logs of stopped nodes with each other: they must overlap, and be the same where they do.
func checkSameLogs(t *testing.T, nodes ...*node) {
	t.Helper()
	type nodeLog struct {
		start, end raft.Offset
		batches    map[raft.Offset][]byte // by base offset
	}
	var logs []nodeLog
	for _, n := range nodes {
		w := openLog(t, n)
		mine := nodeLog{w.found.LogStart, w.found.LogEnd, map[raft.Offset][]byte{}}
		for all := w.logBytes(); len(all) > 0; {
			base := binary.BigEndian.Uint64(all)
			size := 12 + binary.BigEndian.Uint32(all[8:])
			mine.batches[raft.Offset(base)] = all[:size]
			all = all[size:]
		}
		w.must(w.log.Close())
		for j, other := range logs {
			start := max(mine.start, other.start)
			end := min(mine.end, other.end)
			if start >= end {
				t.Errorf("the logs of nodes %d and %d have nothing in common", n.id, nodes[j].id)
			}
			for base := start; base < end; base++ {
				if !bytes.Equal(mine.batches[base], other.batches[base]) {
					t.Errorf("the logs of nodes %d and %d differ at offset %d", n.id, nodes[j].id, base)
				}
			}
		}
		logs = append(logs, mine)
	}
}

// TestStartedInKafkaQuorum adds kstorage nodes to a Kafka quorum that has already written a snapshot.
func TestStartedInKafkaQuorum(t *testing.T) {
	t.Parallel()
	const level = "4.4-IV2"
	dir := t.TempDir()
	controller := newNode(t, dir, 1, "controller", []string{"d1"}, manySnapshots...)
	broker := newNode(t, dir, 2, "broker", []string{"d1", "d2"}).plaintext()
	joining := newNode(t, dir, 3, "controller", []string{"d1"}, slices.Concat(manySnapshots, []string{autoJoin})...)
	unformatted := newNode(t, dir, 4, "broker", []string{"d1"}).plaintext()
	quorum := bootstrapServers(controller, joining)
	byKafka.format(t, controller.write(t, quorum), "-r", level, "-s")
	byKafka.format(t, broker.write(t, quorum), "-r", level)
	byKafka.format(t, joining.write(t, quorum), "-r", level, "-N")
	properties := readFile(t, filepath.Join(broker.dirs[1], "meta.properties"))
	c := startServer(t, controller)
	c.wait(t, started)
	waitSnapshots(t, controller, 1)

	waiting := startKstorage(t, unformatted.write(t, quorum))
	late := startAll(t, ofKstorage, broker, joining)
	for _, n := range []*node{broker, joining} {
		if len(snapshots(t, n)) == 0 {
			t.Errorf("node %d should have fetched a snapshot", n.id)
		}
	}
	waitQuorum(t, "a second voter", []*node{controller}, func(q quorumState) bool { return len(q.voters) == 2 })
	waitFollowing(t, []*node{controller, joining}, broker, joining)
	if after := readFile(t, filepath.Join(broker.dirs[1], "meta.properties")); after != properties {
		t.Errorf("meta.properties was rewritten, though nothing in it changes:\n%s", after)
	}
	eventually(t, "cordoned directories", func() error {
		entries := kstorageDump(t, filepath.Join(controller.metadataDir(), "00000000000000000000.log"))
		for _, e := range slices.Backward(entries) {
			if e.Kind == "BROKER_REGISTRATION_CHANGE_RECORD" && strings.Contains(e.Data, `"cordonedLogDirs"`) {
				var data struct{ CordonedLogDirs []string }
				if err := json.Unmarshal([]byte(e.Data), &data); err != nil {
					return err
				}
				if slices.Equal(slices.Sorted(slices.Values(data.CordonedLogDirs)), directoriesOf(t, broker)) {
					return nil
				}
				return fmt.Errorf("%s", e.Data)
			}
		}
		return fmt.Errorf("none is reported")
	})
	waiting.wait(t, `the cluster id: .* metadata.version 4.4-IV2 does not include it`)
	if _, err := os.Stat(filepath.Join(unformatted.dirs[0], "meta.properties")); err != nil {
		t.Error(err)
	}
	waiting.kill()

	// The second voter stores the same as the first, and leads as soon as the first is removed.
	stopInOrder(t, promptStopTimeout, late[0])
	for _, n := range []*node{controller, joining} {
		waitSnapshotOfAll(t, n, controller, joining)
	}
	checkContents(t, "kstorage's snapshot and Kafka's", contents(t, joining), contents(t, controller))
	admin := controllerAdmin(controller, joining)
	state := waitQuorum(t, "a leader", []*node{controller, joining}, anyLeader)
	first, _ := state.replica(controller.id)
	mustKafkaTool(t, quorumTool, slices.Concat(admin, removeController(first))...)
	waitQuorum(t, "kstorage leads", []*node{controller, joining}, func(q quorumState) bool {
		return q.leader == joining.id && len(q.voters) == 1
	})
	waitFollowing(t, []*node{joining}, controller)
	killServers(c, late[1])
	checkSameLogs(t, controller, joining)
}

// removeController returns the arguments of kafka-metadata-quorum that remove a voter.
func removeController(r replica) []string {
	return []string{"remove-controller",
		"--controller-id", fmt.Sprint(r.id), "--controller-directory-id", kafkaid.String(r.directoryID)}
}

// directoriesOf returns the ids of the log directories of n, sorted.
func directoriesOf(t *testing.T, n *node) []string {
	t.Helper()
	var ids []string
	for _, d := range metaprops.Load(n.dirs, n.metadata, nil).Dirs {
		ids = append(ids, d.Properties.DirectoryID.String())
	}
	slices.Sort(ids)
	return ids
}
