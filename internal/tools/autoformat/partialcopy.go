package autoformat

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
)

// refusePartialCopies refuses a broker whose partitions were not completely moved out of the metadata directory, as
// after a full disk. As the leader, it would truncate the other replicas.
//
// It compares only before the first start with the new log.dirs. Afterwards, retention may shorten the right copy.
func (d directories) refusePartialCopies(view metadata.BrokerView) error {
	if len(d.contents[d.MetadataDir].unloaded) == 0 || !isRegistered(view, d.metadataID()) {
		return nil
	}
	var errs []error
	for _, r := range replicasOf(view) {
		if r.Directory(d.nodeID) != d.metadataID() || !d.hasUnloaded(r) {
			continue
		}
		for _, dir := range d.Dirs {
			if _, found := slices.BinarySearch(d.contents[dir.Path].partitions, r.name()); found {
				errs = append(errs, compareCopy(d.MetadataDir, dir.Path, r.name()))
			}
		}
	}
	return errors.Join(errs...)
}

// compareCopy returns an error unless the log directory to has as much of a partition as the directory from.
func compareCopy(from, to, partition string) error {
	original := disk.Join(from, partition)
	copied := disk.Join(to, partition)
	originalBytes, err := sizeOfSegments(original)
	if err != nil {
		return unreadable("a partition that was copied", from, err)
	}
	copiedBytes, err := sizeOfSegments(copied)
	if err != nil {
		return unreadable("a partition that was copied", to, err)
	}
	if copiedBytes >= originalBytes {
		return nil
	}
	return &problem.Problem{
		What:  fmt.Sprintf("%s is an incomplete copy of %s, which the broker has used last", copied, original),
		Where: fmt.Sprintf("its segments have %d of %d bytes", copiedBytes, originalBytes),
		Fix: fmt.Sprintf("before the broker starts, move %s out of all log directories, and run the command again",
			copied),
	}
}

func sizeOfSegments(partition string) (sizeBytes int64, err error) {
	entries, err := disk.OS.ReadDir(partition)
	if err != nil {
		return 0, err
	}
	for _, entry := range entries {
		if !strings.HasSuffix(entry.Name(), ".log") {
			continue
		}
		info, err := disk.OS.Stat(disk.Join(partition, entry.Name()))
		if err != nil {
			return 0, err
		}
		sizeBytes += info.Size()
	}
	return sizeBytes, nil
}
