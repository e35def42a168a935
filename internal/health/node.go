package health

import (
	"slices"
	"time"

	"kstorage/features"
	"kstorage/internal/evidence"
)

// Node is a broker, a controller or both.
type Node struct {
	ID                 int32
	Broker, Controller evidence.Fact // it is registered as such
	Unfenced           evidence.Fact // no for a fenced broker, and for a node that is no broker
	ShuttingDown       evidence.Fact // it is in controlled shutdown
	Responds           evidence.Fact // as a broker; no only if this client reaches other brokers
	AppliesMetadata    evidence.Fact // its broker serves all that was committed when the command began

	ControllerAddress, BrokerAddress evidence.Value[string] // as it has registered them

	Ranges evidence.Value[[]features.Range]         // the levels that it supports
	Newest evidence.Value[features.MetadataVersion] // the highest one that it supports, which may be unstable

	DynamicMinISR evidence.Value[int] // the dynamic min.insync.replicas for this broker alone, or NotSet
	File          evidence.Value[Settings]
}

// Settings are from the server.properties of a node. The metadata does not have them.
type Settings struct {
	MinISR         int
	AutoJoin       bool          // it is a controller that makes itself a voter
	FetchTimeout   time.Duration // also the pause between the steps of auto-join
	UnstableLevels bool          // unstable.feature.versions.enable
}

// Support records the ranges of a registration. A combined node has two, and supports what both do.
func (n *Node) Support(ranges []features.Range) {
	merged := slices.Clone(ranges)
	if earlier, known := n.Ranges.Get(); known {
		for i, r := range merged {
			other := features.RangeOf(earlier, r.Name)
			merged[i].Min = max(r.Min, other.Min)
			merged[i].Max = min(r.Max, other.Max)
		}
	}
	n.Ranges = evidence.Of(merged)
	if newest := features.RangeOf(merged, features.MetadataVersionName).Max; newest > 0 {
		n.Newest = evidence.Of(features.MetadataVersion(newest))
	}
}

func (n *Node) isKstorage() bool {
	ranges, known := n.Ranges.Get()
	return known && features.RangeOf(ranges, features.ClusterIDName).Max > 0
}

// storesTopics is false for a kstorage broker, which stays fenced beside Kafka brokers.
func (n *Node) storesTopics() bool { return n.Broker.IsYes() && !n.isKstorage() }

// IsFenced reports whether the node is known to be a fenced broker.
func (n *Node) IsFenced() bool { return n.Broker.IsYes() && n.Unfenced.IsNo() }

// state is Up, Down or Fenced.
func (v *View) state(n *Node) NodeState {
	switch {
	case !v.Watch.IsUp(n.ID):
		return Down
	case n.IsFenced():
		return Fenced
	}
	return Up
}

// outOfService returns why a broker cannot be counted on to lead partitions, or "".
//
// Two facts pass while they are unknown. A broker does not show a controlled shutdown, but that takes the broker out of
// the ISRs at once. A client that reaches no broker, or is given the minimum, does not know which brokers respond.
func (v *View) outOfService(n *Node) string {
	switch state := v.state(n); {
	case state == Down && n.IsFenced():
		return "is down and fenced"
	case state != Up:
		return "is " + string(state)
	case !n.Unfenced.IsYes():
		return "may be fenced"
	case n.ShuttingDown.IsYes():
		return "is shutting down"
	case n.Responds.IsNo():
		return "does not respond"
	case !v.Watch.IsCaughtUp(n.ID) || n.AppliesMetadata.IsNo(): // it would not learn that it leads
		return "is behind in the metadata log"
	}
	return ""
}

// minISR returns the min.insync.replicas of a broker for topics without their own. assumed is the value that the
// operator gives for the broker's file, or NotSet.
func (v *View) minISR(n *Node, assumed int) evidence.Value[int] {
	own, ownKnown := n.DynamicMinISR.Get()
	shared, sharedKnown := v.DefaultMinISR.Get()
	file, fileKnown := n.File.Get()
	switch {
	case ownKnown && own != NotSet:
		return evidence.Of(own)
	case ownKnown && sharedKnown && shared != NotSet:
		return evidence.Of(shared)
	case ownKnown && sharedKnown && fileKnown:
		return evidence.Of(max(file.MinISR, assumed))
	case assumed != NotSet:
		return evidence.Of(max(shared, file.MinISR, assumed))
	}
	return evidence.Missing[int]("the settings of broker %d could not be read", n.ID)
}
