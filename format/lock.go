package format

import (
	"errors"
	"io/fs"
	"slices"

	"kstorage/internal/storage/logdir"
)

// checkLocks finds a running node, and most other runs of format, before anything is written.
func (p *planner) checkLocks() error {
	if !p.writes() {
		return nil
	}
	release, failed := p.lock()
	if failed != nil {
		failed.Warnings = p.movedMetadataWarnings() // the operator must not stop a node that would not start again
		return failed
	}
	release()
	return nil
}

// lock keeps other runs of format out of the directories that exist. It also keeps a running node out, except from the
// formatted directories if the run only adds data directories: playbooks format a new disk before they restart.
//
// If a run held a later directory without the first one, two runs could keep each other out, and neither would format
// the node. So the locks are released in reverse order, and after a missing directory, a plan only looks for a node.
func (p *Plan) lock() (release func(), failed *DirError) {
	var held []func()
	release = func() {
		for _, r := range slices.Backward(held) {
			r()
		}
	}
	dirs := slices.Clone(p.Formatted)
	for _, d := range p.Format {
		dirs = append(dirs, d.Path)
	}
	afterMissing := false
	for _, dir := range dirs {
		lock := logdir.Lock
		switch {
		case p.onlyAddsDataDirectories() && !p.formats(dir):
			lock = logdir.LockBesideNode
		case afterMissing && !p.applied: // Apply creates the missing directory, and then takes all locks
			lock = logdir.LockOutNode
		}
		unlock, err := lock(p.disk, dir)
		switch {
		case err == nil:
			held = append(held, unlock)
		case errors.Is(err, fs.ErrNotExist):
			afterMissing = true
		default:
			release()
			return nil, &DirError{DirError: err, Dir: dir}
		}
	}
	return release, nil
}

// onlyAddsDataDirectories reports whether Apply leaves the metadata directory and all formatted ones as they are.
func (p *Plan) onlyAddsDataDirectories() bool {
	return len(p.Identified) == 0 && len(p.Rewritten) == 0 && !p.formats(p.options.MetadataLogDir)
}
