package replica

import (
	"log/slog"
	"slices"

	"kstorage/internal/kraft/raft"
)

const fixOfflineDir = "Repair the directory or take it out of log.dirs, and then restart this node"

// downgradeLog logs the end of a node's downgrade, and the offline directories that the node cannot convert.
type downgradeLog struct {
	logger *slog.Logger

	underway   bool        // a downgrade has begun, and its end is not logged yet
	wasAwaited bool        // the last value of awaited
	logStart   raft.Offset // after the purge; 0 if an earlier process has purged the log
	warned     []string    // directories, which stay offline until the node restarts
}

// update is for a node that has caught up at one of Kafka's levels. unfinished reports that a step of the downgrade is
// left. awaited reports that the node's registration has the marker of a downgrade: after a restart, that marker may be
// the only sign of it.
func (l *downgradeLog) update(storage Storage, unfinished, awaited bool) {
	isNewlyAwaited := awaited && !l.wasAwaited
	l.wasAwaited = awaited
	if unfinished || isNewlyAwaited {
		l.underway = true
	}
	version2, unreadable := storage.UnconvertedDirs()
	l.warn(version2, "Cannot finish the downgrade: a log directory went offline with a meta.properties of version 2, "+
		"which Apache Kafka cannot read")
	if !l.underway {
		return
	}
	l.warn(unreadable, "The downgrade skips a log directory whose meta.properties cannot be read, and may have version 2")
	if unfinished || len(version2) > 0 {
		return
	}
	l.underway = false
	var attrs []any
	if l.logStart > 0 {
		attrs = []any{"logStartOffset", l.logStart}
	}
	l.logger.Info("Downgrade finished: Apache Kafka can read the directories of this node", attrs...)
}

// warn logs a message once for each directory.
func (l *downgradeLog) warn(dirs []string, message string) {
	for _, dir := range dirs {
		if !slices.Contains(l.warned, dir) {
			l.warned = append(l.warned, dir)
			l.logger.Warn(message+". "+fixOfflineDir, "dir", dir)
		}
	}
}
