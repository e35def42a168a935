package replica

import (
	"sync/atomic"

	"kstorage/features"
	"kstorage/internal/kraft/controller"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
)

// View is what a node knows of its cluster. It never changes, so any goroutine may read it.
type View struct {
	Leader        raft.LeaderChanged
	LastLeader    raft.NodeID   // the latest leader, which clients are sent to; raft.None: none was known yet
	Voters        []int32       // the latest set, committed or not
	StaticVoters  []raft.Voter  // controller.quorum.voters; nil once the quorum is dynamic
	AwaitedVoters []raft.NodeID // the voters that must respond before this unformatted node is a voter
	ClusterID     string        // "" as long as the node does not know it
	Image         *metadata.Image
	Levels        []features.Level // finalized, kraft.version too
	CaughtUp      bool             // the image has a metadata.version, and all that the leader is known to have committed
	Loaded        bool             // the node has caught up at least once
	Downgrading   bool             // the cluster has left 4.4-KIP1262, but the files of this node have not
	KeepsVersion2 bool             // an offline data directory has a meta.properties that Kafka cannot read

	replaced chan struct{}
}

// Replaced returns a channel that is closed when there is a newer view.
func (v *View) Replaced() <-chan struct{} { return v.replaced }

// ControllerAddress returns where this node sends its requests to the active controller, or "" if it knows none. As in
// Kafka, that is the leader's entry in controller.quorum.voters if the quorum is static, whatever the leader
// advertises. A node without such an entry uses the address from which it fetches.
func (v *View) ControllerAddress() string {
	for _, voter := range v.StaticVoters {
		if voter.Key.NodeID == v.Leader.LeaderID {
			return voter.Endpoints[0].Address()
		}
	}
	if v.Leader.LeaderID == raft.None || v.Leader.Endpoint.Host == "" {
		return ""
	}
	return v.Leader.Endpoint.Address()
}

// KafkaCanRead reports whether a Kafka node can read the log and the snapshots of this node, up to the image.
func (v *View) KafkaCanRead() bool {
	return !v.Downgrading && !v.Image.MetadataVersion().SupportsClusterID()
}

// Announce returns the features with which this node registers, given those of its registration in the image. due
// reports that it must register again, to report that it has finished a downgrade.
func (v *View) Announce(supported, registered []features.Range) (ranges []features.Range, due bool) {
	return controller.Announce(supported, registered, v.CaughtUp && v.KafkaCanRead() && !v.KeepsVersion2)
}

// Views holds the newest view. The zero value has none.
type Views struct{ newest atomic.Pointer[View] }

// Load returns the newest view.
func (v *Views) Load() *View { return v.newest.Load() }

// Publish replaces the newest view. Only one goroutine may call it.
func (v *Views) Publish(next View) {
	old := v.Load()
	next.replaced = make(chan struct{})
	wasLoaded := old != nil && old.Loaded
	next.Loaded = next.CaughtUp || wasLoaded
	v.newest.Store(&next)
	if old != nil {
		close(old.replaced)
	}
}
