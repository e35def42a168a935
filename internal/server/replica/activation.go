package replica

import (
	"errors"

	"kstorage/features"
	"kstorage/internal/kraft/controller"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// bootstrap is what a leader needs to write the first records of a cluster.
type bootstrap struct {
	records   []record.Record // nil once the log has a metadata.version
	requested raft.Epoch      // the last epoch in which this leader asked the core for permission
	granted   raft.Epoch      // the last epoch in which the core gave permission
	marked    bool            // Storage.MarkLog was called
}

func (m *Metadata) isActive() bool { return m.active != nil && !m.active.writer.deposed }

// activate makes this node the active controller if it leads and has loaded the first record of its epoch.
//
// A node that has loaded all metadata of a cluster without a metadata.version stops here, whether it leads or follows.
// As the leader it would bootstrap that cluster again, at a level that locks out its Kafka nodes.
func (m *Metadata) activate() error {
	l, next, image := m.quorum.leader, m.loader.NextOffset(), m.loader.Image()
	leads := l.LeaderID == m.quorum.self && l.StartOffset != raft.Unknown && next > l.StartOffset
	loadedAll := !m.loader.committed.Behind && !m.loader.hasBacklog()
	if leads || loadedAll {
		if err := image.CheckVersion(); err != nil {
			return err
		}
	}
	m.markLog()
	if !leads || m.active != nil {
		return nil
	}
	if image.MetadataVersion() == 0 && m.bootstrap.granted != l.Epoch {
		return m.requestBootstrap(l.Epoch)
	}
	_, inTransaction := m.loader.InTransaction()
	config := m.cfg.Controller
	config.ClusterID = m.identity.clusterID
	m.active = &active{
		controller: controller.New(config, image, m.host.Now(), inTransaction),
		writer:     writer{host: m.host, maxBatchRecords: m.cfg.MaxBatchRecords, epoch: l.Epoch, end: next},
		host:       m.host, events: &m.events,
	}
	m.active.controller.SetQuorum(m.quorum.kraftVersion, m.quorum.voters)
	batches, err := m.active.controller.Activate(m.bootstrap.records)
	if level, ok := errors.AsType[*features.UnknownLevelError](err); ok {
		return CannotBootstrap(level, "the bootstrap metadata beside "+m.cfg.Storage.PropertiesFile())
	} else if err != nil {
		return err
	}
	for _, records := range batches {
		if err := m.active.writeRecords(records); err != nil {
			return err
		}
	}
	m.cfg.Logger.Info("Active controller", "epoch", l.Epoch, "bootstrap", len(batches) > 0 && !inTransaction)
	if level := m.active.controller.Image().MetadataVersion(); image.MetadataVersion() == 0 && level.SupportsClusterID() {
		m.cfg.Logger.Warn("Apache Kafka cannot join this new cluster at its metadata.version. Before you add Kafka brokers, "+
			"downgrade it to "+level.Release()+": see docs/without-cluster-id.md", "metadata.version", level)
	}
	return nil
}

// markLog lets the storage note that the cluster is bootstrapped, so that a later start does not take a lost log for a
// new one. A follower loads records before it has synced them, and a crash could still leave its log empty. It then
// tries again at the next commit.
func (m *Metadata) markLog() {
	if !m.needsMarker() {
		return
	}
	var synced raft.Offset
	if err := m.host.Inspect(func(c *raft.Core) { synced = c.Status().SyncedEnd }); err == nil {
		m.MarkSyncedLog(synced)
	}
}

// MarkSyncedLog is markLog for a log that is durable up to synced. The host calls it after a clean stop, because the
// core may have ended before markLog could ask it.
func (m *Metadata) MarkSyncedLog(synced raft.Offset) {
	if m.needsMarker() && synced > 0 {
		m.bootstrap.marked = true
		m.cfg.Storage.MarkLog()
	}
}

func (m *Metadata) needsMarker() bool {
	return !m.bootstrap.marked && m.loader.Image().MetadataVersion() != 0 && m.identity.clusterID != ""
}

// requestBootstrap asks the core whether this leader may bootstrap the cluster, which may take seconds.
func (m *Metadata) requestBootstrap(epoch raft.Epoch) error {
	if m.cfg.NoBootstrap != nil {
		return m.cfg.NoBootstrap
	}
	if m.bootstrap.requested == epoch {
		return nil
	}
	m.bootstrap.requested = epoch
	level := controller.FirstVersion(m.bootstrap.records)
	if err := m.identity.checkLevel(level); err != nil {
		return err
	}
	q := &raft.BootstrapRequest{Epoch: epoch, Level: int16(level), CarriesID: level.SupportsClusterID()}
	m.host.CallAsync(q, func(r raft.Response) error {
		if r.(*raft.BootstrapResponse).Code != raft.NoError {
			return nil
		}
		m.bootstrap.granted = max(m.bootstrap.granted, epoch)
		return m.activate()
	})
	return nil
}

// Deactivate ends the active controller, if there is one. The requests that wait for a commit get NOT_CONTROLLER, since
// their records may be lost. The host calls it when the node stops.
func (m *Metadata) Deactivate() {
	if m.active == nil {
		return
	}
	for _, d := range m.active.deferred {
		d.send(notController(d.request))
	}
	m.events.abandon()
	m.active = nil
}
