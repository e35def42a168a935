package raft

import (
	"cmp"
	"slices"
)

// pendingFetch is a Fetch that the leader holds until there is something to return.
type pendingFetch struct {
	in        Received
	request   *FetchRequest
	expiresAt Millis // when its wait ends
	// isGathered makes it wait until expiresAt, whatever there is to return (gathersVoters).
	isGathered bool
}

// pendingFetches holds all waiting Fetches. There may be thousands, so adding one, finding the next deadline and
// checking whether a replica has one take no scan of the list.
type pendingFetches struct {
	list     []pendingFetch      // ordered by the end of the wait, then by arrival
	replicas map[ReplicaKey]bool // the replicas with a Fetch in the list; each has exactly one
}

func (p *pendingFetches) add(f pendingFetch) {
	i, _ := slices.BinarySearchFunc(p.list, f.expiresAt, func(f pendingFetch, by Millis) int {
		return cmp.Or(cmp.Compare(f.expiresAt, by), -1)
	})
	p.list = slices.Insert(p.list, i, f)
	if key := f.request.Replica; key.NodeID >= 0 { // a client that is no replica may have several
		if p.replicas == nil {
			p.replicas = map[ReplicaKey]bool{}
		}
		p.replicas[key] = true
	}
}

// deadline returns when the first wait ends, or never if nothing waits.
func (p *pendingFetches) deadline() Millis {
	if len(p.list) == 0 {
		return never
	}
	return p.list[0].expiresAt
}

// takeDue removes and returns a Fetch whose wait is over.
func (p *pendingFetches) takeDue(now Millis) (f pendingFetch, ok bool) {
	if p.deadline() > now {
		return f, false
	}
	f, p.list[0] = p.list[0], pendingFetch{}
	p.list = p.list[1:]
	delete(p.replicas, f.request.Replica)
	return f, true
}

// take removes and returns the Fetch of a replica.
func (p *pendingFetches) take(key ReplicaKey) (f pendingFetch, ok bool) {
	if !p.replicas[key] {
		return f, false
	}
	i := slices.IndexFunc(p.list, func(f pendingFetch) bool { return f.request.Replica == key })
	f = p.list[i]
	p.list = slices.Delete(p.list, i, i+1)
	delete(p.replicas, key)
	return f, true
}

// hasVoter reports whether a voter has a Fetch in the list. It scans the list, because under kraft.version 0 only the
// Fetch has a directory id.
func (p *pendingFetches) hasVoter(key ReplicaKey) bool {
	return slices.ContainsFunc(p.list, func(f pendingFetch) bool { return key.matches(f.request.Replica) })
}

// keep removes the Fetches for which the function returns false.
func (p *pendingFetches) keep(keep func(pendingFetch) bool) {
	p.list = slices.DeleteFunc(p.list, func(f pendingFetch) bool {
		kept := keep(f)
		if !kept {
			delete(p.replicas, f.request.Replica)
		}
		return !kept
	})
}
