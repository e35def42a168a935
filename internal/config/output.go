package config

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
)

// Output is the file of format --write-config, from which Kafka starts. It gets the result of Merge.
type Output struct {
	Path string
	From string // the option or variable that names the path, for errors
}

const fixOutputPath = "name a separate file outside the log directories, in a directory that exists and is writable"

// Check returns an error if the file cannot be written, or would replace something else that matters. c is what Parse
// has returned for in.
func (o Output) Check(in Input, c *Config) error {
	return o.explain(checkOutputPath(o.Path, in.File, c), fixOutputPath)
}

// Prepare runs Check and a trial that finds a full disk. It returns the function that replaces the file, which the
// caller runs once the node is formatted. The trial leaves no file, because a signal may end --auto while it waits.
func (o Output) Prepare(in Input, c *Config) (write func() error, err error) {
	if err := o.Check(in, c); err != nil {
		return nil, err
	}
	text, err := Merge(in, c)
	if err != nil {
		return nil, err
	}
	if o.has(text) { // a full disk must not prevent a restart
		return func() error { return nil }, nil
	}
	defer os.Remove(o.tempPath())
	if err := disk.TempBytes(disk.OS, o.tempPath(), outputMode, text); err != nil {
		return nil, o.explain(err, fixOutputPath)
	}
	return func() error { return o.write(text) }, nil
}

// outputMode keeps the passwords in the file from other users.
const outputMode = 0o600

// has reports whether the file already has this text and the right mode.
func (o Output) has(text []byte) bool {
	info, err := os.Stat(o.Path)
	if err != nil || info.Mode() != outputMode {
		return false
	}
	old, _ := disk.OS.ReadFile(o.Path)
	return bytes.Equal(old, text)
}

func (o Output) write(text []byte) error {
	temp := o.tempPath()
	defer os.Remove(temp)
	err := disk.TempBytes(disk.OS, temp, outputMode, text)
	if err == nil {
		err = disk.Replace(disk.OS, temp, o.Path)
	}
	return o.explain(err,
		"the node is formatted; "+fixOutputPath+", and repeat the command with --auto or --ignore-formatted")
}

func (o Output) tempPath() string {
	dir, name := disk.Split(o.Path)
	return disk.Join(dir, "."+name+".kstorage")
}

// explain returns nil if err is nil.
func (o Output) explain(err error, fix string) error {
	if err == nil {
		return nil
	}
	return &problem.Problem{
		What:  "cannot write the configuration: " + disk.Reason(err),
		Where: o.From + " " + o.Path,
		Fix:   fix,
	}
}

// checkOutputPath is Output.Check. source is the file of --config.
func checkOutputPath(path, source string, c *Config) error {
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
