package node

import (
	"errors"
	"io"
	"slices"
	"syscall"
	"time"

	"kstorage/internal/base/disk"
)

// This file has the reads of watchedFS. Only system calls are watched, so no wait for a client or a turn counts.

const readOperation = "read"

// longestRead returns the age of the oldest read that has not returned, or 0.
func (w *watchedFS) longestRead() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, op := range w.running {
		if op.name == readOperation {
			return time.Since(op.began)
		}
	}
	return 0
}

func (w *watchedFS) isReading(path string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(w.running, func(op *operation) bool { return op.name == readOperation && op.path == path })
}

func (w *watchedFS) ReadFile(name string) ([]byte, error) {
	defer w.end(w.begin(readOperation, name))
	return w.FS.ReadFile(name)
}

func (w *watchedFS) Open(name string) (disk.Reader, error) {
	defer w.end(w.begin(readOperation, name))
	f, err := w.FS.Open(name)
	if err != nil {
		return nil, err
	}
	return &watchedReader{f, w, name}, nil
}

type watchedReader struct {
	disk.Reader
	fs   *watchedFS
	path string
}

func (f *watchedReader) Read(p []byte) (int, error) {
	defer f.fs.end(f.fs.begin(readOperation, f.path))
	return f.Reader.Read(p)
}

func (f *watchedReader) ReadAt(p []byte, at int64) (int, error) {
	defer f.fs.end(f.fs.begin(readOperation, f.path))
	return f.Reader.ReadAt(p, at)
}

func (f *watchedFile) ReadAt(p []byte, at int64) (int, error) {
	defer f.fs.end(f.fs.begin(readOperation, f.path))
	return f.File.ReadAt(p, at)
}

func (f *watchedReader) Close() error { return f.fs.closeFile(f.Reader, f.path) }
func (f *watchedFile) Close() error   { return f.fs.closeFile(f.File, f.path) }

// closeFile does not wait for a read. Go's Close does so on file systems that can be polled, such as FUSE, and the raft
// loop closes the files that retention has deleted.
func (w *watchedFS) closeFile(file io.Closer, path string) error {
	if w.isReading(path) {
		go file.Close()
		return nil
	}
	return file.Close()
}

func (f *watchedReader) SyscallConn() (syscall.RawConn, error) {
	return f.fs.descriptorOf(f.Reader, f.path)
}

func (f *watchedFile) SyscallConn() (syscall.RawConn, error) {
	return f.fs.descriptorOf(f.File, f.path)
}

// descriptorOf lets a connection send a file with sendfile.
func (w *watchedFS) descriptorOf(file io.ReaderAt, path string) (syscall.RawConn, error) {
	conn, ok := file.(syscall.Conn)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	raw, err := conn.SyscallConn()
	if err != nil {
		return nil, err
	}
	return &watchedDescriptor{raw, w, path}, nil
}

type watchedDescriptor struct {
	syscall.RawConn
	fs   *watchedFS
	path string
}

// Control runs one sendfile. Its socket never blocks, so it waits only for the disk.
func (d *watchedDescriptor) Control(use func(fd uintptr)) error {
	defer d.fs.end(d.fs.begin(readOperation, d.path))
	return d.RawConn.Control(use)
}
