package main

import (
	"archive/tar"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"time"
)

// tree writes a tar archive. Its order, owners and times do not depend on the machine. It remembers its first error.
type tree struct {
	w    *tar.Writer
	time time.Time
	err  error // the first error; later additions do nothing
}

func newTree(w io.Writer, t time.Time) *tree { return &tree{w: tar.NewWriter(w), time: t} }

// add adds the files below dir, with name in place of dir. It adds no directories, so that unpacking the archive into
// an existing one, such as /usr/local, does not change their owners and modes.
func (t *tree) add(dir, name string) {
	if t.err != nil {
		return
	}
	t.err = filepath.WalkDir(dir, func(file string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		relative, err := filepath.Rel(dir, file)
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		err = t.w.WriteHeader(&tar.Header{
			Name: path.Join(name, filepath.ToSlash(relative)), Size: info.Size(),
			Mode: int64(info.Mode().Perm()), ModTime: t.time,
		})
		if err != nil {
			return err
		}
		f, err := os.Open(file)
		if err != nil {
			return err
		}
		defer f.Close()
		_, err = io.Copy(t.w, f)
		return err
	})
}

// addDir adds an empty directory that belongs to a user, and to group 0.
func (t *tree) addDir(name string, owner int, mode int64) {
	if t.err == nil {
		t.err = t.w.WriteHeader(&tar.Header{
			Typeflag: tar.TypeDir, Name: name + "/", Mode: mode, ModTime: t.time, Uid: owner,
		})
	}
}

// addFile adds a file that all users can read.
func (t *tree) addFile(name string, content []byte) {
	if t.err == nil {
		t.err = t.w.WriteHeader(&tar.Header{Name: name, Size: int64(len(content)), Mode: 0o644, ModTime: t.time})
	}
	if t.err == nil {
		_, t.err = t.w.Write(content)
	}
}

func (t *tree) close() error {
	if t.err != nil {
		return t.err
	}
	return t.w.Close()
}
