package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"kstorage/checkpoint"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
)

// uncheckedSnapshot returns a snapshot with values that a snapshot.Writer might refuse.
func uncheckedSnapshot(t *testing.T, epoch int32, values ...[]byte) []byte {
	var b bytes.Buffer
	w, err := snapshot.NewWriter(&b, snapshot.Header{LeaderEpoch: epoch})
	must(t, err)
	header := b.Len()
	must(t, w.Close())
	footer := b.Bytes()[header:]
	binary.BigEndian.PutUint64(footer, uint64(1+len(values))) // its offset, which the checksum does not cover
	var entries []record.Entry
	for _, v := range values {
		entries = append(entries, record.Entry{Value: v})
	}
	batch := record.AppendBatch(nil, record.BatchHeader{BaseOffset: 1, LeaderEpoch: epoch}, entries...)
	return slices.Concat(b.Bytes()[:header], batch, footer)
}

func TestCheckAcceptsWhatRestoreAccepts(t *testing.T) {
	level := func(n int16) []byte { return snapshot.FeatureLevel("metadata.version", n) }
	with := func(values ...[]byte) []byte {
		return uncheckedSnapshot(t, 1, append([][]byte{level(33)}, values...)...)
	}
	users := func(n int) []byte { // at a level without transactions
		values, key := [][]byte{level(12)}, make([]byte, 32)
		for i := range n {
			values = append(values, checkpoint.ScramCredential(fmt.Sprint(i), 1, key, key, key, 4096))
		}
		return uncheckedSnapshot(t, 1, values...)
	}
	kafkas, err := os.ReadFile(kafkaSnapshot)
	must(t, err)
	corrupt, newer := slices.Clone(kafkas), level(33)
	corrupt[len(corrupt)/2] ^= 1
	newer[2] = 1 // the version
	for _, test := range []struct {
		reason  string
		content []byte
		refusal string // of format; "" if both accept the file
	}{
		{"Kafka's snapshot", kafkas, ""},
		{"only a level", with(), ""},
		{"the most records without transactions", users(9_998), ""},
		{"one record more", users(9_999), "a new cluster can begin with at most 10000"},
		{"corrupt", corrupt, "the file is corrupt: byte "},
		{"truncated", kafkas[:len(kafkas)/2], "is cut off"},
		{"truncated in the footer", kafkas[:len(kafkas)-1], "is cut off"},
		{"truncated before the first length", kafkas[:10], "only zero bytes"},
		{"empty", nil, "the file is empty"},
		{"bytes after the footer", append(slices.Clone(kafkas), 0), "continues after the SnapshotFooter"},
		{"an unknown record", with([]byte{record.FrameVersion, 99, 0, 0}), "does not know the record at offset 2"},
		{"a malformed record", with(level(33)[:5]), "the record at offset 2 is corrupt"},
		{"an unknown version", with(newer), "does not know version 1 of FeatureLevelRecord"},
		{"an unknown metadata.version", with(level(99)), "metadata.version has no level 99"},
		{"an unknown feature", with(snapshot.FeatureLevel("later.version", 1)), "Unsupported feature: later.version"},
		{"an unknown level", with(snapshot.FeatureLevel("group.version", 9)), "group.version has no level 9"},
		{"no metadata.version", uncheckedSnapshot(t, 1, snapshot.FeatureLevel("group.version", 1)), "no metadata.version"},
		{"Confluent Server", uncheckedSnapshot(t, 1, snapshot.FeatureLevel("confluent.metadata.version", 127)),
			"use Confluent's own tools"},
		{"a zero checkpoint", uncheckedSnapshot(t, 0, level(33)), "only bootstrap metadata"},
		{"an unfinished migration", with([]byte{record.FrameVersion, 21, 0, 1, 0}), "migration from ZooKeeper"},
	} {
		dir := t.TempDir()
		file, config := filepath.Join(dir, "backup"), filepath.Join(dir, "server.properties")
		must(t, os.WriteFile(file, test.content, 0o600))
		must(t, os.WriteFile(config, []byte("process.roles=controller\nnode.id=1\nlisteners=C://localhost:9093\n"+
			"controller.listener.names=C\ncontroller.quorum.bootstrap.servers=localhost:9093\nlog.dirs="+dir+"/d\n"), 0o600))
		checked, checkStatus := runInProcess([]string{"check", file}, nil)
		restored, restoreStatus := runInProcess(
			[]string{"format", "-c", config, "-s", "-t", "K1hPz5rNQ3ODiMrn4pLjMA", "--restore", file}, nil)
		if checkStatus != restoreStatus || (restoreStatus == 0) != (test.refusal == "") ||
			!strings.Contains(restored, test.refusal) {
			t.Errorf("%s: check exits with %d, format with %d:\n%s%s",
				test.reason, checkStatus, restoreStatus, checked, restored)
		}
	}
}
