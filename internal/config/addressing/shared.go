package addressing

import (
	"maps"
	"slices"
)

// Shared returns an address that several voters advertise, and the sorted ids of those voters. It returns "" if there
// is none. Of several such addresses, it returns that of the lowest id. An empty address or a wildcard matches none.
//
// Two voters never rightly advertise one address, whatever its host. A static quorum still elects a leader, because
// votes go to the entries. A dynamic quorum sends them to the advertised addresses, where one of the voters is missing.
func Shared(advertised map[int32]string) (address string, voters []int32) {
	return sharedExcept(advertised, IsWildcard)
}

// SharedOnceStored is Shared for the step to a dynamic quorum, which would store [::] like any other address.
func SharedOnceStored(advertised map[int32]string) (address string, voters []int32) {
	return sharedExcept(advertised, IsIPv4Wildcard)
}

func sharedExcept(advertised map[int32]string, isIgnored func(address string) bool) (address string, voters []int32) {
	ids := slices.Sorted(maps.Keys(advertised))
	for _, id := range ids {
		address = advertised[id]
		differs := func(other int32) bool { return !sameNode(advertised[other], address) }
		voters = slices.DeleteFunc(slices.Clone(ids), differs)
		if address != "" && !isIgnored(address) && len(voters) > 1 {
			return address, voters
		}
	}
	return "", nil
}
