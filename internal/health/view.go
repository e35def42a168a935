// Package health judges a running cluster: whether it is healthy, whether a node can stop or be unregistered, whether
// the voters can change, and how far the feature levels can be raised.
//
//	package client --fetches--> View --pure functions--> Status, Stop, Registrations, Plan
//
// Two rules hold for every verdict:
//
//   - A node is up if it leads, or if it fetches the metadata log while the command runs. See Watch.
//   - What the client could not see never counts as good. A View says what is missing from it.
package health

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"kstorage/features"
	"kstorage/internal/metadata"
	"kstorage/internal/problem"
)

// View is what a client has seen of a cluster with a leader.
type View struct {
	Watch     *Watch
	Addresses []Address        // what each bootstrap address reports, if there are several
	Levels    []features.Level // the finalized levels above 0, by name
	Nodes     map[int32]*Node

	// Complete is set if the client has read the metadata log. Nodes then has every registration, and every dynamic
	// value of min.insync.replicas is known.
	Complete bool
	// FencedUnlisted is set if the broker does not list fenced brokers, as in Kafka 3.9. Only replicas reveal one.
	FencedUnlisted bool
	// DefaultMinISR is the dynamic min.insync.replicas for all brokers; 0: none, or not seen.
	DefaultMinISR int
	// Partitions is nil if the client has not seen all of them. A Partition is valid until the next one.
	Partitions iter.Seq[*Partition]
	// Unseen says what the client could not see, and why.
	Unseen []string
}

// Node is a broker, a controller or both. An observer whose role is not known is neither.
type Node struct {
	ID                 int32
	Broker, Controller bool // with View.Complete: it is registered as such
	Fenced             bool // a broker that is fenced
	Stopping           bool // a broker in controlled shutdown
	Unreachable        bool // a broker that does not respond, although this client can reach brokers

	Ranges []features.Range         // the levels that it supports; nil: not seen
	Newest features.MetadataVersion // the highest one that it supports; 0: not seen

	DynamicMinISR int       // the dynamic min.insync.replicas for this broker alone; 0: none, or not seen
	File          *Settings // nil: not seen
}

// Settings are from the server.properties of a node. The metadata does not have them.
type Settings struct {
	MinISR       int
	AutoJoin     bool          // it is a controller that makes itself a voter
	FetchTimeout time.Duration // also the pause between the steps of auto-join
}

// Partition is the state of a partition.
type Partition struct {
	Topic         string
	ID, Leader    int32
	Replicas, ISR metadata.Brokers
	MinISR        int // of the topic; 0: the broker's applies; UnknownMinISR: not seen
}

// UnknownMinISR stands for the configuration of a topic that the client could not read.
const UnknownMinISR = -1

// Address is what the node at a bootstrap address reports about its cluster.
type Address struct {
	Address   string
	ClusterID string  // "": it does not respond
	Quorum    *Quorum // nil: it does not respond, or has no leader
}

// Node returns the entry of a node, and adds it if there is none.
func (v *View) Node(id int32) *Node {
	if v.Nodes == nil {
		v.Nodes = map[int32]*Node{}
	}
	if v.Nodes[id] == nil {
		v.Nodes[id] = &Node{ID: id}
	}
	return v.Nodes[id]
}

func (v *View) sortedNodes() []*Node {
	return slices.SortedFunc(maps.Values(v.Nodes), func(a, b *Node) int { return cmp.Compare(a.ID, b.ID) })
}

// Support records the ranges of a registration. A combined node has two, and supports what both do.
func (n *Node) Support(ranges []features.Range) {
	merged := append([]features.Range{}, ranges...)
	if n.Ranges != nil {
		for i, r := range merged {
			other := features.RangeOf(n.Ranges, r.Name)
			merged[i].Min, merged[i].Max = max(r.Min, other.Min), min(r.Max, other.Max)
		}
	}
	n.Ranges = merged
	n.Newest = features.MetadataVersion(features.RangeOf(merged, features.MetadataVersionName).Max)
}

func (n *Node) isKstorage() bool { return features.RangeOf(n.Ranges, features.ClusterIDName).Max > 0 }

// storesTopics is false for a kstorage broker, which stays fenced beside Kafka brokers.
func (n *Node) storesTopics() bool { return n.Broker && !n.isKstorage() }

// Level returns the finalized level of a feature.
func (v *View) Level(name string) features.Level { return LevelOf(v.Levels, name) }

// LevelOf returns the level of a feature, or level 0 if it is not among these.
func LevelOf(levels []features.Level, name string) features.Level {
	if i := slices.IndexFunc(levels, func(l features.Level) bool { return l.Name == name }); i >= 0 {
		return levels[i]
	}
	return features.Level{Name: name}
}

// SetLevels records the levels that a node reports, but takes kraft.version from the voters: see Quorum.Dynamic. q is
// nil if they are not known.
func (v *View) SetLevels(finalized []features.Level, q *Quorum) {
	v.Levels = slices.DeleteFunc(append([]features.Level{}, finalized...), func(l features.Level) bool {
		return l.Level == 0 || l.Name == features.KRaftVersionName && (q == nil || !q.Dynamic())
	})
	if q != nil && q.Dynamic() && v.Level(features.KRaftVersionName).Level == 0 {
		v.Levels = append(v.Levels, features.Level{Name: features.KRaftVersionName, Level: 1})
	}
	slices.SortFunc(v.Levels, func(a, b features.Level) int { return strings.Compare(a.Name, b.Name) })
}

func (v *View) metadataVersion() features.MetadataVersion {
	return features.MetadataVersion(v.Level(features.MetadataVersionName).Level)
}

func (v *View) votes(id int32) bool {
	_, ok := v.Watch.Last.Voter(id)
	return ok
}

func (v *View) leader() *Node { return v.Node(v.Watch.Last.LeaderID) }

// minISR returns the min.insync.replicas of a broker for topics without their own; 0: not known. assumed is the value
// that the operator gives for the broker's file, or 0.
func (v *View) minISR(n *Node, assumed int) int {
	switch {
	case n.DynamicMinISR > 0:
		return n.DynamicMinISR
	case v.DefaultMinISR > 0 && (v.Complete || n.File != nil):
		return v.DefaultMinISR
	case n.File != nil:
		return max(n.File.MinISR, assumed)
	case assumed > 0:
		return max(v.DefaultMinISR, assumed)
	}
	return 0
}

// Split returns a problem if the bootstrap addresses belong to several clusters, else nil.
func (v *View) Split() *problem.Problem {
	q := v.Watch.Last
	var others []string
	for _, a := range v.Addresses {
		switch {
		case a.ClusterID != "" && a.ClusterID != q.ClusterID:
			others = append(others, fmt.Sprintf("%s belongs to cluster %s", a.Address, a.ClusterID))
		case a.Quorum != nil && !q.sameQuorum(a.Quorum):
			others = append(others, fmt.Sprintf("%s belongs to another quorum with the same cluster id (voters %v)",
				a.Address, nodeIDs(a.Quorum.Voters)))
		}
	}
	if others == nil {
		return nil
	}
	return &problem.Problem{
		What: "the addresses are not one cluster: " + strings.Join(others, ", "),
		Fix:  "check the addresses; each controller that was formatted with --standalone is a cluster of its own",
	}
}

// doubt returns why the leader's report that a node is down cannot be trusted, or nil.
func (v *View) doubt() *problem.Problem {
	if split := v.Split(); split != nil || v.Watch.HasMajority(v.Watch.Last.Voters) {
		return split
	}
	return &problem.Problem{
		What: fmt.Sprintf("no majority follows the leader: the voters %v are down", v.Watch.Silent(v.Watch.Last.Voters)),
		Fix:  "start these voters",
	}
}

// sameQuorum reports whether other describes this quorum, perhaps before or after an election.
func (q *Quorum) sameQuorum(other *Quorum) bool {
	leader, _ := other.Leader()
	if other.LeaderEpoch == q.LeaderEpoch && other.LeaderID != q.LeaderID {
		return false
	}
	own, _ := q.Leader()
	return slices.ContainsFunc(append(slices.Clone(q.Voters), own), func(v Replica) bool {
		if v.DirectoryID == uuid.Nil || leader.DirectoryID == uuid.Nil { // only its address identifies a static voter
			return v.NodeID == leader.NodeID && slices.Equal(v.Endpoints, leader.Endpoints)
		}
		return v.key() == leader.key()
	})
}
