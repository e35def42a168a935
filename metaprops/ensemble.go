package metaprops

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"syscall"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/javatext"
	"kstorage/internal/base/textfile"
)

// State is the state of a log directory.
type State int8

const (
	Formatted State = iota + 1 // it has a valid meta.properties
	Empty                      // it has no meta.properties, or does not exist
	Failed                     // it cannot be used
)

// Dir is a log directory.
type Dir struct {
	Path       string
	State      State
	Missing    bool       // whether an Empty directory does not exist
	Properties Properties // of a Formatted directory
	Err        *DirError  // why a directory is Failed

	// BlankWithText is set if Properties is Blank although the file has text, such as lines that are commented out.
	BlankWithText bool
}

// File returns the path of the directory's meta.properties.
func (d Dir) File() string { return javaPath(d.Path + "/" + FileName) }

// DescribeBlank says what the file lacks, for a directory whose Properties are Blank.
func (d Dir) DescribeBlank() string {
	if d.BlankWithText {
		return d.File() + " sets no node.id, cluster.id or directory.id"
	}
	return d.File() + " is empty"
}

// Ensemble has the log directories of a node.
type Ensemble struct {
	Dirs        []Dir  // as passed to Load, then the metadata directory if it is not among them
	MetadataDir string // as passed to Load
}

// Files is the file system from which Load reads.
type Files interface {
	ReadFile(name string) ([]byte, error)
	Stat(name string) (fs.FileInfo, error)
}

// Load reads the meta.properties in each of dirs, which are the node's log.dirs, and in its metadata.log.dir. The
// latter may be one of dirs, or "" if it is not set. If files is nil, Load uses the operating system's. A directory
// that cannot be read has the state Failed.
func Load(dirs []string, metadataDir string, files Files) Ensemble {
	if files == nil {
		files = disk.OS
	}
	e := Ensemble{MetadataDir: metadataDir}
	for _, path := range dirs {
		e.Dirs = append(e.Dirs, loadDir(path, files))
	}
	if metadataDir != "" && !slices.Contains(dirs, metadataDir) {
		e.Dirs = append(e.Dirs, loadDir(metadataDir, files))
	}
	return e
}

func loadDir(path string, files Files) Dir {
	d := Dir{Path: path}
	b, err := readFile(files, d.File())
	if err == nil {
		d.Properties, err = Decode(b)
		if err != nil {
			return d.failed(opDecode, d.File(), err)
		}
		d.State = Formatted
		d.BlankWithText = d.Properties.Blank() && javatext.Trim(string(b)) != "" // that trims the zeros of a crash too
		return d
	}
	// The directory may be the reason: one that cannot be searched may be formatted.
	info, statErr := files.Stat(path)
	switch {
	case errors.Is(statErr, fs.ErrNotExist):
		d.State, d.Missing = Empty, true
		return d
	case statErr != nil:
		return d.failed(opStat, path, statErr)
	case !info.IsDir():
		return d.failed(opOpen, path, syscall.ENOTDIR)
	case errors.Is(err, fs.ErrNotExist):
		d.State = Empty
		return d
	}
	_, statErr = files.Stat(d.File())
	if statErr != nil {
		return d.failed(opSearch, path, statErr)
	}
	return d.failed(opRead, d.File(), err)
}

// readFile checks the size first, because Files cannot read a part of a file.
func readFile(files Files, name string) ([]byte, error) {
	switch info, err := files.Stat(name); {
	case err != nil || info.IsDir(): // ReadFile reports it
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("not a regular file of at most %d MiB", textfile.MaxBytes>>20)
	case info.Size() > textfile.MaxBytes:
		return nil, textfile.ErrTooLarge
	}
	return files.ReadFile(name)
}

func (d Dir) failed(op, path string, err error) Dir {
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		err = pathErr.Err // without the path
	}
	d.State, d.Properties, d.Err = Failed, Properties{}, &DirError{op, path, err}
	return d
}

// In returns the directories in the given state.
func (e Ensemble) In(s State) []Dir {
	var dirs []Dir
	for _, d := range e.Dirs {
		if d.State == s {
			dirs = append(dirs, d)
		}
	}
	return dirs
}

// ClusterID returns the first cluster id in the files, and the path of the file that has it. Both are "" if no file
// has one.
func (e Ensemble) ClusterID() (id, file string) {
	for _, d := range e.In(Formatted) {
		if d.Properties.ClusterID != "" {
			return d.Properties.ClusterID, d.File()
		}
	}
	return "", ""
}

// Expect has what Verify compares the files with.
type Expect struct {
	ClusterID     string // "" to compare the files only with each other
	ClusterIDFrom string // where ClusterID comes from, for errors
	NodeID        int32  // NoNode to compare the files only with each other
	NodeIDFrom    string // where NodeID comes from, for errors
	Formatted     bool   // whether at least one directory must be Formatted
}

// Verify checks that all Formatted directories belong to the same node and the same cluster, and that each has its own
// directory id. Files without a cluster id match any cluster. Verify reports all problems at once, joined:
// ErrNotFormatted, *ClusterIDError, *NodeIDError and *DirectoryIDError.
func (e Ensemble) Verify(expect Expect) error {
	formatted := e.In(Formatted)
	if len(formatted) == 0 && expect.Formatted {
		return ErrNotFormatted
	}
	same := SameClusterID
	if expect.ClusterID != "" && expect.ClusterIDFrom == "" {
		expect.ClusterIDFrom = "expected"
	}
	if expect.NodeID != NoNode && expect.NodeIDFrom == "" {
		expect.NodeIDFrom = "the caller"
	}
	var errs []error
	owners := map[DirectoryID][]string{}
	for _, d := range formatted {
		p := d.Properties
		switch {
		case !p.hasClusterID():
		case expect.ClusterIDFrom == "":
			expect.ClusterID, expect.ClusterIDFrom = p.ClusterID, d.File()
			same = func(stored, expected string) bool { return stored == expected }
		case !same(p.ClusterID, expect.ClusterID):
			errs = append(errs, &ClusterIDError{d.File(), p.ClusterID, expect.ClusterID, expect.ClusterIDFrom})
		}
		switch {
		case p.NodeID == NoNode && p.Version == V0:
		case expect.NodeIDFrom == "":
			expect.NodeID, expect.NodeIDFrom = p.NodeID, d.File()
		case p.NodeID != expect.NodeID:
			errs = append(errs, &NodeIDError{d.File(), p.NodeID, expect.NodeID, expect.NodeIDFrom})
		}
		if p.ReservedDirectoryID() {
			errs = append(errs, &DirectoryIDError{p.DirectoryID, []string{d.Path}, true})
		} else if !p.DirectoryID.IsZero() {
			owners[p.DirectoryID] = append(owners[p.DirectoryID], d.Path)
		}
	}
	for _, d := range formatted {
		id := d.Properties.DirectoryID
		if dirs := owners[id]; len(dirs) > 1 {
			errs = append(errs, &DirectoryIDError{ID: id, Dirs: dirs})
			delete(owners, id)
		}
	}
	return errors.Join(errs...)
}

// javaPath removes the slashes that Java's Path removes: repeated ones and one at the end. It keeps "." and "..",
// because the directory before ".." may be a symbolic link.
func javaPath(path string) string {
	for strings.Contains(path, "//") {
		path = strings.ReplaceAll(path, "//", "/")
	}
	if path == "/" {
		return path
	}
	return strings.TrimSuffix(path, "/")
}
