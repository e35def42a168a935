package storedlog

import (
	"os"
	"path/filepath"
	"testing"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/metaprops"
)

// migrationLog returns a log of Kafka 3.9 that has gone through these states of a migration.
func migrationLog(states ...byte) string {
	const level39 = 21
	level := append([]byte{record.FrameVersion, byte(record.FeatureLevelMessage.Key), 0,
		byte(len(features.MetadataVersionName) + 1)}, features.MetadataVersionName...)
	data := record.AppendBatch(nil, record.BatchHeader{}, record.Entry{Value: append(level, 0, level39, 0)})
	for i, state := range states {
		value := []byte{record.FrameVersion, byte(record.ZkMigrationStateMessage.Key), 0, state, 0}
		data = record.AppendBatch(data, record.BatchHeader{BaseOffset: int64(i + 1)}, record.Entry{Value: value})
	}
	return string(data)
}

func TestReadMigration(t *testing.T) {
	const (
		preMigration, dualWrite, finished = 2, 1, 3

		old      = "version=0\nbroker.id=1\ncluster.id=Wq9rPWnzQ4uv0sRyMKXc1w\n"
		withID   = old + "directory.id=v26KvhousqRSOBT72pWseA\n"
		added    = "version=1\nnode.id=1\ncluster.id=Wq9rPWnzQ4uv0sRyMKXc1w\ndirectory.id=piPnL2Gi4W4CIMPgCoghSw\n"
		data     = "data/meta.properties"
		topic    = "data/orders-0/00000000000000000000.log"
		metadata = "metadata/meta.properties"
		logDir   = "metadata/" + checkpoint.MetadataDir
		zero     = logDir + "/" + checkpoint.ZeroName
		otherLog = "data/" + checkpoint.MetadataDir + "/00000000000000000000.log"
		log      = logDir + "/00000000000000000000.log"
	)
	newest := logDir + "/" + snapshot.ID{EndOffset: 9}.String()
	type files = map[string]string
	for _, test := range []struct {
		reason string
		files  files
		want   MigrationStage
	}{
		{"an empty node", nil, UnderKRaft},
		{"an empty file is not of ZooKeeper", files{data: "", topic: ""}, UnderKRaft},
		{"a broker that began under KRaft", files{data: added, topic: "", log: migrationLog(dualWrite)}, UnderKRaft},
		{"under ZooKeeper", files{data: old, topic: ""}, NeverMigrated},
		{"format has added a directory", files{data: old, topic: "", metadata: added}, NeverMigrated},
		{"a zero checkpoint is no log", files{data: old, topic: "", zero: "x"}, NeverMigrated},
		{"no partitions", files{data: old}, StageUnknown},
		{"a lost disk, or a rollback", files{data: withID, topic: ""}, LogMissing},
		{"one disk has missed its id", files{data: old, topic: "", metadata: withID}, LogMissing},
		{"the broker has never reached a controller", files{data: withID, topic: "", log: ""}, LogMissing},
		{"before the copy", files{data: withID, topic: "", log: migrationLog(preMigration)}, Migrating},
		{"dual write", files{data: withID, log: migrationLog(preMigration, dualWrite)}, Migrating},
		{"dual write in a snapshot", files{data: withID, newest: migrationLog(dualWrite)}, Migrating},
		{"finished", files{data: withID, topic: "", log: migrationLog(preMigration, dualWrite, finished)}, UnderKRaft},
		{"finished before Kafka had directory ids", files{data: old, topic: "", log: migrationLog(finished)}, UnderKRaft},
		{"Kafka 4 has dropped the state", files{data: withID, topic: "", newest: migrationLog()}, UnderKRaft},
		{"the log is in another directory", files{data: old, topic: "", otherLog: migrationLog(finished)}, UnderKRaft},
		{"a corrupt log", files{data: old, topic: "", log: "garbage"}, StageUnknown},
		{"a log that cannot be listed", files{data: old, topic: "", logDir: "a file"}, StageUnknown},
	} {
		dir := t.TempDir()
		for name, content := range test.files {
			path := filepath.Join(dir, name)
			if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		m := ReadMigration(disk.OS, metaprops.Load([]string{dir + "/data"}, dir+"/metadata", nil))
		isRefused := m.Refusal() != nil
		isSilent := m.Warning() == ""
		if m.Stage != test.want || isRefused != (test.want == NeverMigrated) || isSilent != (test.want == UnderKRaft) {
			t.Errorf("%s: stage %d, want %d; refusal %v, warning %q",
				test.reason, m.Stage, test.want, m.Refusal(), m.Warning())
		}
	}
}
