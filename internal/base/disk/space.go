package disk

import (
	"math"

	"golang.org/x/sys/unix"
)

func (osFS) FreeBytes(name string) int64 {
	var s unix.Statfs_t
	if unix.Statfs(name, &s) != nil || s.Blocks == 0 { // some FUSE file systems report no size
		return math.MaxInt64
	}
	return availableBytes(&s)
}

func availableBytes(s *unix.Statfs_t) int64 {
	size := blockBytes(s)
	return int64(min(s.Bavail, math.MaxInt64/max(size, 1)) * size)
}
