package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"kstorage/features"
	"kstorage/internal/controller"
	"kstorage/internal/metadata"
	"kstorage/internal/problem"
	"kstorage/internal/raft"
	"kstorage/internal/raftlog"
	"kstorage/internal/record"
	"kstorage/internal/snapshot"
	"kstorage/internal/status"
)

// metadataLoop is the layer above the consensus core: one goroutine that
//
//   - loads what is committed, from snapshots and the log, into the image, and shows what others need of it as a view;
//   - learns the cluster id from it (KIP-1262);
//   - is the active controller while this node leads: active.go;
//   - writes snapshots (KIP-630).
//
// It may wait for the raft loop, which never waits for it.
type metadataLoop struct {
	nodeID raft.NodeID
	caller
	isVoter    bool // it was one at its start
	controller controller.Config
	bootstrap  []record.Record
	raftLoop   *raftLoop
	raftLog    *raftlog.Log
	clock      clock
	views      *views
	log        *slog.Logger

	propertiesFile   string                // meta.properties of the metadata directory
	persistClusterID func(id string) error // writes it into the files of all directories

	box *mailbox

	// Of the loop alone.
	loader        *metadata.Loader
	clusterID     string // "" as long as the node has none
	leader        raft.LeaderChanged
	asked         raft.NodeID      // see view
	kraftVersion  int16            // the latest one, committed or not, as the core has it
	voters        []int32          // likewise
	awaits        []raft.NodeID    // see view
	shown         raft.Offset      // the features' offset that levels is of; Unknown: there is something new
	levels        []features.Level // finalized, kraft.version too
	next          raft.Offset      // of what is to be loaded
	highWatermark raft.Offset
	behind        bool // the leader has committed more than this node has, as far as it knows
	loading       bool // the next part of the log waits in the mailbox
	snapshotting  bool
	writers       sync.WaitGroup  // of snapshots, and who waits for the core
	written       status.Snapshot // the last one
	loads         int             // of snapshots
	elected       int             // leaders that this node has heard of
	leaderSince   raft.Millis     // when it heard of the latest one
	learnedFrom   string          // the cluster id; "": it was known at the start
	asksFor       raft.Epoch      // in which this leader has asked whether it may found the cluster
	founds        raft.Epoch      // in which it may
	active        *active
	waiting       []waiter // ascending by their ends
	refusals      *refusals
	nextLimitLine raft.Millis // when the log may tell of refused registrations again
}

// above takes an effect of the core.
func (m *metadataLoop) above(e raft.Effect) { m.box.put(func() error { return m.effect(e) }) }

// run ends with ctx, with the raft loop, which has a reason of its own (nil), or with a reason why the node cannot go
// on.
func (m *metadataLoop) run(ctx context.Context) error {
	if err := m.loop(ctx); !errors.Is(err, errStopped) {
		return m.explain(err)
	}
	return nil
}

func (m *metadataLoop) explain(err error) error {
	log := filepath.Dir(m.raftLog.SnapshotPath(raft.SnapshotID{}))
	return unknown(err, log, m.loader.Image().MetadataVersion())
}

// prepare loads the newest snapshot before the node takes part in elections: as the leader it could do nothing until it
// has loaded that.
func (m *metadataLoop) prepare(found []raft.Snapshot) error {
	if len(found) == 0 {
		return nil
	}
	return m.explain(m.loadSnapshot(found[len(found)-1].ID))
}

func (m *metadataLoop) loop(ctx context.Context) error {
	defer m.writers.Wait()
	defer m.refuseAll()
	defer m.box.close(errStopped)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		if at := m.alarm(); at != never {
			timer.Reset(m.clock.until(at))
		}
		select {
		case <-ctx.Done():
			return nil
		case <-m.box.ready:
		case <-timer.C:
		}
		if err := m.box.run(); err != nil {
			return err
		}
		if err := m.tick(); err != nil {
			return err
		}
	}
}

func (m *metadataLoop) effect(e raft.Effect) error {
	switch e := e.(type) {
	case raft.LeaderChanged:
		return m.leaderChanged(e)
	case raft.Committed:
		m.highWatermark, m.behind = e.HighWatermark, e.Behind
		m.refusals.reset()
		if m.next >= m.highWatermark { // the snapshot of before had all of it
			m.show()
		}
		return m.load()
	case raft.LoadSnapshot:
		return m.loadSnapshot(e.ID)
	case raft.VotersChanged:
		m.kraftVersion, m.voters = e.KRaftVersion, nil
		for _, v := range e.Voters {
			m.voters = append(m.voters, int32(v.Key.NodeID))
		}
		m.log.Info("Voters", "nodes", strings.Trim(fmt.Sprint(m.voters), "[]"))
		if m.active != nil {
			m.active.controller.SetQuorum(m.kraftVersion, m.voters)
		}
		m.shown = raft.Unknown
		m.show()
	case raft.Awaits:
		m.awaits = e.Voters
		m.show()
	case raft.Notice:
		if m.clusterID != "" && m.refusals.noticed(e, m.leader.LeaderID) {
			return m.wrongCluster()
		}
	}
	return nil
}

func (m *metadataLoop) leaderChanged(e raft.LeaderChanged) error {
	if m.active != nil && (e.LeaderID != m.nodeID || e.Epoch != m.active.epoch) {
		m.log.Info("No longer the active controller", "epoch", m.active.epoch)
		m.active = nil
		m.refuseAll()
	}
	known := m.leader
	m.leader = e
	if e.LeaderID != raft.None {
		m.asked = e.LeaderID
	}
	switch {
	case e.LeaderID == raft.None:
		if known.LeaderID != raft.None {
			m.log.Info("No leader", "epoch", e.Epoch)
		}
	case e.LeaderID != known.LeaderID || e.Epoch != known.Epoch:
		m.refusals.reset()
		m.elected++
		m.leaderSince = m.clock.now()
		m.log.Info("Leader", "node", e.LeaderID, "epoch", e.Epoch,
			"address", addressOf(e.Endpoint), "self", e.LeaderID == m.nodeID)
	}
	m.show()
	return m.claim()
}

// load brings the image up to the high watermark, a part of the log at a time: heartbeats go in between.
func (m *metadataLoop) load() error {
	if m.loading { // the next part has its turn already
		return nil
	}
	if m.next < m.highWatermark {
		if moved, err := m.advance(); err != nil || !moved {
			return err
		}
		m.next = m.loader.NextOffset()
		if err := m.publish(); err != nil {
			return err
		}
		if m.next < m.highWatermark {
			m.loading = true
			m.box.put(func() error { m.loading = false; return m.load() })
			return nil
		}
	}
	if err := m.maybeSnapshot(); err != nil {
		return err
	}
	if !m.behind {
		if err := m.checkLevel(); err != nil {
			return err
		}
	}
	return m.claim()
}

// advance loads the next part of what is committed. It reports whether it could.
func (m *metadataLoop) advance() (bool, error) {
	if m.active != nil && len(m.active.pending) > 0 {
		return m.takePending()
	}
	b, err := m.raftLog.Read(raft.LogRange{From: m.next, End: m.highWatermark, MaxBytes: loadBytes})
	if gone := (*raftlog.RangeError)(nil); errors.As(err, &gone) && gone.From < gone.LogStart {
		return false, nil // a fetched snapshot has taken its place: a LoadSnapshot is on its way
	}
	if err == nil {
		err = m.loader.Replay(b)
	}
	return true, err
}

// loadBytes is how much of the log is read at once.
const loadBytes = 1 << 20

// loadSnapshot loads a snapshot, unless the image has all of it. The records of the zero one are a proposal, which the
// loader passes over (KIP-1170).
func (m *metadataLoop) loadSnapshot(id raft.SnapshotID) error {
	if id.EndOffset > 0 && id.EndOffset <= m.next {
		return m.load()
	}
	f, err := m.raftLog.OpenSnapshot(id)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // a newer one was fetched meanwhile: its LoadSnapshot is on its way
	}
	if err != nil {
		return err
	}
	defer f.Close()
	if err := m.loader.LoadSnapshot(f, m.raftLog.SnapshotPath(id), id, m.clock.now()); err != nil {
		return err
	}
	m.next, m.behind = id.EndOffset, true // a Committed follows
	if id != (raft.SnapshotID{}) {
		m.loads++
	}
	if err := m.publish(); err != nil {
		return err
	}
	return m.load()
}

// publish acts on the image as it stands now.
func (m *metadataLoop) publish() error {
	image := m.loader.Image()
	if err := m.learn(image); err != nil {
		return err
	}
	if image.MetadataVersion() != 0 {
		m.bootstrap = nil // nobody will write it any more
	}
	m.show() // first, so that who has an answer sees what it says
	m.complete()
	return nil
}

// checkLevel finds that the cluster has an id which its metadata does not carry, while this voter has none. It looks at
// what the leader has committed, not at what was true on the way there: an upgrade may follow.
func (m *metadataLoop) checkLevel() error {
	version := m.loader.Image().MetadataVersion()
	if m.isVoter && m.clusterID == "" && version != 0 && !version.SupportsClusterID() {
		return m.withoutID(version)
	}
	return nil
}

// withoutID is the reason why a voter without a cluster id must stop.
func (m *metadataLoop) withoutID(version features.MetadataVersion) error {
	return &problem.Problem{
		What: fmt.Sprintf("the cluster was formatted with a cluster id, this node without, and it cannot learn the id: "+
			"the cluster's metadata.version %s does not include it", version),
		Where: m.propertiesFile,
		Fix: "run kstorage format again, with the --cluster-id of the other controllers: " +
			"it adds the id and keeps the metadata log",
	}
}

// formatAlike is what to do about a cluster whose controllers were formatted in different ways.
const formatAlike = "format the first controllers of a cluster either all with the same --cluster-id or all without"

// learn takes the cluster id from the image, or finds that this node does not belong here.
func (m *metadataLoop) learn(image *metadata.Image) error {
	id := image.ClusterID()
	if id == "" || id == m.clusterID {
		return nil
	}
	if m.clusterID != "" {
		return &problem.Problem{
			What: fmt.Sprintf("this node has cluster id %s, but the cluster metadata has cluster id %s (from %s, offset %d)",
				m.clusterID, id, m.source(), image.Offset),
			Where: m.propertiesFile,
			Fix:   formatAlike + "\nto move this node from another cluster, empty its log directories",
		}
	}
	if err := m.persistClusterID(id); err != nil {
		return err
	}
	m.clusterID = id
	m.learnedFrom = m.source()
	m.log.Info("Cluster id learned", "clusterId", m.clusterID, "from", m.learnedFrom)
	m.raftLoop.input(raft.ClusterIDLearned{ClusterID: m.clusterID})
	return nil
}

// source is where the metadata comes from.
func (m *metadataLoop) source() string {
	switch m.leader.LeaderID {
	case raft.None:
		return "this node's log"
	case m.nodeID:
		return "this node, the leader"
	}
	return addressOf(m.leader.Endpoint)
}

// show makes what changed known to the others.
func (m *metadataLoop) show() {
	image := m.loader.Image()
	v := view{
		leader:    m.leader,
		asked:     m.asked,
		awaits:    m.awaits,
		clusterID: m.clusterID,
		image:     image,
		caughtUp:  !m.behind && m.next >= m.highWatermark && image.MetadataVersion() != 0,
	}
	if changed := image.FeaturesOffset(); changed != m.shown {
		m.shown, m.levels = changed, image.FinalizedFeatures()
		if len(m.levels) > 0 && m.kraftVersion > 0 {
			m.levels = append(m.levels, features.Level{Name: features.KRaftVersionName, Level: m.kraftVersion})
		}
	}
	v.levels = m.levels
	m.views.set(v)
}

// maybeSnapshot writes a snapshot if one is due. That happens beside the loop: a published image never changes.
func (m *metadataLoop) maybeSnapshot() error {
	now := m.clock.now()
	id, due := m.loader.SnapshotDue(now)
	if !due || m.snapshotting {
		return nil
	}
	of, err := m.raftLoop.snapshotHeader(context.Background(), id)
	if errors.Is(err, errStopped) {
		return err
	}
	m.loader.SnapshotTaken(id, now)
	if err != nil { // a newer one was fetched, say
		m.log.Info("Snapshot skipped", "reason", err)
		return nil
	}
	image := m.loader.Image()
	header := snapshot.Header{
		LeaderEpoch: int32(id.Epoch), AppendTime: m.clock.wallMillis(), LastContainedLogTime: image.Timestamp,
		KRaftVersion: of.KRaftVersion, Voters: of.Voters,
	}
	m.snapshotting = true
	m.writers.Go(func() {
		s, err := m.writeSnapshot(id, header, image)
		m.box.put(func() error {
			if err != nil {
				return err
			}
			m.snapshotting = false
			m.written = status.Snapshot{SizeBytes: s.SizeBytes, Written: m.clock.wall()}
			m.log.Info("Snapshot written", "file", m.raftLog.SnapshotPath(id), "bytes", s.SizeBytes)
			m.raftLoop.input(raft.SnapshotCreated{Snapshot: s})
			return nil
		})
	})
	return nil
}

func (m *metadataLoop) writeSnapshot(
	id raft.SnapshotID, h snapshot.Header, image *metadata.Image,
) (raft.Snapshot, error) {
	file, err := m.raftLog.CreateSnapshot(id)
	if err != nil {
		return raft.Snapshot{}, err
	}
	w, err := snapshot.NewWriter(file, h)
	if err == nil {
		err = image.WriteSnapshot(w)
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		return raft.Snapshot{}, errors.Join(err, file.Abort())
	}
	return file.Commit()
}
