package autoformat

import (
	"cmp"
	"strings"
	"testing"

	"kstorage/features"
	"kstorage/internal/base/kafkaid"
	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/storage/storedlog"
)

func TestAdviceForRollback(t *testing.T) {
	const ownID = 4
	for _, c := range []struct {
		name, level string
		registered  int32
		advises     bool
	}{
		{"the level allows a rollback", "3.9-IV0", ownID, true},
		{"the level rules it out", "4.4-IV2", ownID, false},
		{"that level is of a cluster without the broker", "4.4-IV2", ownID + 1, true},
	} {
		level, err := features.ParseVersion(c.level, false)
		if err != nil {
			t.Fatal(err)
		}
		image := metadata.NewImage()
		broker := metadata.Broker{ID: c.registered}
		finalized := &record.FeatureLevel{Name: features.MetadataVersionName, FeatureLevel: int16(level)}
		for _, r := range []record.Record{finalized, broker.Record(level)} {
			if err := image.Replay(r, image.Offset+1); err != nil {
				t.Fatal(err)
			}
		}
		n := joiningNode{node: &node{migration: storedlog.Migration{Stage: storedlog.LogMissing}}}
		n.Config = &config.Config{NodeID: ownID}
		refusal := n.judgeRollback(newClusterView(report{}, leaderRead{log: metadata.Outline{Image: image}}, ownID))
		fix := n.withRollback(cmp.Or(refusal, &problem.Problem{Fix: "mount the disk"})).Fix
		if strings.Contains(fix, storedlog.FixRollback) != c.advises {
			t.Errorf("%s: %s", c.name, fix)
		}
	}
}

// runUnderZooKeeper leaves the files of such a broker in d1, with one more line in meta.properties.
func (m *machine) runUnderZooKeeper(line string) {
	m.write("d1/meta.properties", "version=0\nbroker.id=1\ncluster.id="+testCluster+"\n"+line)
	m.createPartition("d1/a-0")
}

// Under KRaft, a broker gives up the partitions that the controllers do not know.
func TestZooKeeperBrokerNeedsAClusterThatKnowsIt(t *testing.T) {
	migrated := "directory.id=" + kafkaid.String(diskOf(1))
	for name, c := range map[string]struct {
		line       string
		registered int32
		want       string
	}{
		"never migrated": {"", 1, "error\nthis broker was never migrated"},
		"rolled back":    {migrated, 4, waitsFor + "a cluster that knows broker 1"},
		"a lost log":     {migrated, 1, "nothing"},
	} {
		runOnFakeTime(t, name, func(t *testing.T) {
			m := newMachine(t, "broker")
			m.runUnderZooKeeper(c.line)
			l := m.startLeader()
			l.image = imageAt(t, "3.9")
			must(t, l.image.Replay(&record.RegisterBroker{BrokerID: c.registered, Fenced: true}, 1))
			m.expect(m.online(), c.want)
		})
	}
}
