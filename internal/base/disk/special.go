package disk

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"syscall"
)

// ErrSpecial reports a pipe, a device or a socket in the place of a file.
var ErrSpecial = errors.New("not a regular file")

// RefuseSpecial fails with ErrSpecial if name, after symbolic links, is such a file. Opening a pipe waits for its
// writer, and a device may have no end. Any other fault is left to the call that opens the file.
func RefuseSpecial(name string) error {
	info, err := os.Stat(name)
	if err != nil || info.Mode().IsRegular() || info.IsDir() {
		return nil
	}
	return &fs.PathError{Op: "open", Path: name, Err: ErrSpecial}
}

// OpenStream opens a file that the operator has named. Unlike the files of a log directory, it may be a pipe.
func OpenStream(d FS, name string) (io.ReadCloser, error) {
	f, err := d.Open(name)
	if errors.Is(err, ErrSpecial) { // only the operating system has such files
		return os.Open(name)
	}
	return f, err
}

// openDir fails for anything but a directory, so it never waits for a pipe.
func openDir(name string) (*os.File, error) {
	return os.OpenFile(name, os.O_RDONLY|syscall.O_DIRECTORY, 0)
}
