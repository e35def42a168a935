package recovery

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/listener"
	"kstorage/internal/raft"
)

// steadyTime is how long a position must stay the same. A leader appends a record every half second, so a broker that
// has one moves on meanwhile.
const steadyTime = time.Second

// maxCallers bounds the memory that clients can use up.
const maxCallers = 10_000

// Hearing is what the callers of the controller's address have said. In the zero value, no node has called.
type Hearing struct {
	Fetchers []Fetcher
	Voters   []Caller // they have asked for a vote, or announced an epoch
	Foreign  []Caller // they belong to another cluster
	// Err says why calls may have been missed. The positions then count only against a recovery.
	Err error
}

// Caller is a node that has called.
type Caller struct {
	NodeID    int32
	Host      string // its IP address
	ClusterID string
}

func compareCallers(a, b Caller) int {
	return cmp.Or(cmp.Compare(a.NodeID, b.NodeID), cmp.Compare(a.Host, b.Host))
}

// Fetcher is one disk that has sent Fetch. Several may have the same node id.
type Fetcher struct {
	Caller
	End      raft.EpochEnd // the furthest position that it has sent
	Epoch    raft.Epoch    // the highest one that it knows
	Steady   bool          // its last position was the same for steadyTime
	Advanced bool          // it has got records between two calls

	directoryID uuid.UUID
	last        raft.EpochEnd
	since       time.Time // when it first sent last
}

// compareEnds orders logs as an election does.
func compareEnds(a, b raft.EpochEnd) int {
	return cmp.Or(cmp.Compare(a.Epoch, b.Epoch), cmp.Compare(a.EndOffset, b.EndOffset))
}

// add takes a call that has arrived at the time now. Tools and empty nodes lack a node id or a cluster id.
func (h *Hearing) add(call listener.Call, clusterID string, now time.Time) {
	nodeID, hasNode := call.NodeID.Get()
	id, hasCluster := call.ClusterID.Get()
	if !hasNode || !hasCluster {
		return
	}
	if len(h.Fetchers)+len(h.Voters)+len(h.Foreign) >= maxCallers {
		h.Err = errors.New("too many nodes call this address")
		return
	}
	caller := Caller{nodeID, call.Host, id}
	end, isFetch := call.LogEnd.Get()
	switch {
	case id != clusterID:
		h.Foreign = withCaller(h.Foreign, caller)
	case isOfVoter(call.API):
		h.Voters = withCaller(h.Voters, caller)
	case isFetch:
		h.fetcher(caller, call.DirectoryID, end, now).add(end, call.Epoch, now)
	}
}

func isOfVoter(api kmsg.Key) bool {
	return api == kmsg.Vote || api == kmsg.BeginQuorumEpoch || api == kmsg.EndQuorumEpoch
}

func withCaller(callers []Caller, c Caller) []Caller {
	if slices.Contains(callers, c) {
		return callers
	}
	return append(callers, c)
}

// fetcher returns the entry of a disk. A new entry begins with end.
func (h *Hearing) fetcher(c Caller, directoryID uuid.UUID, end raft.EpochEnd, now time.Time) *Fetcher {
	i := slices.IndexFunc(h.Fetchers, func(f Fetcher) bool { return f.Caller == c && f.directoryID == directoryID })
	if i < 0 {
		i = len(h.Fetchers)
		h.Fetchers = append(h.Fetchers, Fetcher{Caller: c, End: end, directoryID: directoryID, last: end, since: now})
	}
	return &h.Fetchers[i]
}

func (f *Fetcher) add(end raft.EpochEnd, epoch raft.Epoch, now time.Time) {
	if compareEnds(end, f.last) > 0 {
		f.Advanced = true
	}
	if compareEnds(end, f.End) > 0 {
		f.End = end
	}
	if end != f.last { // a broker that restarts may have lost its tail
		f.last = end
		f.since = now
	}
	f.Steady = now.Sub(f.since) >= steadyTime
	f.Epoch = max(f.Epoch, epoch, end.Epoch)
}

// furthest returns the furthest fetcher of each node id, in the order of the ids.
func (h Hearing) furthest() []Fetcher {
	fetchers := slices.Clone(h.Fetchers)
	slices.SortFunc(fetchers, func(a, b Fetcher) int {
		return cmp.Or(cmp.Compare(a.NodeID, b.NodeID), -compareEnds(a.End, b.End), cmp.Compare(a.Host, b.Host))
	})
	return slices.CompactFunc(fetchers, func(a, b Fetcher) bool { return a.NodeID == b.NodeID })
}

// Position is where the metadata log of a running broker ends.
type Position struct {
	NodeID    int32  `json:"nodeId"`
	Host      string `json:"host"`
	Epoch     int32  `json:"epoch"` // of the last record
	EndOffset int64  `json:"endOffset"`
}

// Positions returns the furthest position of each node id.
func (h Hearing) Positions() []Position {
	positions := []Position{}
	for _, f := range h.furthest() {
		positions = append(positions, Position{f.NodeID, f.Host, int32(f.End.Epoch), int64(f.End.EndOffset)})
	}
	return positions
}
