package autoformat

import (
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/disk"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/storage/logdir"
)

// guardOfQuorum returns the error of format --cluster-id-from-quorum --ignore-formatted, or else its warnings.
func (m *machine) guardOfQuorum() string {
	o := m.online()
	o.Format.IgnoreFormatted = true
	q := Quorum{Config: o.Config, Random: o.Format.Random, DryRun: o.DryRun, Timeout: o.Timeout, Waits: o.Waits}
	q.Dial = o.Dial
	q.Option = "--cluster-id-from-quorum"
	completed, err := q.Complete(m.t.Context(), o.Format)
	return textOf(Result{Outcome: "passes", Warnings: completed.Warnings}, err)
}

// In each case the cluster has a-0 and b-0 in sync on broker 1, unless the case changes that.
func TestClusterIDFromQuorumGuardsReplicas(t *testing.T) {
	loseAll := func(b *usedBroker) { b.remove("d1", "d2", "m") }
	for _, c := range []struct {
		name   string
		change func(*usedBroker, *fakeLeader)
		want   string
	}{
		{"all disks are new", func(b *usedBroker, _ *fakeLeader) { loseAll(b) }, waitsFor + "other leaders.*: a-0, b-0\n"},
		{"a data disk is new", func(b *usedBroker, _ *fakeLeader) { b.remove("d2") }, waitsFor + "other leaders.*: b-0\n"},
		{"so is the metadata disk", func(b *usedBroker, _ *fakeLeader) { b.remove("d2", "m") },
			waitsFor + "other leaders.*: b-0\n"},
		{"only the metadata disk is new", func(b *usedBroker, _ *fakeLeader) { b.remove("m") }, "passes$"},
		{"a new broker", func(b *usedBroker, _ *fakeLeader) {
			loseAll(b)
			b.set("node.id=7")
		}, "passes$"},
		{"an added disk needs no controller", func(b *usedBroker, _ *fakeLeader) {
			b.set("log.dirs=$/d1,$/d2,$/d3")
			clear(b.peers)
		}, "passes$"},
		{"a replaced one does", func(b *usedBroker, _ *fakeLeader) {
			b.remove("d2")
			clear(b.peers)
		}, waitsFor + "a leader"},
		{"a disk is added beside the running broker", func(b *usedBroker, _ *fakeLeader) {
			b.set("log.dirs=$/d1,$/d2,$/d3")
			b.fail("Lock", "d1/"+logdir.LockFile, disk.ErrLocked)
		}, "passes$"},
		{"a disk is replaced beside it", func(b *usedBroker, _ *fakeLeader) {
			b.remove("d2")
			b.fail("Lock", "d1/"+logdir.LockFile, disk.ErrLocked)
		}, "error.*has lost replicas, so --cluster-id-from-quorum .* only while the broker is stopped"},
		{"no leader", func(b *usedBroker, l *fakeLeader) {
			loseAll(b)
			l.LeaderID = raft.None
		}, waitsFor + "a leader.*n2:9093 runs without a leader"},
		{"the leader is of another cluster", func(b *usedBroker, l *fakeLeader) {
			b.remove("d2")
			l.image = imageAt(b.t, "4.4")
			l.clusterID = otherCluster
		}, waitsFor + "a leader.*is in the cluster " + otherCluster},
		{"the metadata is not served", func(b *usedBroker, l *fakeLeader) {
			loseAll(b)
			l.refuse(kmsg.FetchSnapshot, 0, kerr.UnknownServerError)
		}, waitsFor + "a response of the leader"},
		{"the user of an empty broker may not read it", func(b *usedBroker, l *fakeLeader) {
			loseAll(b)
			l.refuse(kmsg.Fetch, 0, kerr.ClusterAuthorizationFailed)
		}, "passes\ncannot see whether broker 1 has lost replicas"},
		{"nor that of a broker whose files show a loss", func(b *usedBroker, l *fakeLeader) {
			b.remove("d2")
			l.refuse(kmsg.Fetch, 0, kerr.ClusterAuthorizationFailed)
		}, waitsFor + "a response of the controllers.*CLUSTER_ACTION"},
	} {
		runOnFakeTime(t, c.name, func(t *testing.T) {
			b := newUsedBroker(t, "broker")
			l := b.startLeader()
			l.image = b.image
			c.change(b, l)
			matches(t, b.guardOfQuorum(), c.want)
		})
	}
}

// After a clean shutdown, the controller would elect an eligible replica although the broker has lost it.
func TestClusterIDFromQuorumEndsTheClaimOfACleanShutdown(t *testing.T) {
	for name, dryRun := range map[string]bool{"run": false, "dry run": true} {
		runOnFakeTime(t, name, func(t *testing.T) {
			b := newUsedBroker(t, "broker")
			topic, _ := b.image.TopicByName("b")
			both := metadata.BrokersOf(1, 2)
			must(t, b.image.SetPartition(topic.ID, metadata.Partition{
				Leader: metadata.NoLeader, Epoch: 1, Replicas: both, ELR: both,
				Directories: metadata.DirectoriesOf(b.ids[1], uuid.UUID{9}),
			}))
			b.startLeader().image = b.image
			b.remove("d2")
			b.write("d1/"+logdir.CleanShutdownName, "")
			b.dryRun = dryRun
			matches(t, b.guardOfQuorum(), "passes\n.*offline partitions: b-0")
			if kept := b.has("d1/" + logdir.CleanShutdownName); kept != dryRun {
				t.Errorf("the file is kept: %v", kept)
			}
		})
	}
}

// The broker's file has min.insync.replicas=2. Both ways to join have the same guard.
func TestBrokerWaitsForItsMinInSyncOnlyInANewCluster(t *testing.T) {
	const warns = "(joined|passes)\nmin.insync.replicas=2 .* has no effect"
	for _, c := range []struct {
		name, ofCluster string
		change          func(*fakeLeader)
		want            string
	}{
		{"no topic", "1", func(*fakeLeader) {}, waitsFor + "the cluster to get .* --bootstrap-controller n2:9093 --alter "},
		{"the same value", "2", func(*fakeLeader) {}, "(joined|passes)$"},
		{"a higher value", "3", func(*fakeLeader) {}, "(joined|passes)$"},
		{"a topic", "1", func(l *fakeLeader) {
			must(t, l.image.Replay(&record.Topic{Name: "a", TopicID: uuid.UUID{1}}, 2))
		}, warns},
		{"a record of a newer Kafka may be a topic", "1", func(l *fakeLeader) { l.last = newerChange }, warns},
	} {
		runOnFakeTime(t, c.name, func(t *testing.T) {
			m := newMachine(t, "broker", minInSyncKey+"=2")
			l := m.startLeader()
			must(t, l.image.Replay(&record.Config{ResourceType: config.OfServer, Name: minInSyncKey, Value: &c.ofCluster}, 1))
			c.change(l)
			matches(t, m.guardOfQuorum(), c.want)
			m.expect(m.online(), c.want)
		})
	}
}
