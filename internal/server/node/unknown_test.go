package node

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
)

func valueOf(t *testing.T, r record.Record) []byte {
	t.Helper()
	value, err := r.AppendValue(nil)
	if err != nil {
		t.Fatal(err)
	}
	return value
}

// TestRunMeetsUnknownLevel: a node whose log was written by a newer release stops, and leaves the log as it is.
func TestRunMeetsUnknownLevel(t *testing.T) {
	dir := t.TempDir()
	options := aloneIn(t, dir)
	logDir := filepath.Join(dir, "d", "__cluster_metadata-0")
	if err := os.MkdirAll(logDir, 0o755); err != nil {
		t.Fatal(err)
	}
	batch := record.AppendBatch(nil, record.BatchHeader{LeaderEpoch: 1},
		record.Entry{Value: valueOf(t, finalized(features.MetadataVersionName, 1000))})
	if err := os.WriteFile(filepath.Join(logDir, "00000000000000000000.log"), batch, 0o600); err != nil {
		t.Fatal(err)
	}
	err := Run(t.Context(), options)
	e, ok := errors.AsType[*problem.Problem](err)
	if !ok || !strings.HasPrefix(e.What, "the cluster has metadata.version 1000, ") ||
		e.Where != "offset 0 of the metadata log "+logDir {
		t.Errorf("%#v", err)
	}
	after, err := os.ReadFile(filepath.Join(logDir, "00000000000000000000.log"))
	if err != nil || !bytes.Equal(after, batch) {
		t.Errorf("the log is now %x, %v", after, err)
	}
}

// TestRunMeetsUnknownSnapshot: a node also stops at an unknown record in its snapshot, which is not corrupt.
func TestRunMeetsUnknownSnapshot(t *testing.T) {
	dir := t.TempDir()
	options := aloneIn(t, dir)
	path := filepath.Join(dir, "d", "__cluster_metadata-0", "00000000000000000002-0000000000.checkpoint")
	level := snapshot.FeatureLevel("metadata.version", 34)
	var file bytes.Buffer
	w, err := snapshot.NewWriter(&file, snapshot.Header{})
	if err := errors.Join(err, w.Append(level, level), w.Close()); err != nil {
		t.Fatal(err)
	}
	content := file.Bytes() // the second record becomes another one
	header := record.PeekBatch(content).Size
	footer := header + record.PeekBatch(content[header:]).Size
	content = slices.Concat(content[:header], record.AppendBatch(nil, record.BatchHeader{BaseOffset: 1},
		record.Entry{Value: level}, record.Entry{Value: []byte{1, 31, 0, 0}}), content[footer:])
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	err = Run(t.Context(), options)
	e, ok := errors.AsType[*problem.Problem](err)
	if !ok || !strings.Contains(e.What, "has a record that this release does not know: unknown apiKey 31") ||
		e.Where != "record 2 of the snapshot "+path || !strings.HasPrefix(e.Fix, "upgrade kstorage") {
		t.Errorf("%#v", err)
	}
}

// TestBootstrapOfOldLevel: a cluster was formatted at a level that nodes no longer know, and has been upgraded since.
func TestBootstrapOfOldLevel(t *testing.T) {
	for _, upgraded := range []bool{true, false} {
		dir := t.TempDir()
		options := aloneIn(t, dir)
		d := filepath.Join(dir, "d")
		files := map[string]string{"bootstrap.checkpoint": snapshotFile(t, snapshot.FeatureLevel("metadata.version", 4))}
		if upgraded {
			files["__cluster_metadata-0/00000000000000000000.log"] = string(record.AppendBatch(nil,
				record.BatchHeader{LeaderEpoch: 1}, record.Entry{Value: valueOf(t, finalized(features.MetadataVersionName, 33))}))
		}
		if err := os.Remove(filepath.Join(d, checkpoint.MetadataDir, checkpoint.ZeroName)); err != nil {
			t.Fatal(err)
		}
		for name, content := range files {
			if err := os.WriteFile(filepath.Join(d, name), []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		ctx, stop := context.WithCancel(t.Context())
		ready := false
		options.Notify = func(state string) { ready = ready || state == "READY=1"; stop() }
		err := Run(ctx, options)
		stop()
		_, explained := errors.AsType[*problem.Problem](err)
		if ready != upgraded || explained == upgraded {
			t.Errorf("upgraded %v, ready %v: %v", upgraded, ready, err)
		}
	}
}
