package partitionlog

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/evidence"
)

// The files in which a Kafka broker lists the partitions of a log directory. It creates both at its start, and writes
// them from its memory, without a look at the disk.
const (
	// Kafka rewrites this file every few seconds and at a shutdown, but only if it serves a partition of the directory.
	// So neither the deletion of the last partition nor a failed start changes the file.
	HighWatermarksName = "replication-offset-checkpoint"
	// Kafka rewrites this file every minute, after a deletion, a move or a truncation, and at a shutdown. A broker that
	// fails to start has loaded no log, so its shutdown leaves the file without partitions.
	RecoveryPointsName = "recovery-point-offset-checkpoint"
)

// OffsetCheckpoint is one of those files. It has no topic ids.
type OffsetCheckpoint struct {
	AboveZero map[string]bool // for each listed partition, by the name of its directory: whether its offset is
	Written   time.Time       // zero if the broker has only created the file
}

// Lists reports whether the file has a line for a partition.
func (c OffsetCheckpoint) Lists(partition string) bool {
	_, found := c.AboveZero[partition]
	return found
}

// ReadOffsetCheckpoint reads a file that is empty, or has a version, a count, and a line TOPIC PARTITION OFFSET for
// each partition. The value is unknown if the file is corrupt, or cannot be read. The error is that of the disk.
func ReadOffsetCheckpoint(fsys disk.FS, path string) (evidence.Value[OffsetCheckpoint], error) {
	info, statErr := fsys.Stat(path)
	text, readErr := fsys.ReadFile(path)
	if err := cmp.Or(statErr, readErr); err != nil {
		return evidence.Missing[OffsetCheckpoint]("%s: %s", path, disk.Reason(err)), err
	}
	words := strings.Fields(string(text))
	if len(words) == 0 {
		return evidence.Of(OffsetCheckpoint{}), nil
	}
	const headerWords = 2
	const lineWords = 3
	count := len(words) / lineWords
	if len(words)%lineWords != headerWords || words[1] != fmt.Sprint(count) {
		return evidence.Missing[OffsetCheckpoint]("%s is corrupt", path), nil
	}
	file := OffsetCheckpoint{AboveZero: make(map[string]bool, count), Written: info.ModTime()}
	for line := range slices.Chunk(words[headerWords:], lineWords) {
		file.AboveZero[line[0]+"-"+line[1]] = line[2] != "0"
	}
	return evidence.Of(file), nil
}
