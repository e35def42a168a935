package nodedirs

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/testing/crashdisk"
)

const (
	partitionDir = "/d1/" + checkpoint.MetadataDir
	zeroFile     = partitionDir + "/" + checkpoint.ZeroName
	firstSegment = partitionDir + "/00000000000000000000.log"
)

type faults = crashdisk.Faults

func mustOpen(t *testing.T, fsys disk.FS, s Config) *Storage {
	t.Helper()
	s.Log = oneSegment
	st, _, err := openOn(fsys, s)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(st.Close)
	return st
}

// One failed call stops the start if it concerns the metadata directory, and takes any other directory offline.
func TestSingleFailureOfADirectory(t *testing.T) {
	f := files{
		"/d1/meta.properties": metaProperties(1, clusterA, dirA), partitionDir + "/": "",
		"/d2/meta.properties": metaProperties(1, clusterA, dirB),
	}
	for call, checkFindsIt := range map[string]bool{
		"Access /d1": true, "ReadDir /d1": true, "ReadDir " + partitionDir: true,
		"SyncDir /d1": false, "Lock /d1/.lock": false,
	} {
		t.Run(call, func(t *testing.T) {
			d := crashdisk.WithFaults(f.disk(t), faults{call: syscall.EIO})
			s := controllerOn("/d1")
			if err := Check(d, s, nil, quiet); errors.Is(err, syscall.EIO) != checkFindsIt {
				t.Errorf("Check returns %v", err)
			}
			if _, _, err := openOn(d, s); !errors.Is(err, syscall.EIO) {
				t.Errorf("Open returns %v", err)
			}
			if ids := mustOpen(t, d, s.metadataOn("/d2")).LogDirIDs(); ids != nil {
				t.Errorf("the directories %v are online", ids)
			}
		})
	}
}

// failingCloses is a disk that reports the failure of a new file only when the file is closed, as NFS may.
type failingCloses struct{ disk.FS }

func (d failingCloses) Create(name string, perm fs.FileMode) (disk.File, error) {
	f, err := d.FS.Create(name, perm)
	return failingCloser{f}, err
}

type failingCloser struct{ disk.File }

func (failingCloser) Close() error { return syscall.EIO }

// If the new file stayed open, the garbage collector would close it, and the running node would lose its lock.
func TestNewLockFileIsClosed(t *testing.T) {
	d := files{"/d1/meta.properties": metaProperties(1, clusterA, dirA)}.disk(t)
	_, _, err := openOn(failingCloses{d}, controllerOn("/d1"))
	if !errors.Is(err, syscall.EIO) || !strings.Contains(err.Error(), logdir.LockFile) {
		t.Errorf("got %v, want the error from closing %s", err, logdir.LockFile)
	}
}

func TestOfflineDirectoriesAreReportedAsUnconverted(t *testing.T) {
	d := files{
		"/d1/meta.properties": metaProperties(2, clusterA, dirA),
		"/v1/meta.properties": metaProperties(1, clusterA, dirB), "/v1/orders-0/": "",
		"/v2/meta.properties": metaProperties(2, clusterA, dirC),
	}.disk(t)
	broken := faults{
		"Access /v1": syscall.EROFS, "Access /v2": syscall.EROFS, "Lock /new/.lock": syscall.EIO,
	}
	st := mustOpen(t, crashdisk.WithFaults(d, broken), brokerOn("/d1", "/v1", "/v2", "/new"))
	version2, unreadable := st.UnconvertedDirs()
	if !slices.Equal(version2, []string{"/v2"}) || !slices.Equal(unreadable, []string{"/new"}) {
		t.Errorf("%v have version 2, and %v are unreadable", version2, unreadable)
	}
}

func TestStartStopsAtACheckpointThatItCannotOpen(t *testing.T) {
	d := files{"/d1/meta.properties": metaProperties(1, clusterA, dirA)}.disk(t)
	for _, name := range []string{zeroFile, "/d1/" + checkpoint.BootstrapName} {
		st := mustOpen(t, crashdisk.WithFaults(d, faults{"Open " + name: syscall.EIO}), controllerOn("/d1"))
		if _, _, err := st.ReadBootstrap(); !errors.Is(err, syscall.EIO) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

// failingReads is a disk whose files can be opened, but not read.
type failingReads struct{ disk.FS }

func (d failingReads) Open(name string) (disk.Reader, error) {
	r, err := d.FS.Open(name)
	return failingReader{r}, err
}

type failingReader struct{ disk.Reader }

func (failingReader) Read([]byte) (int, error) { return 0, syscall.EIO }

func TestUnreadableCheckpointIsNotCorrupt(t *testing.T) {
	d := files{"/d1/meta.properties": metaProperties(1, clusterA, dirA), zeroFile: snapshotFile(t)}.disk(t)
	_, _, err := mustOpen(t, failingReads{d}, controllerOn("/d1")).ReadBootstrap()
	p, ok := errors.AsType[*problem.Problem](err)
	if !ok || !errors.Is(err, syscall.EIO) || !strings.HasPrefix(p.Fix, "check the disk") {
		t.Errorf("got %v, %#v", err, p)
	}
}

func TestStartStopsWithoutRandomIDs(t *testing.T) {
	if _, err := Open(crashdisk.New(), brokerOn("/d1"), strings.NewReader(""), time.Now, quiet); !errors.Is(err, io.EOF) {
		t.Errorf("got %v", err)
	}
}

// Only a corrupt file gets a fix that gives it up, and a controller never gets the fix of a broker.
func TestFixOfAnUnusableFile(t *testing.T) {
	version := snapshot.FeatureLevel("metadata.version", 33)
	const old = "/d1/" + checkpoint.BootstrapName
	corruptLog := files{partitionDir + "/00000000000000000007-0000000001.checkpoint": "x"}
	for name, c := range map[string]struct {
		s     Config
		files files
		want  string
	}{
		"a controller's zero checkpoint": {controllerOn("/d1"), files{zeroFile: "x"}, logdir.FixLostLog},
		"bootstrap.checkpoint":           {controllerOn("/d1"), files{old: "x"}, logdir.FixBootstrapCheckpoint},
		"a controller's log":             {controllerOn("/d1"), corruptLog, logdir.FixLostLog},
		"a broker's log":                 {brokerOn("/d1"), corruptLog, logdir.FixBrokerLog(partitionDir)},
		"a checkpoint of a newer release": {controllerOn("/d1"),
			files{zeroFile: uncheckedSnapshot(t, version, []byte{record.FrameVersion, 99, 0, 0})}, metadata.FixNewer},
		"a log of a newer release": {controllerOn("/d1"), files{firstSegment: unknownControlBatch()}, metadata.FixNewer},
	} {
		c.files["/d1/meta.properties"] = metaProperties(1, clusterA, dirA)
		st := mustOpen(t, c.files.disk(t), c.s)
		_, _, err := st.ReadBootstrap()
		if err == nil {
			_, err = st.OpenLog()
		}
		if p, ok := errors.AsType[*problem.Problem](err); !ok || !strings.HasPrefix(p.Fix, c.want) {
			t.Errorf("%s: got %v, %#v", name, err, p)
		}
	}
}

// uncheckedSnapshot is snapshotFile for records that the writer refuses.
func uncheckedSnapshot(t *testing.T, values ...[]byte) string {
	empty := []byte(snapshotFile(t))
	header, err := record.DecodeBatch(empty)
	if err != nil {
		t.Fatal(err)
	}
	footer := bytes.Clone(empty[header.Size:])
	next := binary.BigEndian.Uint64(footer) // the base offset, which the checksum does not cover
	binary.BigEndian.PutUint64(footer, next+uint64(len(values)))
	var entries []record.Entry
	for _, v := range values {
		entries = append(entries, record.Entry{Value: v})
	}
	start := record.AppendBatch(empty[:header.Size], record.BatchHeader{BaseOffset: int64(next)}, entries...)
	return string(start) + string(footer)
}

func unknownControlBatch() string {
	unknown := record.Entry{Key: []byte{0, 0, 0, 99}, Value: []byte{0, 0, 0}}
	return string(record.AppendBatch(nil, record.BatchHeader{LeaderEpoch: 1, Control: true}, unknown))
}
