package recovery

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/tools/listener"
)

// steadyTime is how long the position of a broker must stay the same. A leader appends a record every half second, so
// the position of a broker with a leader changes within this time.
//
// Two calls are enough, however far apart they are: a leader in between would have moved the position. A steady
// position does not expire while the command waits for other brokers, because a large cluster would never have all
// calls fresh at once. The wait ends with a call, which shows that at least one broker still has no leader.
const steadyTime = time.Second

// maxCallers bounds the memory that clients can use up.
const maxCallers = 10_000

// Hearing is what the calls to the controller's address have shown. A call is a request of another node. In the zero
// value, no node has called.
type Hearing struct {
	Fetchers []Fetcher
	Voters   []Caller // they have asked for a vote, or announced an epoch
	Foreign  []Caller // they belong to another cluster
	// Err says why calls may have been missed. The positions can then still forbid a recovery, but not permit one.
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

// Fetcher is a node that has sent Fetch. Nodes on different machines or disks are different fetchers, even if they have
// the same node id.
type Fetcher struct {
	Caller
	End       raft.EpochEnd // the furthest position that it has sent
	Epoch     raft.Epoch    // the highest epoch that it knows of
	Steady    bool          // its last position was the same for steadyTime
	Advanced  bool          // its log has grown between two calls
	Restarted bool          // one of its calls came from a process that has started during the outage

	directoryID uuid.UUID
	last        raft.EpochEnd // the position in its latest call
	since       time.Time     // of the first call with that position
}

// isEmpty reports whether the log of the fetcher has no records.
func (f Fetcher) isEmpty() bool { return f.End.EndOffset == 0 }

// compareEnds orders logs as an election does.
func compareEnds(a, b raft.EpochEnd) int {
	return cmp.Or(cmp.Compare(a.Epoch, b.Epoch), cmp.Compare(a.EndOffset, b.EndOffset))
}

// add records a call that has arrived at the time now. It ignores tools and unformatted nodes, which send no node id or
// no cluster id.
func (h *Hearing) add(call listener.Call, clusterID string, now time.Time) {
	nodeID, hasNode := call.NodeID.Get()
	id, hasCluster := call.ClusterID.Get()
	if !hasNode || !hasCluster {
		return
	}
	if len(h.Fetchers)+len(h.Voters)+len(h.Foreign) >= maxCallers {
		h.Err = errors.New("too many different nodes send requests to this address")
		return
	}
	caller := Caller{NodeID: nodeID, Host: call.Host, ClusterID: id}
	end, isFetch := call.LogEnd.Get()
	switch {
	case id != clusterID:
		h.Foreign = withCaller(h.Foreign, caller)
	case isOfVoter(call.API):
		h.Voters = withCaller(h.Voters, caller)
	case isFetch:
		f := h.fetcher(caller, call.DirectoryID, end, now)
		f.add(end, call.Epoch, now)
		f.Restarted = f.Restarted || call.Restarted
	}
}

// isOfVoter reports whether only a voter sends requests of this API.
func isOfVoter(api kmsg.Key) bool {
	return api == kmsg.Vote || api == kmsg.BeginQuorumEpoch || api == kmsg.EndQuorumEpoch
}

func withCaller(callers []Caller, c Caller) []Caller {
	if slices.Contains(callers, c) {
		return callers
	}
	return append(callers, c)
}

// fetcher returns the entry of a caller with a directory id. If there is none, it adds one at the position end.
func (h *Hearing) fetcher(c Caller, directoryID uuid.UUID, end raft.EpochEnd, now time.Time) *Fetcher {
	i := slices.IndexFunc(h.Fetchers, func(f Fetcher) bool { return f.Caller == c && f.directoryID == directoryID })
	if i < 0 {
		i = len(h.Fetchers)
		h.Fetchers = append(h.Fetchers, Fetcher{Caller: c, End: end, directoryID: directoryID, last: end, since: now})
	}
	return &h.Fetchers[i]
}

// add records a Fetch with a position and the sender's epoch.
func (f *Fetcher) add(end raft.EpochEnd, epoch raft.Epoch, now time.Time) {
	if compareEnds(end, f.last) > 0 {
		f.Advanced = true
	}
	if compareEnds(end, f.End) > 0 {
		f.End = end
	}
	if end != f.last { // it may also move back: a broker that restarts can lose the end of its log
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
		return cmp.Or(cmp.Compare(a.NodeID, b.NodeID), compareEnds(b.End, a.End), cmp.Compare(a.Host, b.Host))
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
		positions = append(positions, Position{
			NodeID:    f.NodeID,
			Host:      f.Host,
			Epoch:     int32(f.End.Epoch),
			EndOffset: int64(f.End.EndOffset),
		})
	}
	return positions
}
