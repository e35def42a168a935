package sim

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/google/uuid"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/controller"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/server/replica"
	"kstorage/internal/storage/raftlog"
	"kstorage/internal/testing/crashdisk"
)

// machine is a computer of the cluster with its disk. It runs one process or none.
type machine struct {
	w            *world
	index        int
	id           raft.NodeID // index + 1
	controller   bool
	voter        bool // from the start
	autoJoin     bool
	old          bool // it has Kafka's faults and, to the others, no pre-votes under kraft.version 0
	endpoint     raft.Endpoint
	clusterID    string                   // in meta.properties; "" if not known yet
	propertiesV2 bool                     // it has learned the id, and not been downgraded since
	cleanEpoch   int64                    // the broker epoch of its last controlled shutdown
	level        features.MetadataVersion // of its bootstrap records
	kafka        bool                     // it doesn't know 4.4-KIP1262, and bootstraps without checking the voters
	excluded     bool                     // it has stopped permanently: its cluster was bootstrapped without it
	formatted    bool                     // its current disk was formatted
	lost         bool                     // it had another disk, and the cluster has static voters
	refused      bool                     // it had to stop because it is unformatted; it keeps restarting
	disk         *crashdisk.Disk
	directory    *directory // the checker's model of the log on the current disk
	process      *process   // nil while the node is down
	powerOff     bool       // while no process runs: packets vanish, otherwise connections are refused
	hangs        micros     // how long the next fsync takes
	slow         slowDisk   // how long all of them take
	clock        micros     // how far its clock, which starts with the process, is ahead of the world's
	wallAhead    micros     // how far its wall clock is ahead of the world's; may be negative
}

const logDir = "/data/" + checkpoint.MetadataDir

// format gives the machine a new disk, formatted as by `kstorage format` if formatted is set.
func (m *machine) format(voters []raft.Voter) {
	m.disk = crashdisk.New()
	must(m.disk.MkdirAll(logDir, 0o755))
	if m.controller && m.formatted {
		zero := snapshot.Header{Voters: voters}
		if !m.w.static {
			zero.KRaftVersion = 1
		}
		name := filepath.Join(logDir, snapshot.ID{}.String())
		must(disk.Temp(m.disk, name+".tmp", 0o400, func(w io.Writer) error {
			out, err := snapshot.NewWriter(w, zero)
			must(err)
			return errors.Join(out.Append(m.levelRecord()), out.Close())
		}))
		must(disk.Replace(m.disk, name+".tmp", name))
	}
	must(m.disk.SyncDir("/data"))
	must(m.disk.SyncDir("/"))
}

// replaceDisk gives the machine a new disk.
func (m *machine) replaceDisk() {
	m.directory.dead = true
	m.newDirectory(m.w.newID())
	m.format(nil)
}

// reformat does what the operator has to do for a voter that lost its disk before the cluster was bootstrapped. The
// others wait for it.
func (m *machine) reformat() {
	m.w.logf("%s is formatted", m)
	m.formatted = true
	m.lost = false
	m.refused = false
	m.replaceDisk()
}

// bootstrapped reports whether a node knows the cluster id, in a scenario in which none does at first.
func (w *world) bootstrapped() bool {
	return slices.ContainsFunc(w.machines, func(m *machine) bool { return m.clusterID != "" })
}

// away reports whether the voter may be missing from the quorum: it has lost its disk and is no voter again yet, or the
// formatted voters may bootstrap the cluster while it is still in its pre-vote rounds.
func (m *machine) away() bool {
	mayMiss := m.lost || m.refused || (!m.formatted && m.w.scenario.unformatted < 1)
	return mayMiss && !slices.Contains(m.directory.quorum.Voters, m.id)
}

// hasProposal reports whether the machine is a voter with records for a new cluster.
func (m *machine) hasProposal() bool { return m.voter && m.formatted }

// newDirectory gives the machine an empty log, as the checker sees it.
func (m *machine) newDirectory(id uuid.UUID) {
	m.directory = &directory{key: raft.ReplicaKey{NodeID: m.id, DirectoryID: id}, machine: m, quorum: raft.NoQuorumState()}
	m.w.check.directories[id] = m.directory
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// voterEntry returns the machine's entry in a voter set.
func (m *machine) voterEntry() raft.Voter {
	return raft.Voter{Key: m.directory.key, Endpoints: []raft.Endpoint{m.endpoint}, MaxKRaftVersion: 1}
}

func (m *machine) config() raft.Config {
	w := m.w
	c := raft.DefaultConfig()
	c.NodeID = m.id
	c.DirectoryID = m.directory.key.DirectoryID
	c.ClusterID = m.clusterID
	c.CanBeVoter = m.controller
	c.AutoJoin = m.autoJoin
	c.OpensElection = true
	c.DefaultListener = m.endpoint.Listener
	if m.controller {
		c.Listeners = []raft.Endpoint{m.endpoint}
	}
	if w.static {
		c.StaticVoters = w.initialVoters
	}
	c.BootstrapServers = w.bootstrapServers
	c.FetchMaxBytes = w.fetchMaxBytes
	c.SnapshotMaxBytes = w.snapshotMaxBytes
	c.RetentionBytes = w.retentionBytes
	c.MinRetentionMillis = raft.Millis(w.minRetention / millisecond)
	if w.quick {
		c.FetchTimeoutMillis = 800 // a Fetch waits 500 ms at the leader
		c.RequestTimeoutMillis = 800
		c.ElectionTimeoutMillis = 100
		c.ElectionBackoffMaxMillis = 100
	}
	c.Random = rand.New(rand.NewPCG(w.random.Uint64(), 0))
	return c
}

// start starts a process. If the disk fails, it tries again a little later.
func (m *machine) start() {
	w := m.w
	if m.process != nil || m.excluded {
		return
	}
	m.powerOff = false
	if m.refused && !w.faulting && w.now > w.healed+5*second && !w.bootstrapped() {
		m.reformat()
	}
	m.disk.FailAt(0, nil)
	if w.faulty(w.scenario.startFaults) {
		m.disk.FailAt(m.disk.Steps()+1+w.intN(10), syscall.EIO)
	}
	var log *raftlog.Log
	var recovered raft.Recovered
	var err error
	if m.clusterID == "" && !m.voter {
		// "Starting" in docs/design.md: the log may belong to another cluster.
		err = m.dropLog()
	}
	if d := m.directory; w.faulty(w.scenario.deleteState) && d.pendingBarrier == nil &&
		d.durableEpoch() >= d.quorum.Epoch {
		// Operators do that. It is safe if the log knows the epoch: a vote in that epoch can no longer help any candidate.
		if m.disk.Remove(filepath.Join(logDir, "quorum-state")) == nil {
			d.noQuorum = true
		}
	}
	if err == nil {
		log, recovered, err = raftlog.Open(m.disk, logDir, w.logConfig)
	}
	if err != nil {
		if !errors.Is(err, syscall.EIO) && !errors.Is(err, crashdisk.ErrCrashed) {
			w.fail("%v cannot open its log: %v", m.directory, err)
		}
		m.crash(w.intN(2) == 0)
		w.after(w.micros(second), m.start)
		return
	}
	batches, err := readLog(log, recovered)
	if err != nil {
		w.fail("%v cannot read its log: %v", m.directory, err)
	}
	w.check.recovered(m.directory, recovered, batches)
	if t := w.tamper.recovered; t != nil {
		t(m, &recovered)
	}
	m.launch(log, recovered)
}

// launch runs a node on a recovered log.
func (m *machine) launch(log *raftlog.Log, recovered raft.Recovered) {
	w := m.w
	m.clock = w.micros(1000*second) - w.now
	p := &process{
		machine: m, w: w, directory: m.directory, log: log, serving: map[raft.RequestID]*call{}, highWatermark: raft.Unknown,
	}
	m.process = p
	w.counts.restarts++
	w.logf("%s starts: %v", p, m.directory)
	core := m.config()
	above := m.metadataConfig(log)
	core.Unformatted = w.static && m.voter && m.clusterID == "" && len(recovered.Snapshots) == 0
	if t := w.tamper.config; t != nil {
		t(&core, &above)
	}
	p.consensus = replica.NewConsensus(core, log, recovered, p)
	p.metadata = metadataHost{p: p, contacts: map[session]raft.Millis{}}
	var err error
	p.metadata.Metadata, err = replica.NewMetadata(above, &p.metadata, recovered.Snapshots)
	if err != nil {
		p.stopped(err)
	}
	p.input(raft.Tick{})
	if m.controller {
		p.keepRegistered()
	} else if m.kafka {
		p.broker = startBroker(p)
	}
}

func (m *machine) metadataConfig(log *raftlog.Log) replica.Config {
	w := m.w
	level, err := record.Decode(m.levelRecord())
	must(err)
	return replica.Config{
		Controller: controller.Config{
			NodeID: int32(m.id), Supported: m.supported(), Random: w, RandomIndex: w.intN,
			SessionTimeoutMillis: sessionTimeoutMillis, UncleanElectionMillis: 5000,
			BalanceMillis: pick(w, []raft.Millis{0, 7000}), // it would hide partitions that were left without a leader
		},
		Snapshots: metadata.SnapshotPolicy{MaxBytes: cmp.Or(w.scenario.snapshotBytes, math.MaxInt64)},
		Bootstrap: []record.Record{level}, IsVoter: m.voter, MaxBatchRecords: w.maxBatchRecords,
		Log: log, Storage: m, Logger: slog.New(slog.DiscardHandler),
	}
}

func (m *machine) levelRecord() []byte {
	return snapshot.FeatureLevel(features.MetadataVersionName, int16(m.level))
}

// supported returns the levels that the node claims.
func (m *machine) supported() []features.Range {
	return slices.DeleteFunc(features.Claims(false), func(r features.Range) bool {
		return m.kafka && r.Name == features.ClusterIDName
	})
}

func (m *machine) ClusterID() string      { return m.clusterID }
func (m *machine) MarkLog()               {}
func (m *machine) PropertiesFile() string { return "meta.properties" }

func (m *machine) PersistClusterID(id string) error {
	m.clusterID = id
	m.propertiesV2 = true
	m.w.counts.idsLearned++
	return nil
}

func (m *machine) DowngradeProperties() error {
	m.propertiesV2 = false
	return nil
}

// UnconvertedDirs returns none, because a machine has only its metadata directory.
func (m *machine) UnconvertedDirs() (version2, unreadable []string) { return nil, nil }

// readLog reads the whole log.
func readLog(log *raftlog.Log, r raft.Recovered) ([]raft.Batch, error) {
	var batches []raft.Batch
	for at := r.LogStart; at < r.LogEnd; {
		data, err := log.Read(raft.LogRange{From: at, End: r.LogEnd, MaxBytes: 1 << 20})
		if err != nil {
			return nil, err
		}
		part, err := raft.DecodeBatches(data)
		if err != nil {
			return nil, err
		}
		if len(part) == 0 || part[0].BaseOffset > at {
			return nil, fmt.Errorf("nothing at offset %d of a log from %d to %d", at, r.LogStart, r.LogEnd)
		}
		batches = append(batches, part...)
		at = part[len(part)-1].LastOffset + 1
	}
	return batches, nil
}

// dropLog removes everything but the zero checkpoint.
func (m *machine) dropLog() error {
	m.newDirectory(m.directory.key.DirectoryID)
	entries, err := m.disk.ReadDir(logDir)
	for _, e := range entries {
		if e.Name() != (snapshot.ID{}).String() {
			err = errors.Join(err, m.disk.Remove(filepath.Join(logDir, e.Name())))
		}
	}
	return errors.Join(err, m.disk.SyncDir(logDir))
}

// crash ends the process, and loses what is not synced if power is set. In both cases failed disk operations are
// undone.
func (m *machine) crash(power bool) {
	if power {
		m.disk = m.disk.Restart(m.w.random.Uint64())
	} else {
		m.disk = m.disk.Kill()
	}
	p := m.process
	m.process = nil
	if p == nil {
		return
	}
	m.w.logf("%s ends, power lost: %t", p, power)
	p.dead = true
	m.powerOff = power && m.w.intN(2) == 0
	if !m.powerOff {
		m.w.network.failCalls(p)
	}
}

func (m *machine) wallMillis() int64 {
	return 1_700_000_000_000 + int64((m.w.now+m.wallAhead)/millisecond)
}

func (m *machine) String() string { return fmt.Sprintf("node %d", m.id) }
