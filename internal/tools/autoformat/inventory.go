package autoformat

import (
	"errors"
	"io/fs"
	"slices"

	"github.com/google/uuid"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/evidence"
	"kstorage/internal/base/kafkaid"
	"kstorage/metaprops"
)

func list(path string) (evidence.Value[[]fs.DirEntry], error) {
	entries, err := disk.OS.ReadDir(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return evidence.Missing[[]fs.DirEntry]("%s: %s", path, disk.Reason(err)), err
	}
	return evidence.Of(entries), nil
}

// has reports whether a listing has a matching entry.
func has(listing evidence.Value[[]fs.DirEntry], matches func(fs.DirEntry) bool) evidence.Fact {
	entries, known := listing.Get()
	if !known {
		return evidence.Unknown("%s", listing.Reason())
	}
	return evidence.Is(slices.ContainsFunc(entries, matches))
}

func named(name string) func(fs.DirEntry) bool {
	return func(e fs.DirEntry) bool { return e.Name() == name }
}

// hasLog reports whether the directory has any file of a metadata log.
func (c content) hasLog() evidence.Fact { return has(c.log, func(fs.DirEntry) bool { return true }) }

// hasPartition reports whether Kafka loads a partition from the directory.
func (c content) hasPartition(name string) bool {
	_, found := slices.BinarySearch(c.partitions, name)
	return found
}

func (d directories) metadata() metaprops.Dir {
	return d.Dirs[slices.IndexFunc(d.Dirs, func(dir metaprops.Dir) bool { return dir.Path == d.MetadataDir })]
}

func (d directories) metadataID() uuid.UUID { return uuid.UUID(d.metadata().Properties.DirectoryID) }

// usable returns the directories that are formatted, and that can be read.
func (d directories) usable() []metaprops.Dir {
	return slices.DeleteFunc(d.In(metaprops.Formatted), func(dir metaprops.Dir) bool {
		return d.contents[dir.Path].entries.IsUnknown()
	})
}

// dataDirs returns the paths of the directories of log.dirs that are in a state.
func (d directories) dataDirs(state metaprops.State) (paths []string) {
	for _, dir := range d.In(state) {
		if d.contents[dir.Path].forData {
			paths = append(paths, dir.Path)
		}
	}
	return paths
}

// failedDisks counts the directories that are listed, but cannot be read. A broker keeps their replicas offline.
func (d directories) failedDisks() int {
	return len(d.Dirs) - len(d.usable()) - len(d.In(metaprops.Empty))
}

// hasID reports whether a usable directory of log.dirs has this id.
func (d directories) hasID(id uuid.UUID) bool {
	return slices.ContainsFunc(d.usable(), func(dir metaprops.Dir) bool {
		return uuid.UUID(dir.Properties.DirectoryID) == id && d.contents[dir.Path].forData
	})
}

// lacksDisk reports whether more of these directory ids are absent than the failed disks can have.
func (d directories) lacksDisk(ids []uuid.UUID) bool {
	absent := map[uuid.UUID]bool{}
	for _, id := range ids {
		if !absent[id] && !kafkaid.Reserved(id) && !d.hasID(id) {
			absent[id] = true
		}
	}
	return len(absent) > d.failedDisks()
}

// hasTopicData reports whether any directory is known to have a partition, even one that Kafka does not load.
func (d directories) hasTopicData() bool {
	return slices.ContainsFunc(d.Dirs, func(dir metaprops.Dir) bool {
		c := d.contents[dir.Path]
		return len(c.partitions) > 0 || len(c.unloaded) > 0
	})
}
