package raftlog

import (
	"path/filepath"
	"slices"
	"strings"

	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/snapshot"
)

// HasRecords reports whether the log in dir has records, or a snapshot of them. The zero checkpoint does not count. It
// reads no file, so it is cheap, also while a node runs. Errors are those of the disk.
func HasRecords(fsys disk.FS, dir string) (bool, error) {
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		return false, err
	}
	for _, e := range entries {
		if id, ok := snapshot.ParseName(e.Name()); ok && id != (snapshot.ID{}) {
			return true, nil
		}
		if _, ok := parseSegmentName(e.Name()); !ok {
			continue
		}
		// An error counts as records: a segment that a running node has just removed had records. The size of a
		// pipe or a device says nothing.
		if info, err := e.Info(); err != nil || info.Size() > 0 || !info.Mode().IsRegular() {
			return true, nil
		}
	}
	return false, nil
}

// Unused reports whether the log in dir is one that the node id has opened, and nothing more: it has no records, no
// snapshot, no vote, and no file that this package does not know. Errors are those of the disk.
func Unused(fsys disk.FS, dir string, id raft.NodeID) (bool, error) {
	if has, err := HasRecords(fsys, dir); has || err != nil {
		return false, err
	}
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		return false, err
	}
	for _, e := range entries {
		name := e.Name()
		_, isSegment := parseSegmentName(name)
		switch {
		case isSegment || name == PartitionMetadataName || isTemporary(name):
		case name == EpochStartsName:
			data, err := fsys.ReadFile(filepath.Join(dir, name))
			if err != nil {
				return false, err
			}
			if starts, err := DecodeEpochStarts(data); err != nil || len(starts) > 0 {
				return false, nil
			}
		case name == QuorumStateName:
			data, err := fsys.ReadFile(filepath.Join(dir, name))
			if err != nil {
				return false, err
			}
			if s, err := DecodeQuorumState(data); err != nil || s.Voted.NodeID != raft.None || slices.Contains(s.Voters, id) {
				return false, nil
			}
		default:
			return false, nil
		}
	}
	return true, nil
}

// isTemporary reports whether a file is a leftover, which Open removes.
func isTemporary(name string) bool {
	return strings.HasSuffix(name, partSuffix) || strings.HasSuffix(name, ".deleted") || strings.HasSuffix(name, ".tmp")
}
