package replica

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/controller"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
)

// Metadata is the metadata side of a node. It orders the steps of its parts: load what is committed, learn the cluster
// id, publish a view, release responses, write a snapshot, become the active controller.
type Metadata struct {
	cfg  Config
	host MetadataHost

	quorum    quorumState
	loader    loader
	identity  identity
	snapshots snapshots
	downgrade downgrade
	bootstrap bootstrap
	events    eventLog
	failures  *failureLog
	active    *active // nil unless this node is the active controller
}

// NewMetadata returns the metadata side of a node, and publishes its first view. It loads the newest of the recovered
// snapshots before the node takes part in elections: as the leader it could do nothing until that is loaded.
func NewMetadata(cfg Config, host MetadataHost, recovered []raft.Snapshot) (*Metadata, error) {
	failures := &failureLog{log: cfg.Log, logger: cfg.Logger}
	m := &Metadata{
		cfg: cfg, host: host, failures: failures,
		quorum:    newQuorumState(raft.NodeID(cfg.Controller.NodeID), cfg.Logger),
		loader:    newLoader(cfg.Log, cfg.Snapshots, host.Now()),
		identity:  identity{storage: cfg.Storage, logger: cfg.Logger, clusterID: cfg.Storage.ClusterID()},
		snapshots: snapshots{log: cfg.Log, host: host, logger: cfg.Logger, failures: failures},
		downgrade: downgrade{log: cfg.Log, clock: host, failures: failures, progress: downgradeLog{logger: cfg.Logger}},
		bootstrap: bootstrap{records: cfg.Bootstrap},
		events:    eventLog{logger: cfg.Logger},
	}
	m.downgrade.hasProposal = proposesClusterID(cfg.Bootstrap)
	m.cfg.Bootstrap = nil // it may be large, and m.bootstrap releases it
	if n := len(recovered); n > 0 {
		if err := m.loader.loadSnapshot(recovered[n-1].ID, host.Now()); err != nil {
			return nil, err
		}
	}
	return m, m.imageChanged()
}

// Apply takes an effect that the consensus side has passed to Notify.
func (m *Metadata) Apply(e raft.Effect) error {
	switch e := e.(type) {
	case raft.Committed:
		m.loader.committed = e
		return m.load()
	case raft.LoadSnapshot:
		if err := m.loader.loadSnapshot(e.ID, m.host.Now()); err != nil {
			return err
		}
		return m.imageChanged()
	case raft.PurgePrefix:
		if err := m.downgrade.purged(e.LogStart); err != nil {
			return err
		}
		return m.load()
	case failedEffect:
		return m.failures.effect(e)
	case raft.LeaderChanged:
		if a := m.active; a != nil && (e.LeaderID != m.quorum.self || e.Epoch != a.writer.epoch) {
			m.cfg.Logger.Info("No longer the active controller", "epoch", a.writer.epoch)
			m.Deactivate()
		}
		m.quorum.setLeader(e, m.host.Now())
		m.publish()
		return m.activate()
	case raft.VotersChanged:
		m.quorum.setVoters(e)
		if m.active != nil {
			m.active.controller.SetQuorum(m.quorum.kraftVersion, m.quorum.voters)
		}
		m.publish()
	case raft.AwaitingVoters:
		m.quorum.awaits = e.Voters
		m.publish()
	}
	return nil
}

// load brings the image up to the high watermark, one part of the log at a time, so that heartbeats are handled in
// between.
func (m *Metadata) load() error {
	l := &m.loader
	if l.queued {
		return nil
	}
	if l.hasBacklog() {
		if advanced, err := m.advance(); err != nil || !advanced {
			return err
		}
	}
	if err := m.imageChanged(); err != nil {
		return err
	}
	if l.hasBacklog() {
		l.queued = true
		m.host.Post(func() error { l.queued = false; return m.load() })
		return nil
	}
	if err := m.compact(); err != nil {
		return err
	}
	return m.activate()
}

// compact writes a snapshot if the policy or a downgrade needs one, and purges the log for a downgrade.
func (m *Metadata) compact() error {
	if m.snapshots.writing || m.downgrade.unmarked {
		return nil
	}
	l := &m.loader
	id, due := l.SnapshotDue(m.host.Now())
	if m.cfg.Log.PurgeDue() && l.caughtUp() && !l.Image().MetadataVersion().SupportsClusterID() {
		if m.downgrade.needsSnapshot(max(l.snapshotEnd, m.snapshots.last.EndOffset)) {
			id, due = l.SnapshotID()
		} else {
			m.downgrade.purge(m.host)
		}
	}
	if m.snapshots.failed {
		id, _ = l.SnapshotID() // it need not be newer than the failed one
		due = id != raft.SnapshotID{} && !m.snapshots.retry.waiting()
	}
	if !due {
		return nil
	}
	return m.snapshots.start(l.Loader, id, m.load)
}

// advance loads the next part of what is committed, and reports whether it could. The active controller does not replay
// what it has written itself.
func (m *Metadata) advance() (bool, error) {
	if m.active == nil || len(m.active.writer.pending) == 0 {
		return m.loader.replay()
	}
	p, ok := m.active.writer.takeCommitted(m.loader.committed.HighWatermark)
	if !ok {
		return false, nil
	}
	return true, m.loader.Take(p.image, p.sizeBytes)
}

// imageChanged acts on the loader's current image.
func (m *Metadata) imageChanged() error {
	image := m.loader.Image()
	if err := m.identity.learn(image, &m.quorum, m.host); err != nil {
		return err
	}
	canConvert := m.loader.caughtUp() && m.identity.clusterID != "" // version 1 needs the id
	if err := m.downgrade.observe(image, canConvert); err != nil {
		return err
	}
	if err := m.reconcile(image); err != nil {
		return err
	}
	if image.MetadataVersion() != 0 {
		m.bootstrap.records = nil
	}
	m.publish() // first, so that a client that has a response can read its own write
	if m.active != nil {
		m.active.release(m.loader.NextOffset())
	}
	return nil
}

// reconcile adapts the node to the current state of its cluster, or stops it. Earlier states in the log do not count,
// because an upgrade may follow them.
func (m *Metadata) reconcile(image *metadata.Image) error {
	if !m.loader.caughtUp() {
		return nil
	}
	if err := image.CheckMigration(); err != nil {
		return err
	}
	switch version := image.MetadataVersion(); {
	case m.identity.clusterID == "" && m.cfg.IsVoter:
		return m.identity.checkLevel(version)
	case m.identity.clusterID != "" && !version.SupportsClusterID():
		// The node may have skipped the downgrade's record with a fetched snapshot.
		return m.downgrade.rewriteProperties(m.cfg.Storage, controller.AwaitsDowngrade(image, m.cfg.Controller.NodeID))
	}
	m.downgrade.staleProperties = false
	return nil
}

func (m *Metadata) publish() {
	q, image := &m.quorum, m.loader.Image()
	version2, _ := m.cfg.Storage.UnconvertedDirs()
	m.host.Publish(View{
		Leader: q.leader, LastLeader: q.lastLeader, Voters: q.voters, StaticVoters: q.staticVoters, AwaitedVoters: q.awaits,
		ClusterID: m.identity.clusterID, Image: image, Levels: q.finalizedLevels(image), CaughtUp: m.loader.caughtUp(),
		Downgrading: m.downgrade.unfinished(), KeepsVersion2: len(version2) > 0,
	})
}

// Handle lets the active controller decide on a request. It calls respond once, when the records that the decision
// depends on are committed. The response is NOT_CONTROLLER if this node is not the active controller, or ceases to be
// before that.
func (m *Metadata) Handle(sender Sender, q kmsg.Request, respond func(kmsg.Response)) error {
	if !m.isActive() {
		respond(notController(q))
		return nil
	}
	response, err := m.active.decide(sender, q)
	if err == nil {
		m.active.respond(m.loader.NextOffset(), q, response, respond)
	}
	return err
}

// Deadline returns when Tick has work, or Never.
func (m *Metadata) Deadline() raft.Millis {
	return min(m.snapshots.retry.deadline(), m.downgrade.retry.deadline(), m.controllerDeadline())
}

func (m *Metadata) controllerDeadline() raft.Millis {
	if !m.isActive() {
		return Never
	}
	return m.active.deadline()
}

// Tick runs one periodic task if one is due. Fencing a broker with many partitions takes long, and the heartbeats that
// arrive meanwhile go before the next task.
func (m *Metadata) Tick() error {
	if now := m.host.Now(); m.snapshots.retry.expire(now) || m.downgrade.retry.expire(now) {
		return m.load()
	}
	due := func() bool { return m.controllerDeadline() <= m.host.Now() }
	if !due() {
		return nil
	}
	// The queue was last drained before a decision that may have taken long. A broker whose heartbeat is in it is alive.
	if err := m.host.Drain(); err != nil || !due() {
		return err
	}
	return m.active.tick()
}

// Stats is what the status page and the metrics show beside a View.
type Stats struct {
	Active          bool
	Leaders         int         // how many this node has seen
	LeaderSince     raft.Millis // when it saw the latest one
	SnapshotLoads   int
	LastSnapshot    WrittenSnapshot
	ClusterIDSource string // where the id was learned from; "": it was known at the start
	Counts          controller.Counts
	Failures        Failures
}

// Stats returns the current figures.
func (m *Metadata) Stats() Stats {
	return Stats{
		Active: m.isActive(), Leaders: m.quorum.leaders, LeaderSince: m.quorum.leaderSince,
		SnapshotLoads: m.loader.snapshotLoads, LastSnapshot: m.snapshots.last, ClusterIDSource: m.identity.source,
		Counts: m.events.counts, Failures: m.failures.counts,
	}
}
