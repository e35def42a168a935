package health

import (
	"fmt"
	"slices"
	"time"

	"kstorage/features"
	"kstorage/internal/base/evidence"
)

// Node is a broker, a controller or both.
type Node struct {
	ID              int32
	Broker          evidence.Fact // it is registered as a broker
	Controller      evidence.Fact // it is registered as a controller
	HasBrokerRole   evidence.Fact // its running process has reported that role
	Unfenced        evidence.Fact // no for a fenced broker, and for a node that is no broker
	ShuttingDown    evidence.Fact // it is in controlled shutdown
	Responds        evidence.Fact // its broker responds; unknown if this client reaches no broker at all
	AppliesMetadata evidence.Fact // its broker has applied all that was committed when the command began
	PortClosed      bool          // it, or a firewall, has refused or closed a connection of this client

	RegisteredAsMigrating bool // its broker has registered while it used ZooKeeper
	RunsWithZooKeeper     bool // its broker has responded, and uses ZooKeeper

	ControllerAddress, BrokerAddress evidence.Value[string] // from its registrations

	BrokerListeners []string       // all addresses of its broker that the client has seen
	UsableListeners []string       // those of them that have the security protocol of the client
	BrokerProbes    []Probe        // of these addresses; only for CanUnregisterBroker
	Shared          *SharedAddress // set if its clients reach another broker, or may do so

	Ranges evidence.Value[[]features.Range]         // the feature levels that it supports
	Newest evidence.Value[features.MetadataVersion] // its highest metadata.version, which may be unstable
	// Running is the highest metadata.version that its process has reported. It is above Newest if a registration is old.
	Running evidence.Value[features.MetadataVersion]
	// BrokerRanges is Ranges without the node's registration as a controller.
	BrokerRanges evidence.Value[[]features.Range]

	DynamicMinISR evidence.Value[int] // the dynamic min.insync.replicas for this broker alone, or NotSet
	File          evidence.Value[Settings]
}

// Settings are from the server.properties of a node. The metadata does not have them.
type Settings struct {
	MinISR         int
	AutoJoin       bool          // it is a controller that makes itself a voter
	FetchTimeout   time.Duration // also the pause between the steps of auto-join
	UnstableLevels bool          // unstable.feature.versions.enable

	ControllerListener string // the first of controller.listener.names, on which it connects to the voters
}

// Support records the ranges of a registration. A combined node has two registrations, and supports only the
// levels that both have.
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

// storesTopics reports whether the node is a Kafka broker. A kstorage broker stores no topics, and stays fenced beside
// Kafka brokers.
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

// outOfService returns why a broker cannot be counted on to lead partitions, or "". The text completes "broker N ...".
//
// A broker passes although these facts are unknown:
//
//   - ShuttingDown, which a client cannot learn from a broker. A controlled shutdown takes the broker out of the ISRs
//     at once, so the partitions show it.
//   - Responds and AppliesMetadata, if the client cannot reach the broker, or has not asked it. The client asks no
//     broker if the operator has given min.insync.replicas.
//   - Whether it is the broker that responds at a shared address. See brokerFaults and uncheckedAddressObstacles.
//   - AppliesMetadata of a broker that uses ZooKeeper. The controller sends it each change, and it reports no offset.
func (v *View) outOfService(n *Node) string {
	state := v.state(n)
	switch {
	case state == Down && n.IsFenced():
		return "is down and fenced"
	case state == Down && n.Unfenced.IsYes(): // it has crashed a moment ago, or it serves with outdated metadata
		return "fetches no metadata"
	case state != Up:
		return "is " + string(state)
	case !n.Unfenced.IsYes():
		return "may be fenced"
	case n.ShuttingDown.IsYes():
		return "is shutting down"
	case n.hasCopiedAddress():
		return "has a copied address"
	case n.Responds.IsNo():
		return "does not respond"
	case !v.Watch.IsCaughtUp(n.ID) || n.AppliesMetadata.IsNo(): // it would not learn of its election in time
		return "is behind in the metadata log"
	}
	return ""
}

// absence is the sentence about a broker that is out of service. If a shared address is to blame, ofAddress makes it.
func (v *View) absence(n *Node, ofAddress func(*SharedAddress) string) string {
	if address := v.addressToBlame(n); address != nil {
		return ofAddress(address)
	}
	return fmt.Sprintf("broker %d %s", n.ID, v.outOfService(n))
}

// minISR returns the min.insync.replicas that a broker applies to topics without their own. As in Kafka, the broker's
// dynamic value comes first, then the dynamic value for all brokers, then the broker's file. assumed is the value that
// the operator gives for that file, or NotSet.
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
	case assumed != NotSet: // it is not known which value applies, so the highest one counts; an unknown one is 0
		return evidence.Of(max(shared, file.MinISR, assumed))
	}
	return evidence.Missing[int]("the settings of broker %d could not be read", n.ID)
}

// FailedLeaders describes each broker that has failed, but leads partitions because it is not fenced yet. Those
// partitions may go offline next.
func (v *View) FailedLeaders() (findings []string) {
	leads := map[int32]bool{}
	if partitions, known := v.Partitions.Get(); known {
		for p := range partitions {
			leads[p.Leader] = true
		}
	}
	for _, n := range v.sortedNodes() {
		hasFailed := !v.Watch.IsUp(n.ID) || n.Responds.IsNo()
		if leads[n.ID] && hasFailed {
			findings = append(findings, fmt.Sprintf("broker %d %s, but is not fenced yet", n.ID, v.outOfService(n)))
		}
	}
	return findings
}

// MayNeverFence reports whether the leader may be Kafka 3.9, and no broker seems to run. A new leader of that
// release checks the sessions only once a broker has registered or sent a heartbeat.
func (v *View) MayNeverFence() bool {
	if v.metadataVersion().ExcludesZooKeeper() || v.leader().isKstorage() {
		return false
	}
	runsAsBroker := func(n *Node) bool {
		mayServe := n.Unfenced.IsYes() && !n.Responds.IsNo()
		return v.Watch.IsUp(n.ID) && (mayServe || !v.isController(n))
	}
	return !slices.ContainsFunc(v.sortedNodes(), runsAsBroker)
}
