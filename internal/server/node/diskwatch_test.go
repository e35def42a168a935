package node

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/server/monitor"
	"kstorage/internal/storage/raftlog"
)

// slowDisk is a file system with one file, whose fsyncs take a minute.
type slowDisk struct {
	disk.FS
	disk.File
}

func (d slowDisk) Create(string, fs.FileMode) (disk.File, error) { return d, nil }
func (d slowDisk) OpenAppend(string) (disk.File, error)          { return d, nil }
func (d slowDisk) Sync() error                                   { time.Sleep(time.Minute); return nil }
func (d slowDisk) SyncData() error                               { return d.Sync() }
func (d slowDisk) SyncDir(string) error                          { return d.Sync() }

func TestHangingFsync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var logged lines
		n := newNode(Options{FS: slowDisk{}, Log: slog.New(slog.NewTextHandler(&logged, nil))})
		created, _ := n.FS.Create("/a", 0o600)
		opened, _ := n.FS.OpenAppend("/b")
		for path, sync := range map[string]func() error{
			"/a": created.Sync, "/b": opened.SyncData, "/c": func() error { return n.FS.SyncDir("/c") },
		} {
			go sync()
			for _, want := range []string{`hangs: check the disk" path=` + path, `returned" path=` + path + " after=1m0s"} {
				time.Sleep(40 * time.Second)
				if !strings.Contains(logged.String(), want) {
					t.Errorf("no %s in:\n%s", want, logged.String())
				}
			}
		}
	})
}

// Overlapping fsyncs share a timer. Each is logged once, slowFsync after its own start.
func TestOverlappingFsyncs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var logged lines
		w := newNode(Options{FS: slowDisk{}, Log: slog.New(slog.NewTextHandler(&logged, nil))}).FS.(*watchedFS)
		for i, seconds := range []time.Duration{4, 20, 1, 7} {
			go w.watch(strconv.Itoa(i), func() error { time.Sleep(seconds * time.Second); return nil })
			time.Sleep(time.Second)
		}
		time.Sleep(time.Minute)
		var got []string
		line := regexp.MustCompile(`:(\d\d)\.000.* (hangs|returned).* path=(\d)`)
		for _, m := range line.FindAllStringSubmatch(logged.String(), -1) {
			got = append(got, fmt.Sprintf("%s %s at %s", m[3], m[2], m[1]))
		}
		want := []string{"1 hangs at 06", "3 hangs at 08", "3 returned at 10", "1 returned at 21"}
		if !slices.Equal(got, want) {
			t.Errorf("logged %q, want %q", got, want)
		}
	})
}

// TestWatchedLogOffersItsFiles: without a descriptor, each response would be copied.
func TestWatchedLogOffersItsFiles(t *testing.T) {
	watched := &watchedFS{FS: disk.OS, log: slog.New(slog.DiscardHandler), times: &new(monitor.Operations).Fsync}
	log, _, err := raftlog.Open(watched, t.TempDir(), oneSegment)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	batch := raft.Batch{Bytes: record.AppendBatch(nil, record.BatchHeader{}, record.Entry{Value: make([]byte, 1<<20)})}
	err = log.Append(raft.AppendLog{Batches: []raft.Batch{batch}, EndOffset: 1}, 0)
	_, syncErr := log.Sync()
	excerpt, nameErr := log.Excerpt(raft.LogRange{End: 1}, 1)
	if err := errors.Join(err, syncErr, nameErr); err != nil {
		t.Fatal(err)
	}
	if _, err := excerpt.Open(); err != nil {
		t.Fatal(err)
	}
	defer excerpt.Close()
	file, _ := excerpt.File()
	if file == nil {
		t.Fatal("the excerpt has no file")
	}
	if _, err := file.SyscallConn(); err != nil {
		t.Error(err)
	}
}
