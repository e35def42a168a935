package storedlog

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/storage/raftlog"
	"kstorage/metaprops"
)

// BootstrapFiles are the files from which a controller would bootstrap a cluster.
type BootstrapFiles struct {
	// Zero is the zero checkpoint, or nil.
	Zero *BootstrapFile
	// Old is bootstrap.checkpoint, or nil. It counts only if the zero checkpoint has no metadata.
	Old *BootstrapFile
	// LogHasRecords is set if the log beside the zero checkpoint has records, which overrule that file.
	LogHasRecords bool
}

// BootstrapFile is one of these files.
type BootstrapFile struct {
	Path string
	checkpoint.Bootstrap
}

// ReadBootstrapFiles reads them in full. It finds none if the metadata directory is not formatted. Beside an error, it
// returns what it has read before. Errors: *checkpoint.CorruptError, *problem.Problem.
func ReadBootstrapFiles(e metaprops.Ensemble) (files BootstrapFiles, err error) {
	formatted := func(d metaprops.Dir) bool { return d.Path == e.MetadataDir && d.State == metaprops.Formatted }
	if !slices.ContainsFunc(e.Dirs, formatted) {
		return files, nil
	}
	logDir := disk.Join(e.MetadataDir, checkpoint.MetadataDir)
	files.Zero, err = readBootstrapFile(disk.Join(logDir, checkpoint.ZeroName))
	if err != nil {
		return files, err
	}
	if files.Zero != nil {
		files.LogHasRecords, err = raftlog.HasRecords(disk.OS, logDir)
		if err != nil {
			return BootstrapFiles{}, cannotRead(logDir, err)
		}
	}
	if files.Zero == nil || files.Zero.Records == 0 {
		files.Old, err = readBootstrapFile(disk.Join(e.MetadataDir, checkpoint.BootstrapName))
	}
	return files, err
}

// readBootstrapFile returns nil if the file does not exist.
func readBootstrapFile(path string) (*BootstrapFile, error) {
	f, err := disk.OS.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, cannotRead(path, err)
	}
	defer f.Close()
	content, err := checkpoint.Read(f, path)
	if err != nil {
		return nil, err
	}
	return &BootstrapFile{Path: path, Bootstrap: content}, nil
}

func cannotRead(path string, err error) error {
	return &problem.Problem{What: fmt.Sprintf("cannot read %s: %s", path, disk.Reason(err)), Err: err}
}
