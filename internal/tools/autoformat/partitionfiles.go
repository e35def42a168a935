package autoformat

import (
	"errors"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/parallel"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/storage/raftlog"
	"kstorage/metaprops"
)

// This file looks into the partitions of a broker. After a reboot, each of them costs reads from its disk, and the
// broker's start waits for them. So one pass serves all checks, and reads all log directories at once, as Kafka does.

// readersPerDisk is how many partitions of one log directory are read at a time. A network volume is slow for each
// request, but serves several at once.
const readersPerDisk = 4

// partitionFiles is what the files of a partition show.
type partitionFiles struct {
	lacksTopicID  bool   // it has records, but no partition.metadata
	unclosedIndex string // see unclosedIndex
}

// withPartitionFiles returns the directories with what the files in their partitions show.
func (d directories) withPartitionFiles() directories {
	contents := parallel.Map(d.Dirs, d.readPartitionsIn)
	d.contents = maps.Clone(d.contents)
	for i, dir := range d.Dirs {
		d.contents[dir.Path] = contents[i]
	}
	return d
}

func (d directories) readPartitionsIn(dir metaprops.Dir) content {
	c := d.contents[dir.Path]
	if dir.State == metaprops.Failed { // Kafka loads none of them
		return c
	}
	names := slices.DeleteFunc(slices.Clone(c.partitions), isGivenUp)
	read := readAfterCleanShutdown
	c.allClosed = has(c.entries, named(logdir.CleanShutdownName)).IsYes()
	if !c.allClosed {
		read = readAfterCrash
		names = slices.DeleteFunc(names, func(name string) bool { return !d.listsRecordsOf(name) })
	}
	c.withoutTopicID = nil
	for i, files := range readPartitions(dir.Path, names, read) {
		if files.lacksTopicID {
			c.withoutTopicID = append(c.withoutTopicID, names[i])
		}
		if files.unclosedIndex != "" {
			c.allClosed = false
		}
	}
	return c
}

// readPartitions calls read for the paths of some partitions in a log directory, and keeps their order.
func readPartitions(dir string, names []string, read func(dir, partition string) partitionFiles) []partitionFiles {
	files := make([]partitionFiles, len(names))
	var readers sync.WaitGroup
	for first := range readersPerDisk {
		readers.Go(func() {
			for i := first; i < len(names); i += readersPerDisk {
				files[i] = read(dir, disk.Join(dir, names[i]))
			}
		})
	}
	readers.Wait()
	return files
}

// readAfterCleanShutdown needs the listing of a partition for the repair, and the listing shows partition.metadata too.
// A partition that cannot be listed shows nothing, because Kafka then takes the disk offline.
func readAfterCleanShutdown(dir, partition string) partitionFiles {
	entries, err := disk.OS.ReadDir(partition)
	if err != nil {
		return partitionFiles{}
	}
	hasTopicID := slices.ContainsFunc(entries, named(raftlog.PartitionMetadataName))
	return partitionFiles{
		lacksTopicID:  !hasTopicID && hasRecords(partition, entries),
		unclosedIndex: unclosedIndex(dir, partition, entries),
	}
}

// readAfterCrash lists no healthy partition. Kafka recovers its indexes by itself.
func readAfterCrash(_, partition string) partitionFiles {
	_, err := disk.OS.Stat(disk.Join(partition, raftlog.PartitionMetadataName))
	if !errors.Is(err, fs.ErrNotExist) {
		return partitionFiles{}
	}
	entries, _ := disk.OS.ReadDir(partition)
	return partitionFiles{lacksTopicID: hasRecords(partition, entries)}
}

// hasRecords reports whether a partition has a segment that is not empty. Kafka writes partition.metadata only before
// the first record, so a follower that has skipped ahead to its leader's first offset may rightly lack that file.
func hasRecords(partition string, entries []fs.DirEntry) bool {
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		return strings.HasSuffix(e.Name(), ".log") && sizeOf(disk.Join(partition, e.Name())) > 0
	})
}
