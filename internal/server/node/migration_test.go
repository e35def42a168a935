package node

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
)

func TestCheckMigration(t *testing.T) {
	// states returns a batch for each state, from an offset on.
	states := func(offset int64, list ...byte) (data []byte) {
		for i, state := range list {
			data = record.AppendBatch(data, record.BatchHeader{BaseOffset: offset + int64(i)},
				record.Entry{Value: []byte{record.FrameVersion, byte(record.ZkMigrationStateMessage.Key), 0, state, 0}})
		}
		return data
	}
	const first, second = "00000000000000000000.log", "00000000000000000002.log"
	at2 := snapshot.ID{EndOffset: 2}.String()
	unknown := record.AppendBatch(nil, record.BatchHeader{}, record.Entry{Value: []byte{record.FrameVersion, 99, 0, 0}})
	type files = map[string][]byte
	for _, test := range []struct {
		reason  string
		files   files
		refused bool
	}{
		{"no log", nil, false},
		{"never migrated", files{first: states(0, 0)}, false},
		{"pre-migration", files{first: states(0, 2)}, true},
		{"dual write, and a torn tail", files{first: append(states(0, 2, 1), 1, 2, 3)}, true},
		{"dual write after an unknown record", files{first: append(unknown, states(1, 1)...)}, true},
		{"dual write after a corrupt segment", files{first: states(0, 0)[1:], second: states(2, 1)}, true},
		{"finished in the next segment", files{first: states(0, 2, 1), second: states(2, 3)}, false},
		{"dual write in the snapshot", files{at2: states(0, 1)}, true},
		{"finished after the snapshot", files{at2: states(0, 1), first: states(0, 2, 1, 3)}, false},
		{"finished in a snapshot that is ahead of the log", files{at2: states(0, 3), first: states(0, 2)}, false},
	} {
		dir := t.TempDir()
		log := filepath.Join(dir, checkpoint.MetadataDir)
		if err := os.Mkdir(log, 0o755); err != nil {
			t.Fatal(err)
		}
		for name, data := range test.files {
			if err := os.WriteFile(filepath.Join(log, name), data, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Test(t, func(t *testing.T) { // storedlog.Read pauses before it reads a faulty log again
			if err := checkMigration(disk.OS, dir); (err != nil) != test.refused {
				t.Errorf("%s: %v", test.reason, err)
			}
		})
	}
}
