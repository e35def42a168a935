package disk

import "golang.org/x/sys/unix"

// blockBytes returns the unit of the counts of blocks. On Linux, Bsize is only the best size of a transfer, which can
// be far larger on a FUSE file system.
func blockBytes(s *unix.Statfs_t) uint64 { return uint64(s.Frsize) }
