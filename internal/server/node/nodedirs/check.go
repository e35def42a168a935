package nodedirs

import (
	"errors"
	"io/fs"
	"log/slog"
	"slices"
	"strings"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/raft"
)

// Check returns the errors of Open and ReadBootstrap that can be found without writing, and that of OpenLog for a lost
// log. stored is what the caller has read of the metadata log, or nil. Check takes no lock, so the node may be running.
func Check(fsys disk.FS, s Config, stored *raft.Recovered, log *slog.Logger) error {
	st := &Storage{fs: fsys, config: &s, log: log}
	steps := []func() error{
		st.list, st.checkAccess, st.read, st.verify, st.checkContents, st.checkDeletedLog, st.checkVoterID,
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	if _, err := st.chooseMissing(); err != nil {
		return err
	}
	st.warnOfNewCluster()
	_, _, err := st.ReadBootstrap()
	if stored != nil {
		err = errors.Join(err, st.checkLostLog(*stored))
	}
	return errors.Join(err, st.checkUsable())
}

// checkAccess checks that each directory can be written, or created.
func (st *Storage) checkAccess() error {
	var errs []error
	for _, d := range st.dirs {
		path := d.Path
		err := st.fs.Access(path)
		for errors.Is(err, fs.ErrNotExist) && disk.Parent(path) != path {
			path = disk.Parent(path)
			err = st.fs.Access(path)
		}
		if err != nil {
			errs = append(errs, st.fail(d, "use", path, err))
		}
	}
	return errors.Join(errs...)
}

// checkUsable refuses a broker whose log directories are all offline.
func (st *Storage) checkUsable() error {
	usable := func(d *logDir) bool { return d.offline == nil && slices.Contains(st.config.LogDirs, d.Path) }
	if st.config.IsBroker && !slices.ContainsFunc(st.dirs, usable) {
		return &problem.Problem{
			What:  "none of the log directories can be used",
			Where: strings.Join(st.config.LogDirs, ", "),
			Fix:   "repair or replace one of them; a broker needs at least one",
		}
	}
	return nil
}
