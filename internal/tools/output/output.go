// Package output writes the files that format leaves for Kafka's server beside the log directories: the merged settings
// of --write-config, and the copy of kstorage of --write-program.
//
// Both follow the same rules. The path is checked before anything is formatted, and the file is replaced atomically
// afterwards. A file that is up to date is not rewritten, so that the node can restart even on a full disk.
package output

import (
	"bytes"
	"crypto/sha256"
	"io"
	"io/fs"
	"os"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/config"
)

// File is one of these files.
type File struct {
	path string
	from string // the option or variable that names the path, for errors
	noun string // completes "cannot write" in errors

	mode    fs.FileMode // less the umask
	checked fs.FileMode // the bits of mode that a file must have to be up to date
	content func(io.Writer) error
}

// Config returns the file with the result of config.Merge. c is what config.Parse has returned for in. Its mode keeps
// the passwords from other users.
func Config(path, from string, in config.Input, c *config.Config) File {
	content := func(w io.Writer) error {
		text, err := config.Merge(in, c)
		if err != nil {
			return err
		}
		_, err = w.Write(text)
		return err
	}
	return File{path: path, from: from, noun: "the configuration", mode: 0o600, checked: ^fs.FileMode(0), content: content}
}

// Program returns a copy of the running program.
func Program(path, from string) File {
	const ownerCanRun = 0o500 // the umask may have cleared the other bits
	return File{path: path, from: from, noun: "the program", mode: 0o755, checked: ownerCanRun, content: copyProgram}
}

func copyProgram(w io.Writer) error {
	path, err := os.Executable()
	if err != nil {
		return err
	}
	return copyFile(w, path)
}

// copyFile streams, because an init container has little memory.
func copyFile(w io.Writer, path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = io.Copy(w, file)
	return err
}

// Prepare runs Check, and a trial that finds a full disk. It returns the function that replaces the files, which the
// caller runs once the node is formatted. The trial leaves no file, because a signal may end --auto while it waits.
func Prepare(files []File, source string, c *config.Config) (write func() error, err error) {
	if err := Check(files, source, c); err != nil {
		return nil, err
	}
	var outdated []File
	for _, f := range files {
		if f.isUpToDate() {
			continue
		}
		outdated = append(outdated, f)
		f.removeAbandoned()
		trial := f.newTempPath()
		defer os.Remove(trial) // only at the end, because the disk must have room for all files
		if err := disk.Temp(disk.OS, trial, f.mode, f.content); err != nil {
			return nil, f.explain(err, fixPath)
		}
	}
	return func() error { return replaceAll(outdated) }, nil
}

func (f File) isUpToDate() bool {
	info, err := os.Stat(f.path)
	if err != nil || info.Mode()&f.checked != f.mode&f.checked {
		return false
	}
	old := sha256.New()
	wanted := sha256.New()
	return copyFile(old, f.path) == nil && f.content(wanted) == nil && bytes.Equal(old.Sum(nil), wanted.Sum(nil))
}

func replaceAll(files []File) error {
	for _, f := range files {
		if err := f.replace(); err != nil {
			return f.explain(err,
				"the node is formatted; "+fixPath+", and repeat the command with --auto or --ignore-formatted")
		}
	}
	return nil
}

func (f File) replace() error {
	temp := f.newTempPath()
	defer os.Remove(temp)
	if err := disk.Temp(disk.OS, temp, f.mode, f.content); err != nil {
		return err
	}
	return disk.Replace(disk.OS, temp, f.path)
}

func (f File) explain(err error, fix string) error {
	return &problem.Problem{
		What:  "cannot write " + f.noun + ": " + disk.Reason(err),
		Where: f.from + " " + f.path,
		Fix:   fix,
	}
}
