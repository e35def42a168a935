package storedlog

import (
	"archive/tar"
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math"
	"os"
	"path"
	"slices"
	"strings"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/textfile"
	"kstorage/metaprops"
)

// The limits of a tar stream. They count only meta.properties and the metadata log.
const (
	MaxArchiveBytes = 16 << 30
	MaxArchiveFiles = 10_000
)

const (
	tarBlockBytes = 512
	fixArchive    = "write it with: tar -C DIRECTORY -cf - " + metaprops.FileName + " " + checkpoint.MetadataDir
)

// SalvageArchive is Salvage for an uncompressed tar stream of a log directory. name stands for the stream in the result
// and in errors.
//
// The content of all files goes into one temporary file without a name, in the first of tempDirs that takes it. So no
// name in the stream ever reaches the file system, and a process that is killed leaves nothing behind.
func SalvageArchive(in io.Reader, name string, progress Progress, tempDirs ...string) (*Copy, error) {
	defer progress.Show("")
	spool, err := createSpool(tempDirs)
	if err != nil {
		return nil, &problem.Problem{What: "cannot create a temporary file for " + name, Where: err.Error(), Err: err,
			Fix: "set TMPDIR to a writable directory"}
	}
	defer spool.Close()
	a := &archive{name: name, spool: spool, files: map[string]archivedFile{}}
	if err := a.read(in, progress); err != nil {
		p := &problem.Problem{What: "cannot read the tar stream on " + name, Where: err.Error(), Fix: fixArchive, Err: err}
		if failed, ok := errors.AsType[*fs.PathError](err); ok && failed.Op == "write" {
			p.Fix = "set TMPDIR to a directory with room for the metadata log"
		}
		return nil, p
	}
	return Salvage(a, name, progress)
}

func createSpool(dirs []string) (*os.File, error) {
	var first error
	for _, dir := range dirs {
		f, err := os.CreateTemp(dir, "kstorage-")
		if err == nil {
			return f, os.Remove(f.Name())
		}
		first = cmp.Or(first, err)
	}
	return nil, first
}

// archive is the log directory in a tar stream. It has only those methods of disk.FS that readOnlyFS passes on.
type archive struct {
	disk.FS
	name      string // of the directory
	spool     *os.File
	sizeBytes int64                   // of the spool
	files     map[string]archivedFile // by path
	root      *string                 // the directory's path in the stream; nil until a file shows it
}

// archivedFile is a range of the spool.
type archivedFile struct{ offset, sizeBytes int64 }

func (a *archive) read(in io.Reader, progress Progress) error {
	buffered := bufio.NewReader(in)
	if _, err := buffered.Peek(2); errors.Is(err, io.EOF) {
		return errors.New("it is empty")
	}
	if compressed := compressionOf(buffered, wantedDirectory); compressed != nil {
		return compressed
	}
	received := progress.start("Receiving the log", 0)
	entries := tar.NewReader(received.count(buffered))
	for {
		before := received.done
		header, err := entries.Next()
		// Package tar takes the end of the stream after any file for the end of the archive. The newest segment could
		// then be missing. A whole archive ends with two blocks of zeros.
		if err == io.EOF && received.done-before >= 2*tarBlockBytes {
			break
		}
		if err == nil {
			err = a.add(header, entries)
		}
		if err == nil {
			_, err = io.Copy(io.Discard, entries)
		}
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return errors.New("it ends too early")
		}
		if err != nil {
			return err
		}
	}
	io.CopyN(io.Discard, buffered, 1<<20) // tar pads its output, and would fail on a closed pipe
	if _, err := a.Stat(path.Join(a.name, checkpoint.MetadataDir)); err != nil {
		return errors.New("it has no files in " + checkpoint.MetadataDir)
	}
	return nil
}

// splitName splits a name in the stream at the log directory. below is "" for a file that a copy does not need.
func splitName(name string) (root, below string) {
	name = path.Clean("/" + name)
	if root, file, found := strings.Cut(name, "/"+checkpoint.MetadataDir+"/"); found {
		return root, checkpoint.MetadataDir + "/" + file
	}
	if root, found := strings.CutSuffix(name, "/"+metaprops.FileName); found {
		return root, metaprops.FileName
	}
	return "", ""
}

func (a *archive) add(header *tar.Header, content io.Reader) error {
	root, below := splitName(header.Name)
	if below == "" || header.Typeflag == tar.TypeDir {
		return nil
	}
	if a.root == nil {
		a.root = &root
	}
	switch {
	case root != *a.root:
		return fmt.Errorf("it has more than one log directory: %q and %q", *a.root+"/", root+"/")
	case len(a.files) >= MaxArchiveFiles:
		return fmt.Errorf("it has more than %d files of the metadata log", MaxArchiveFiles)
	case header.Size > MaxArchiveBytes-a.sizeBytes:
		return fmt.Errorf("its metadata log has more than %d GiB", MaxArchiveBytes>>30)
	}
	name := path.Join(a.name, below)
	switch header.Typeflag {
	case tar.TypeReg, tar.TypeGNUSparse:
		written, err := io.Copy(a.spool, content)
		a.files[name] = archivedFile{a.sizeBytes, written}
		a.sizeBytes += written
		return err
	case tar.TypeLink: // a recovery gives files a second name
		_, target := splitName(header.Linkname)
		if file, ok := a.files[path.Join(a.name, target)]; ok {
			a.files[name] = file
			return nil
		}
	}
	return fmt.Errorf("%q is not a regular file", header.Name)
}

func (a *archive) Open(name string) (disk.Reader, error) {
	f, ok := a.files[name]
	if !ok {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	}
	return section{io.NewSectionReader(a.spool, f.offset, f.sizeBytes)}, nil
}

type section struct{ *io.SectionReader }

func (section) Close() error { return nil }

func (a *archive) ReadFile(name string) ([]byte, error) {
	if a.files[name].sizeBytes > textfile.MaxBytes {
		return nil, &fs.PathError{Op: "read", Path: name, Err: textfile.ErrTooLarge}
	}
	f, err := a.Open(name)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(f)
}

func (a *archive) Stat(name string) (fs.FileInfo, error) {
	if f, ok := a.files[name]; ok {
		return (&tar.Header{Name: name, Size: f.sizeBytes}).FileInfo(), nil
	}
	for file := range a.files {
		if strings.HasPrefix(file, name+"/") {
			return (&tar.Header{Name: name, Typeflag: tar.TypeDir}).FileInfo(), nil
		}
	}
	return nil, &fs.PathError{Op: "stat", Path: name, Err: fs.ErrNotExist}
}

func (a *archive) ReadDir(name string) ([]fs.DirEntry, error) {
	children := map[string]bool{}
	for file := range a.files {
		if below, found := strings.CutPrefix(file, name+"/"); found {
			child, _, _ := strings.Cut(below, "/")
			children[child] = true
		}
	}
	var entries []fs.DirEntry
	for _, child := range slices.Sorted(maps.Keys(children)) {
		info, err := a.Stat(path.Join(name, child))
		if err != nil {
			return nil, err
		}
		entries = append(entries, fs.FileInfoToDirEntry(info))
	}
	return entries, nil
}

func (*archive) FreeBytes(string) int64 { return math.MaxInt64 }
