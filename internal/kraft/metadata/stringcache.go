package metadata

import (
	"hash/maphash"
	"sync"
)

// recentStrings is the cache of shared, indexed by the hash of the string. A small cluster has few distinct lists of
// replicas, which all fit. With racks and several disks, most lists are unique, so a table of all of them, such as that
// of package unique, would cost more time and memory than it saves.
var (
	recentStrings [1 << 14]recentString
	recentSeed    = maphash.MakeSeed()
)

type recentString struct {
	mutex sync.Mutex
	hash  uint64 // saves most misses from reading value, which is rarely in the processor's cache
	value string
}

// maxSharedBytes limits the memory that the cache can keep alive.
const maxSharedBytes = 256

// shared returns b as a string. It allocates nothing if the cache has an equal one.
func shared(b []byte) string {
	if len(b) == 0 || len(b) > maxSharedBytes {
		return string(b)
	}
	hash := maphash.Bytes(recentSeed, b)
	recent := &recentStrings[hash%uint64(len(recentStrings))]
	recent.mutex.Lock()
	defer recent.mutex.Unlock()
	if recent.hash != hash || recent.value != string(b) {
		recent.hash = hash
		recent.value = string(b)
	}
	return recent.value
}
