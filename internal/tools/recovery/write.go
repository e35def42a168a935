package recovery

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strings"

	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/storedlog"
)

// partSuffix ends the name of a snapshot that is not complete yet.
const partSuffix = ".part"

// filePerm is the mode of a new file until it gets that of the node's files.
const filePerm = 0o600

// keptName returns the name of the directory in which a recovery with this epoch keeps the old log.
func keptName(epoch int32) string { return storedlog.KeptPrefix + fmt.Sprint(epoch) }

// write carries out the plan. After a crash, the node has either its old log or the recovered one. After an error, it
// has its old log. The caller holds the lock of the directory.
func (p *Plan) write(fsys disk.FS) (err error) {
	kept := filepath.Join(p.logDir, keptName(p.header.LeaderEpoch))
	temp := p.File + partSuffix
	defer func() {
		if err != nil {
			p.discard(fsys, temp, kept)
		}
	}()
	if err := fsys.MkdirAll(kept, 0o755); err != nil {
		return err
	}
	if err := disk.Temp(fsys, temp, filePerm, p.writeSnapshot); err != nil {
		return err
	}
	if err := p.keepOld(fsys, kept); err != nil {
		return err
	}
	return disk.Replace(fsys, temp, p.File)
}

func (p *Plan) writeSnapshot(out io.Writer) error {
	buffered := bufio.NewWriterSize(out, 1<<20)
	fill := func(w *snapshot.Writer) error { return p.image.WriteSnapshotAhead(w, storedlog.EpochJump) }
	if err := snapshot.Write(buffered, p.header, fill); err != nil {
		return err
	}
	return buffered.Flush()
}

// keepOld puts the files of the log into the directory kept, because the node deletes them at its first start. It
// adds the summary.
func (p *Plan) keepOld(fsys disk.FS, kept string) error {
	entries, err := fsys.ReadDir(p.logDir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.IsDir() || strings.HasSuffix(e.Name(), partSuffix) {
			continue
		}
		if err := linkOrCopy(fsys, filepath.Join(p.logDir, e.Name()), filepath.Join(kept, e.Name())); err != nil {
			return err
		}
	}
	if err := p.summary.write(fsys, kept); err != nil {
		return err
	}
	// The parent needs a sync too, because the directory of the log may be new.
	return errors.Join(fsys.SyncDir(kept), fsys.SyncDir(p.logDir), fsys.SyncDir(filepath.Dir(p.logDir)))
}

// linkOrCopy copies a file if it cannot link it. SMB has no hard links, and Linux refuses to link a read-only file of
// another user.
func linkOrCopy(fsys disk.FS, from, to string) error {
	err := fsys.Link(from, to)
	if err == nil || errors.Is(err, fs.ErrExist) { // an interrupted recovery may have made the link
		return nil
	}
	source, err := fsys.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	err = disk.Temp(fsys, to+partSuffix, filePerm, func(w io.Writer) error {
		_, err := io.Copy(w, source)
		return err
	})
	if err != nil {
		return err
	}
	return fsys.Rename(to+partSuffix, to)
}

// discard removes what a failed write has added. It ignores errors, because the files that remain do no harm.
func (p *Plan) discard(fsys disk.FS, temp, kept string) {
	fsys.Remove(p.File)
	fsys.Remove(temp)
	entries, _ := fsys.ReadDir(kept)
	for _, e := range entries {
		fsys.Remove(filepath.Join(kept, e.Name()))
	}
	fsys.Remove(kept)
}
