package guards

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"kstorage/internal/disk"
	"kstorage/internal/raftlog"
	"kstorage/internal/snapshot"
)

// damage is a fault in the files of a metadata directory.
type damage int

const (
	undamaged         damage = iota
	oldSnapshotZeroed        // Kafka never reads it

	// Kafka stops, and starts with all records once that file is deleted, or has the right owner.
	newSnapshotZeroed
	epochsZeroed
	ownedByRoot

	onlySnapshotZeroed // the segments begin at its offset, so the log is corrupt
)

func (d damage) needsOneCommand() bool { return d >= newSnapshotZeroed && d <= ownedByRoot }

func (v *volume) suffer(d damage) {
	const fewestBatches = 8 // the snapshots must follow the transaction of the bootstrap
	if v.log != nil && !v.corrupt && len(v.log.batches) >= fewestBatches {
		v.damage = d
		v.corrupt = d == onlySnapshotZeroed
		v.written = false
	}
}

func (v *volume) endDamage() {
	v.damage = undamaged
	v.written = false
}

// snapshots returns the batches at which a damaged log has its two snapshots.
func (l *metadataLog) snapshots() (old, newest *batch) {
	if len(l.batches) < 2 { // a leader has replaced the log by its snapshot
		return nil, nil
	}
	return l.batches[len(l.batches)-2], l.last()
}

func snapshotName(b *batch) string {
	return snapshot.ID{EndOffset: int64(b.end), Epoch: int32(b.epoch)}.String()
}

func snapshotOf(b *batch) []byte {
	header := snapshot.Header{LeaderEpoch: int32(b.epoch), Voters: b.voters}
	if b.voters != nil {
		header.KRaftVersion = 1
	}
	var file bytes.Buffer
	must(snapshot.Write(&file, header, b.image.WriteSnapshot))
	return file.Bytes()
}

// damagedFile returns the name of the file that the operator may delete, or "".
func (v *volume) damagedFile() string {
	switch v.damage {
	case newSnapshotZeroed:
		return snapshotName(v.log.last())
	case epochsZeroed:
		return raftlog.EpochStartsName
	}
	return ""
}

// writeDamage changes the files of an intact log in the directory path.
func (v *volume) writeDamage(path string) {
	old, newest := v.log.snapshots()
	if old == nil {
		return
	}
	zeros := make([]byte, 256)
	segment := filepath.Join(path, segmentName(v.log.start.end))
	switch v.damage {
	case oldSnapshotZeroed:
		writeFile(path, snapshotName(old), zeros)
		writeFile(path, snapshotName(newest), snapshotOf(newest))
	case newSnapshotZeroed:
		writeFile(path, snapshotName(old), snapshotOf(old))
		writeFile(path, snapshotName(newest), zeros)
	case epochsZeroed:
		writeFile(path, raftlog.EpochStartsName, zeros)
	case ownedByRoot:
		must(os.Chmod(segment, modeOfRoot))
	case onlySnapshotZeroed:
		must(os.Remove(segment))
		writeFile(path, snapshotName(old), zeros)
		writeFile(path, segmentName(old.end), newest.bytes)
	}
}

// deleteFile runs a printed rm. The other files must have all records.
func (w *world) deleteFile(r refusal) bool {
	v := r.node.metadata()
	if name := filepath.Base(printedCommands(r.text, "rm -f")[0].value("-f")); name != v.damagedFile() {
		w.fail("the fix of %v deletes %s, which the node needs", r.node, name)
	}
	v.endDamage()
	return true
}

func (w *world) changeOwner(r refusal) bool {
	n := r.node
	isOwn := slices.Contains(printedCommands(r.text, "chown")[0], w.path(n, n.directories()[0])+"/")
	if !isOwn || n.metadata().damage != ownedByRoot {
		return false
	}
	n.metadata().endDamage()
	return true
}

// modeOfRoot marks a segment that belongs to root. The tests may run as root, which no real mode would stop.
const modeOfRoot = 0o600

// userFS is the disk as the server's user sees it.
type userFS struct{ disk.FS }

func init() { disk.OS = userFS{disk.OS} }

func (u userFS) Open(name string) (disk.Reader, error) {
	if strings.HasSuffix(name, ".log") {
		if info, err := u.Stat(name); err == nil && info.Mode().Perm() == modeOfRoot {
			return nil, &fs.PathError{Op: "open", Path: name, Err: syscall.EACCES}
		}
	}
	return u.FS.Open(name)
}
