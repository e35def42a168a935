package storedlog

import (
	"bytes"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/raftlog"
)

// readOnlyFS reads the files of another file system, and discards all writes. It can hide a corrupt file, or its end.
type readOnlyFS struct {
	disk.FS
	ends map[string]int64 // the visible size, by path; 0 hides the file
}

// hide hides a corrupt file. If a snapshot covers a corrupt segment, the log begins after that segment. Otherwise the
// log ends at the corruption.
func (s readOnlyFS) hide(corruption *raftlog.CorruptError) error {
	dir, name := filepath.Split(corruption.File)
	if _, again := s.ends[corruption.File]; again || !strings.HasSuffix(name, ".log") {
		s.ends[corruption.File] = 0
		return nil
	}
	entries, err := s.ReadDir(dir)
	if err != nil {
		return err
	}
	var before, after []string
	newest := "" // snapshot
	for _, e := range entries {
		switch {
		case strings.HasSuffix(e.Name(), snapshot.Suffix):
			newest = e.Name()
		case !strings.HasSuffix(e.Name(), ".log") || e.Name() == name:
		case e.Name() < name:
			before = append(before, e.Name())
		default:
			after = append(after, e.Name())
		}
	}
	s.ends[corruption.File] = corruption.Offset
	gone := after
	if len(after) > 0 && strings.TrimSuffix(after[0], ".log") <= newest { // names begin with offsets
		gone = append(before, name)
	}
	for _, name := range gone {
		s.ends[filepath.Join(dir, name)] = 0
	}
	return nil
}

func (readOnlyFS) MkdirAll(string, fs.FileMode) error { return nil }
func (readOnlyFS) Create(string, fs.FileMode) (disk.File, error) {
	return discardFile{new(emptyFile)}, nil
}
func (readOnlyFS) Rename(string, string) error { return nil }
func (readOnlyFS) Link(string, string) error   { return nil }
func (readOnlyFS) Remove(string) error         { return nil }
func (readOnlyFS) SyncDir(string) error        { return nil }
func (s readOnlyFS) OpenAppend(name string) (disk.File, error) {
	f, err := s.FS.Open(name)
	return discardFile{f}, err
}

func (s readOnlyFS) hides(name string) bool {
	end, ok := s.ends[name]
	return ok && end == 0
}

func (s readOnlyFS) ReadFile(name string) ([]byte, error) {
	if s.hides(name) {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	}
	return s.FS.ReadFile(name)
}

func (s readOnlyFS) ReadDir(name string) ([]fs.DirEntry, error) {
	entries, err := s.FS.ReadDir(name)
	return slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return s.hides(filepath.Join(name, e.Name())) }), err
}

func (s readOnlyFS) Open(name string) (disk.Reader, error) {
	f, err := s.FS.Open(name)
	if end, ok := s.ends[name]; ok && err == nil {
		return filteredFile{f, io.LimitReader(f, end)}, nil
	}
	return f, err
}

func (s readOnlyFS) Stat(name string) (fs.FileInfo, error) {
	info, err := s.FS.Stat(name)
	if end, ok := s.ends[name]; ok && err == nil {
		return partInfo{info, info.Name(), end}, nil
	}
	return info, err
}

// partInfo describes a part of a file as if it were a whole file.
type partInfo struct {
	fs.FileInfo
	name      string
	sizeBytes int64
}

func (i partInfo) Name() string { return i.name }
func (i partInfo) Size() int64  { return i.sizeBytes }

// filteredFile is a file whose Read goes through another reader, for example one that ends earlier.
type filteredFile struct {
	disk.Reader
	filter io.Reader
}

func (f filteredFile) Read(p []byte) (int, error) { return f.filter.Read(p) }

// emptyFile is a new file.
type emptyFile struct{ bytes.Reader }

func (*emptyFile) Close() error { return nil }

// discardFile is a file that discards writes.
type discardFile struct{ disk.Reader }

func (discardFile) Write(p []byte) (int, error) { return len(p), nil }
func (discardFile) Chmod(fs.FileMode) error     { return nil }
func (discardFile) Truncate(int64) error        { return nil }
func (discardFile) Sync() error                 { return nil }
func (discardFile) SyncData() error             { return nil }
