package storedlog

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/record"
)

func TestLogOfANewerKafkaIsNotCorrupt(t *testing.T) {
	unknown := record.Entry{Key: []byte{0, 0, 0, 99}, Value: []byte{0, 0, 0}}
	for name, content := range map[string][]byte{
		"00000000000000000000.log": record.AppendBatch(nil, record.BatchHeader{LeaderEpoch: 1, Control: true}, unknown),
		"quorum-state":             []byte(`{"data_version":2}`),
	} {
		path := t.TempDir()
		dir := filepath.Join(path, checkpoint.MetadataDir)
		if err := errors.Join(os.Mkdir(dir, 0o777), os.WriteFile(filepath.Join(dir, name), content, 0o666)); err != nil {
			t.Fatal(err)
		}
		synctest.Test(t, func(t *testing.T) {
			_, err := Salvage(disk.OS, path, nil)
			if p, ok := errors.AsType[*problem.Problem](err); !ok || !strings.HasPrefix(p.Fix, "upgrade kstorage") {
				t.Errorf("%s: got %v, want the advice to use another release", name, err)
			}
		})
	}
}
