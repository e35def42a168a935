package guards

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/raftlog"
)

// fileFault is a fault in the files of a metadata directory.
type fileFault int

const (
	noFault           fileFault = iota
	oldSnapshotZeroed           // Kafka never reads it

	// Kafka stops, and starts with all records once that file is deleted, or has the right owner.
	newSnapshotZeroed
	epochsZeroed
	ownedByRoot

	onlySnapshotZeroed // the segments begin at its offset, so the log is corrupt
)

func (d fileFault) needsOneCommand() bool { return d >= newSnapshotZeroed && d <= ownedByRoot }

func (v *volume) suffer(d fileFault) {
	const fewestBatches = 8 // the snapshots must follow the transaction of the bootstrap
	if v.log != nil && !v.corrupt && len(v.log.batches) >= fewestBatches {
		v.fault = d
		v.corrupt = d == onlySnapshotZeroed
		v.written = false
	}
}

func (v *volume) endFault() {
	v.fault = noFault
	v.written = false
}

// repairFileAtStart is the operator whose server has stopped on a file, and has named it.
func (n *node) repairFileAtStart() {
	if n.metadata().fault.needsOneCommand() {
		n.metadata().endFault()
	}
}

// snapshots returns the batches at which a faulty log has its two snapshots.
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

// faultyFile returns the name of the file that the operator may delete, or "".
func (v *volume) faultyFile() string {
	switch v.fault {
	case newSnapshotZeroed:
		return snapshotName(v.log.last())
	case epochsZeroed:
		return raftlog.EpochStartsName
	}
	return ""
}

// writeFault changes the files of an intact log in the directory path.
func (v *volume) writeFault(path string) {
	old, newest := v.log.snapshots()
	if old == nil {
		return
	}
	zeros := make([]byte, 256)
	segment := filepath.Join(path, segmentName(v.log.start.end))
	switch v.fault {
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
	if name := filepath.Base(printedCommands(r.text, "rm -f")[0].value("-f")); name != v.faultyFile() {
		w.fail("the fix of %v deletes %s, which the node needs", r.node, name)
	}
	v.endFault()
	return true
}

func (w *world) changeOwner(r refusal) bool {
	n := r.node
	dir := w.path(n, n.directories()[0])
	isOwn := strings.Contains(r.text, "check that "+dir+" is this node's log directory")
	if commands := printedCommands(r.text, "chown"); len(commands) > 0 {
		isOwn = slices.Contains(commands[0], dir+"/")
	}
	if !isOwn || n.metadata().fault != ownedByRoot {
		return false
	}
	n.metadata().endFault()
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
