package format

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
)

// oldSnapshot is where the tests have a snapshot that Kafka 4.4.0 wrote.
const oldSnapshot = "/old/__cluster_metadata-0/00000000000000000211-0000000002.checkpoint"

func kafkasSnapshot() string {
	content, err := os.ReadFile("../internal/kraft/metadata/testdata/kafka-4.4/00000000000000000211-0000000002.checkpoint")
	if err != nil {
		panic(err)
	}
	return string(content)
}

// snapshotWith returns a snapshot that a node wrote in an epoch, with the encoded records. It may be wrong.
func snapshotWith(epoch int32, values ...[]byte) string {
	var b bytes.Buffer
	w, err := snapshot.NewWriter(&b, snapshot.Header{LeaderEpoch: epoch})
	if err != nil {
		panic(err)
	}
	var entries []record.Entry
	for _, v := range values {
		entries = append(entries, record.Entry{Value: v})
	}
	header := b.Len()
	if err := w.Close(); err != nil {
		panic(err)
	}
	footer := bytes.Clone(b.Bytes()[header:])
	binary.BigEndian.PutUint64(footer, uint64(1+len(values))) // its offset, which the checksum does not cover
	b.Truncate(header)
	if len(entries) > 0 {
		b.Write(record.AppendBatch(nil, record.BatchHeader{BaseOffset: 1, LeaderEpoch: epoch}, entries...))
	}
	b.Write(footer)
	return b.String()
}

// restoring returns a change of options that restores oldSnapshot, and makes further changes.
func restoring(changes ...func(*Options)) func(*Options) {
	return func(o *Options) {
		o.Restore = oldSnapshot
		for _, change := range changes {
			change(o)
		}
	}
}

// level returns a record that gives metadata.version a level.
func level(v features.MetadataVersion) []byte {
	return snapshot.FeatureLevel(features.MetadataVersionName, int16(v))
}

// users returns records of n users.
func users(n int) (values [][]byte) {
	key := make([]byte, 32)
	for i := range n {
		values = append(values, checkpoint.ScramCredential(fmt.Sprint(i), 1, key, key, key, 4096))
	}
	return values
}

// restoreRefusals are more cases of refusals.
func restoreRefusals() []refusalCase {
	old := func(content string) map[string]string { return map[string]string{oldSnapshot: content} }
	kafkas := old(kafkasSnapshot())
	with := func(name, content string) map[string]string {
		return map[string]string{oldSnapshot: kafkas[oldSnapshot], name: content}
	}
	corrupt := []byte(kafkas[oldSnapshot])
	corrupt[len(corrupt)/2] ^= 1
	newer := level(features.BaseOfKIP1262)
	newer[2] = 1 // the version
	withID := old(snapshotWith(1, level(features.KIP1262), snapshot.ClusterID(storedID)))
	migrating := []byte{record.FrameVersion, byte(record.ZkMigrationStateMessage.Key), 0, 1, 0}
	return []refusalCase{
		{name: "restore an unfinished migration", rule: BadSnapshot,
			files: old(snapshotWith(1, level(features.BaseOfKIP1262), migrating)), change: restoring()},
		{name: "restore at Kafka's level with the old id", rule: RestoreClusterID, files: withID,
			change: restoring(func(o *Options) { o.Release, o.ClusterID = features.BaseOfKIP1262, ptr(storedID) })},
		{name: "restore at Kafka's level without an id", rule: RestoreClusterID, files: withID,
			change: restoring(func(o *Options) { o.Release, o.ClusterID = features.BaseOfKIP1262, nil })},
		{name: "restore below Kafka's level", rule: RestoreChanged, files: withID,
			change: restoring(func(o *Options) { o.Release = features.BaseOfKIP1262 - 1 })},
		{name: "restore to a broker", rule: RestoreJoins, files: kafkas,
			change: restoring(func(o *Options) { o.Controller, o.Standalone = false, false })},
		{name: "restore to a broker with static voters", rule: RestoreJoins, files: kafkas,
			change: restoring(asBroker, staticVoters)},
		{name: "restore to a broker with initial controllers", rule: RestoreJoins, files: kafkas,
			change: restoring(asBroker, withVoters("2@c2:9093:"+idA))},
		{name: "restore to the only static voter of an old server", rule: RestoreOldServer, files: kafkas,
			change: restoring(forServer("4.0"), func(o *Options) { o.StaticVoters = true })},
		{name: "restore to a controller that joins", rule: RestoreJoins, files: kafkas,
			change: restoring(func(o *Options) { o.Standalone, o.NoInitialControllers = false, true })},
		{name: "restore with static voters", rule: RestoreJoins, files: kafkas,
			hint:   "first replace controller.quorum.voters by controller.quorum.bootstrap.servers",
			change: restoring(func(o *Options) { o.Standalone, o.StaticVoters = false, true })},
		{name: "restore with another release", rule: RestoreChanged, files: kafkas,
			change: restoring(func(o *Options) { o.Release = features.BaseOfKIP1262 })},
		{name: "restore with another level", rule: RestoreChanged, files: kafkas,
			change: restoring(func(o *Options) { o.Features = []features.Level{{Name: "group.version", Level: 1}} })},
		{name: "restore with a user", rule: RestoreChanged, files: kafkas,
			change: restoring(func(o *Options) { o.Scram = []ScramArgument{NewScramArgument("x")} })},
		{name: "restore to a server that does not read it", rule: RestoreOldServer, files: kafkas,
			change: restoring(func(o *Options) { o.Server = release("4.3.0") })},
		{name: "restore to a formatted node", rule: RestoreFormatted, files: with("/d1/meta.properties", v1),
			change: restoring()},
		{name: "restore to a partly formatted node", rule: RestoreFormatted, files: with("/d2/meta.properties", v1),
			change: restoring(func(o *Options) { o.IgnoreFormatted = true })},
		{name: "restore without a cluster id", rule: RestoreClusterID, files: kafkas,
			change: restoring(func(o *Options) { o.ClusterID = nil })},
		{name: "restore with the id in the snapshot", rule: RestoreClusterID,
			files:  old(snapshotWith(1, level(features.KIP1262), snapshot.ClusterID(storedID))),
			change: restoring()},
		{name: "restore with an old id that is not ASCII", rule: RestoreClusterID,
			files:  old(snapshotWith(1, level(features.KIP1262), snapshot.ClusterID("zÃ¼rich"))),
			change: restoring(func(o *Options) { o.ClusterID = ptr("zürich") })},
		{name: "restore with the id of the node that wrote the snapshot", rule: RestoreClusterID,
			files: with("/old/meta.properties", v1), change: restoring()},
		{name: "restore with a lower min.insync.replicas", rule: RestoreMinInSync, files: kafkas,
			hint:   "set min.insync.replicas=1 in the configuration of the first controllers",
			change: restoring(func(o *Options) { o.MinInSyncReplicas = 2 })},
		{name: "restore what is not there", rule: BadSnapshot, change: restoring()},
		{name: "restore a corrupt snapshot", rule: BadSnapshot, files: old(string(corrupt)), change: restoring()},
		{name: "restore a snapshot that was cut", rule: BadSnapshot, files: old(string(corrupt[:100])),
			change: restoring()},
		{name: "restore a zero checkpoint", rule: BadSnapshot, files: old(snapshotWith(0, level(features.BaseOfKIP1262))),
			change: restoring()},
		{name: "restore a snapshot without a level", rule: BadSnapshot, files: old(snapshotWith(1)),
			change: restoring()},
		{name: "restore an unknown record", rule: BadSnapshot, hint: metadata.FixNewer,
			files: old(snapshotWith(1, level(features.BaseOfKIP1262), []byte{1, 99, 0, 0})), change: restoring()},
		{name: "restore an unknown version", rule: BadSnapshot, files: old(snapshotWith(1, newer)),
			hint: metadata.FixNewer, change: restoring()},
		{name: "restore an unknown level", rule: BadSnapshot, files: old(snapshotWith(1, level(99))),
			hint: metadata.FixNewer, change: restoring()},
		{name: "restore too much for a level without transactions", rule: BadSnapshot,
			files: old(snapshotWith(1, append(users(10_000), level(12))...)), change: restoring()},
	}
}

func TestRestore(t *testing.T) {
	d := diskWith(t, map[string]string{oldSnapshot: kafkasSnapshot()})
	o := standaloneOptions("/d1", "/d2")
	o.ClusterID, o.Restore = ptr(otherID), oldSnapshot
	p, err := newPlan(o, d)
	if err != nil {
		t.Fatal(err)
	}
	want := Restored{Topics: 3, Partitions: 17, Configs: 11, ACLs: 3, Users: 3, Quotas: 5, Tokens: 3}
	if p.Restored == nil || *p.Restored != want || p.DefaultVersion || p.MetadataVersion != features.BaseOfKIP1262 {
		t.Errorf("got %+v at %v, want %+v", p.Restored, p.MetadataVersion, want)
	}
	// As in the snapshot, and not as the release has them.
	levels := []features.Level{{Name: "metadata.version", Level: 33}, {Name: "eligible.leader.replicas.version", Level: 1},
		{Name: "group.version", Level: 1}, {Name: "share.version", Level: 1}, {Name: "transaction.version", Level: 2}}
	if !reflect.DeepEqual(p.Features, levels) {
		t.Errorf("levels %v", p.Features)
	}
	if err := p.Apply(); err != nil {
		t.Fatal(err)
	}
	f, err := d.Open("/d1/" + checkpoint.MetadataDir + "/" + checkpoint.ZeroName)
	if err != nil {
		t.Fatal(err)
	}
	b, err := checkpoint.Read(f, "zero")
	const records = 5 + 3 + 17 + 11 + 3 + 3 + 5 + 3 + 1
	if err != nil || len(b.Voters) != 1 || b.KRaftVersion != 1 || b.Records != records ||
		!reflect.DeepEqual(b.Features, levels) {
		t.Errorf("the zero checkpoint has %+v, %v; want %d records", b, err, records)
	}
}

// A backup of Kafka 4.4 stays valid for its server when a later release adds a feature.
func TestRestoreForEachRelease(t *testing.T) {
	for _, server := range features.Releases() {
		if !server.ReadsZeroCheckpoint() {
			continue
		}
		o := standaloneOptions("/d1")
		o.ClusterID, o.Restore, o.Server = ptr(otherID), oldSnapshot, server
		if _, err := newPlan(o, diskWith(t, map[string]string{oldSnapshot: kafkasSnapshot()})); err != nil {
			t.Errorf("Kafka %v: %v", server, err)
		}
	}
}

func TestRestoreWarnsOfAnUnknownMinimum(t *testing.T) {
	for value, warns := range map[int]bool{0: true, 1: false} {
		o := standaloneOptions("/d1")
		o.ClusterID, o.Restore, o.MinInSyncReplicas = ptr(otherID), oldSnapshot, value
		p, err := newPlan(o, diskWith(t, map[string]string{oldSnapshot: kafkasSnapshot()}))
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(fmt.Sprint(p.Warnings), "cannot see this node's min.insync.replicas") != warns {
			t.Errorf("%d: %q", value, p.Warnings)
		}
	}
}

// TestRestorePassesOldEpochs: running clients know the epochs and producer ids of the old cluster, which went on after
// the backup, and those of an earlier restore.
func TestRestorePassesOldEpochs(t *testing.T) {
	load := func(r io.Reader) *metadata.Image {
		l := metadata.NewLoader(metadata.SnapshotPolicy{}, 0)
		if err := l.LoadSnapshot(r, "snapshot", raft.SnapshotID{EndOffset: 1}, 0); err != nil {
			t.Fatal(err)
		}
		return l.Image()
	}
	old := load(strings.NewReader(kafkasSnapshot()))
	taken := time.UnixMilli(old.Timestamp)
	for _, now := range []time.Time{taken.Add(-time.Hour), taken.Add(time.Hour), taken.AddDate(100, 0, 0)} {
		d := diskWith(t, map[string]string{oldSnapshot: kafkasSnapshot()})
		o := standaloneOptions("/d1")
		o.ClusterID, o.Restore, o.Now = ptr(otherID), oldSnapshot, func() time.Time { return now }
		p, err := newPlan(o, d)
		if err == nil {
			err = p.Apply()
		}
		if err != nil {
			t.Fatal(err)
		}
		f, err := d.Open("/d1/" + checkpoint.MetadataDir + "/" + checkpoint.ZeroName)
		if err != nil {
			t.Fatal(err)
		}
		restored := load(f)
		for topic, was := range old.AllPartitions() {
			if is, _ := restored.Partition(topic, was.ID); is.LeaderEpoch < was.LeaderEpoch+1000 {
				t.Fatalf("%v: leader epoch %d after %d", now, is.LeaderEpoch, was.LeaderEpoch)
			}
		}
		if restored.NextProducerID() < old.NextProducerID()+1_000_000 {
			t.Errorf("%v: producer id %d after %d", now, restored.NextProducerID(), old.NextProducerID())
		}
		old = restored
	}
}

// At the level that carries the id, the new cluster can choose its own.
func TestRestoreWithoutClusterID(t *testing.T) {
	old := snapshotWith(1, level(features.KIP1262), snapshot.ClusterID(storedID))
	d := diskWith(t, map[string]string{oldSnapshot: old})
	o := standaloneOptions("/d1")
	o.Restore = oldSnapshot
	p, err := newPlan(o, d)
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Apply(); err != nil {
		t.Fatal(err)
	}
	f, err := d.Open("/d1/" + checkpoint.MetadataDir + "/" + checkpoint.ZeroName)
	if err != nil {
		t.Fatal(err)
	}
	content, err := io.ReadAll(f)
	if err != nil || strings.Contains(string(content), storedID) ||
		p.ClusterIDProposal == "" || !strings.Contains(string(content), p.ClusterIDProposal) {
		t.Errorf("the proposal is %q, the file has %q, %v", p.ClusterIDProposal, content, err)
	}
}

func TestLimitsOfRestoreRefusals(t *testing.T) {
	backup := func(values ...[]byte) files { return files{oldSnapshot: snapshotWith(1, values...)} }
	eligible := snapshot.FeatureLevel(metadata.EligibleReplicasFeature, 1)
	minimum := snapshot.Encode(&record.Config{ResourceType: 4, Name: "min.insync.replicas", Value: ptr("2")})
	verdicts{
		"another minimum": {refused(RestoreMinInSync),
			node{files: backup(level(33), eligible, minimum), change: restoring()}},
		"no minimum":           {accepted, node{files: backup(level(33), eligible), change: restoring()}},
		"no eligible replicas": {accepted, node{files: backup(level(33), minimum), change: restoring()}},
		"levels that do not fit": {isA[*features.RequirementError],
			node{files: backup(level(21), eligible), change: restoring()}},
		"a stream whose name is in a directory with the id": {accepted, node{files: files{"/old/meta.properties": v1},
			change: restoring(func(o *Options) { o.RestoreFrom = strings.NewReader(kafkasSnapshot()) })}},
	}.check(t)
}
