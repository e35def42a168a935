package recovery

import (
	"io/fs"
	"path"
	"testing"
	"testing/synctest"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/raftlog"
	"kstorage/internal/storage/storedlog"
	"kstorage/internal/testing/crashdisk"
)

// busy is the disk of a running node. It calls do after each period of so many uses as every says, three times in all.
type busy struct {
	disk.FS
	every, uses int
	do          func()
}

func (b *busy) step() {
	b.uses++
	if b.uses%b.every == 0 && b.uses <= 3*b.every {
		b.do()
	}
}

func (b *busy) ReadFile(name string) ([]byte, error) {
	b.step()
	return b.FS.ReadFile(name)
}

func (b *busy) ReadDir(name string) ([]fs.DirEntry, error) {
	b.step()
	return b.FS.ReadDir(name)
}

func (b *busy) Stat(name string) (fs.FileInfo, error) {
	b.step()
	return b.FS.Stat(name)
}

// Open opens a file so that later changes can be seen.
func (b *busy) Open(name string) (disk.Reader, error) {
	b.step()
	f, err := b.FS.OpenAppend(name)
	if err != nil { // a snapshot, which never changes
		return b.FS.Open(name)
	}
	return &busyFile{File: f, disk: b}, nil
}

type busyFile struct {
	disk.File
	disk *busy
	at   int64
}

func (f *busyFile) Read(p []byte) (int, error) {
	n, err := f.ReadAt(p[:min(len(p), 100)], f.at)
	f.at += int64(n)
	if n > 0 {
		err = nil
	}
	return n, err
}

func (f *busyFile) ReadAt(p []byte, at int64) (int, error) {
	f.disk.step()
	return f.File.ReadAt(p, at)
}

// node is a running node with a history.
type node struct {
	*history
	dir string
	log *raftlog.Log
}

func newNode(t testing.TB, d disk.FS, segmentBytes int64) *node {
	n := &node{history: bootstrapped(t)}
	n.dir = n.store(d, 1)
	log, _, err := raftlog.Open(d, path.Join(n.dir, checkpoint.MetadataDir), raftlog.Config{SegmentBytes: segmentBytes})
	must(t, err)
	n.log = log
	return n
}

// write appends batches that are not in the log.
func (n *node) write(batches []raft.Batch) {
	n.t.Helper()
	must(n.t, n.log.Append(raft.AppendLog{Batches: batches, EndOffset: n.next, Generation: 1}, 1))
	_, err := n.log.Sync()
	must(n.t, err)
}

func (n *node) topics(count int) {
	n.t.Helper()
	for range count {
		old := len(n.batches)
		n.topic(int(n.next))
		n.write(n.batches[old:])
	}
}

// snapshot writes one of the present state, which may claim to be of a later one.
func (n *node) snapshot(d disk.FS, id raft.SnapshotID) {
	n.t.Helper()
	w, err := n.log.CreateSnapshot(id)
	must(n.t, err)
	out, err := snapshot.NewWriter(w, snapshot.Header{LeaderEpoch: int32(id.Epoch), KRaftVersion: 1,
		Voters: []raft.Voter{voterWith(1), voterWith(2), voterWith(3)}})
	must(n.t, err, readCopy(n.t, d, n.dir).Image.WriteSnapshot(out), out.Close())
	_, err = w.Commit()
	must(n.t, err)
}

// TestRunningNode: a running node may change its files at any step of a read, and that is not corruption.
func TestRunningNode(t *testing.T) {
	for _, test := range []struct {
		what         string
		segmentBytes int64
		do           func(d disk.FS, n *node)
	}{
		{"it appends", 300, func(_ disk.FS, n *node) { n.topics(3) }},
		{"it writes a snapshot, and removes the log before it", 300, func(d disk.FS, n *node) {
			n.snapshot(d, raft.SnapshotID{EndOffset: n.next, Epoch: n.epoch})
			n.topics(2)
			must(n.t, n.log.DeletePrefix(n.next-4))
		}},
		{"it gives up a branch", 1 << 20, func(_ disk.FS, n *node) {
			common := bootstrapped(n.t)
			must(n.t, n.log.Truncate(common.next))
			n.next = common.next
			n.batches = common.batches
			n.lead(n.epoch + 1)
			n.write(n.batches[len(common.batches):])
		}},
		{"it begins anew at a snapshot", 300, func(d disk.FS, n *node) {
			n.next += 1000
			id := raft.SnapshotID{EndOffset: n.next, Epoch: n.epoch}
			n.snapshot(d, id)
			must(n.t, n.log.Reset(id))
		}},
	} {
		t.Run(test.what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { // for the pauses between two readings
				for every := 1; ; every++ {
					d := crashdisk.New()
					n := newNode(t, d, test.segmentBytes)
					n.topics(3)
					b := &busy{FS: d, every: every, do: func() { test.do(d, n) }}
					c, err := storedlog.Read(b, n.dir)
					if err != nil {
						t.Errorf("something happens each %d steps: %v", every, err)
					} else if len(c.Problems) > 0 {
						t.Errorf("something happens each %d steps: %v", every, c.Problems)
					}
					must(t, n.log.Close())
					if b.uses < every {
						return
					}
				}
			})
		})
	}
}
