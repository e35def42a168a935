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
	return int64(min(s.Bavail, math.MaxInt64/max(uint64(s.Bsize), 1)) * uint64(s.Bsize))
}
