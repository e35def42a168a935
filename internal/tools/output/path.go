package output

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"kstorage/internal/base/disk"
	"kstorage/internal/config"
)

const fixPath = "name a separate file outside the log directories, in a directory that exists and is writable"

// Check returns an error if a file cannot be written, or would replace something else that matters. source is the file
// of --config.
func Check(files []File, source string, c *config.Config) error {
	for i, f := range files {
		if err := checkPath(f.path, source, c); err != nil {
			return f.explain(err, fixPath)
		}
		for _, other := range files[:i] {
			if resolvedPath(other.path) == resolvedPath(f.path) {
				return f.explain(errors.New("it is the file of "+other.from), fixPath)
			}
		}
	}
	return nil
}

func checkPath(path, source string, c *config.Config) error {
	info, err := os.Lstat(path)
	isNewFile := os.IsNotExist(err) && !strings.HasSuffix(path, "/")
	sourceInfo, _ := os.Stat(source)
	switch {
	case path == "":
		return errors.New("the name is empty")
	case isNewFile:
	case err != nil:
		return err
	case !info.Mode().IsRegular():
		return errors.New("it is not a regular file")
	case os.SameFile(info, sourceInfo):
		return errors.New("it is the file of --config")
	}
	if err := disk.OS.Access(disk.Parent(path)); err != nil {
		return err
	}
	file := resolvedPath(path) + "/"
	for _, logDir := range append([]string{c.MetadataLogDir}, c.LogDirs...) {
		dir := resolvedPath(logDir) + "/"
		if strings.HasPrefix(file, dir) || strings.HasPrefix(dir, file) {
			return errors.New("it overlaps the log directory " + logDir)
		}
	}
	return nil
}

// resolvedPath returns the absolute path, without symbolic links in the part that exists.
func resolvedPath(path string) string {
	if wd, err := os.Getwd(); err == nil && !filepath.IsAbs(path) {
		path = disk.Join(wd, path)
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	if dir, name := disk.Split(path); len(dir) < len(path) {
		return filepath.Join(resolvedPath(dir), name)
	}
	return path
}
