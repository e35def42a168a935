package recovery

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"slices"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/textfile"
	"kstorage/internal/storage/storedlog"
)

// ReadCopies reads directories, and the output of check --json. A directory that is given twice is read once. Only the
// furthest copy keeps its image.
func ReadCopies(paths []string) ([]*storedlog.Copy, error) {
	var copies []*storedlog.Copy
	var errs []error
	var seen []fs.FileInfo
	for _, path := range paths {
		info, err := os.Stat(path)
		exists := err == nil // if it does not, Salvage explains that
		isSame := func(other fs.FileInfo) bool { return os.SameFile(info, other) }
		switch {
		case exists && slices.ContainsFunc(seen, isSame):
			continue
		case storedlog.IsBackup(path):
			errs = append(errs, newProblem(path+" is a backup, which can only start a new cluster", "",
				"pass the metadata directory of a node; if all disks are lost, see docs/backup.md"))
		case exists && !info.IsDir():
			found, err := readReport(path)
			copies = append(copies, found...)
			errs = append(errs, err)
		default:
			c, err := storedlog.Salvage(disk.OS, path)
			errs = append(errs, err)
			if err == nil {
				copies = append(copies, c)
				DropImages(copies)
			}
		}
		seen = append(seen, info)
	}
	return copies, errors.Join(errs...)
}

// readReport reads what check --json has written.
func readReport(path string) ([]*storedlog.Copy, error) {
	b, err := textfile.Read(path)
	if err != nil {
		return nil, &problem.Problem{What: "cannot read " + path, Where: disk.Reason(err), Err: err}
	}
	var report struct {
		Copies []*storedlog.Copy `json:"copies"`
	}
	err = json.Unmarshal(b, &report)
	if err != nil || len(report.Copies) == 0 || slices.ContainsFunc(report.Copies, isMalformed) {
		return nil, &problem.Problem{
			What: path + " is neither a backup nor the output of check --json",
			Fix:  "pass such a file, or the metadata directory of a node",
			Err:  err,
		}
	}
	for _, c := range report.Copies {
		c.Path = path + ": " + c.Path // otherwise it could pass for the directory with that path on this machine
	}
	return report.Copies, nil
}

// isMalformed reports whether a decoded copy has a null where check --json never writes one.
func isMalformed(c *storedlog.Copy) bool { return c == nil || slices.Contains(c.Problems, nil) }
