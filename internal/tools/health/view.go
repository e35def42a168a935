// Package health judges a running cluster: whether it is healthy, whether a node can stop or be unregistered, whether
// the voters can change, and how far the feature levels can be raised. Package client gathers the evidence, and this
// package does no IO.
//
//	evidence                           verdicts
//	View, if a leader responds         Status, Stop, Registrations, Plan
//	Census, if no leader responds      Outage
//
// Three rules hold for every verdict:
//
//   - A node is up if it leads, or if it fetches the metadata log while the command runs. See Watch.
//   - A voter counts for an election only if it also accepts connections. See Probe.
//   - What the client could not see is unknown, in the types of package evidence. Where a guard passes although
//     something is unknown, a comment says why, and docs/upgrade.md names the case.
//
// # How the evidence is read
//
//   - A node is up if it fetches twice while the command runs. Once is too few, because a Kafka leader records a
//     waiting Fetch again when it responds, even if the sender has died meanwhile.
//   - A node is down after 3 seconds without these fetches. One response of the leader counts for at most a second of
//     that time, because a late response says nothing about the other nodes. format --auto uses the same rule.
//   - A broker that is silent but not fenced may still lead partitions, so Stop does not treat it as already stopped.
//   - A broker's list of the partitions is used only after that broker has itself shown that it has caught up. The
//     leader knows only what some process with that node id has fetched.
//   - If a broker has a copy of another broker's advertised.listeners, the other broker responds at its address.
//     Kafka's responses do not say which broker has sent them. So the client asks there for the settings of the
//     expected broker id, which any other broker refuses. The broker with the copied address may stop even if it is the
//     last replica in sync, because its followers cannot catch up until it restarts with its own address. Stop allows
//     that only if a controller has listed all listeners of that broker. If the client cannot ask, the brokers that
//     share the address are counted as one.
//   - If the timeout interrupts the client while it gathers a View, the client discards that View, so that a timeout
//     never turns into a success. Each warning describes the View that gave the verdict.
//   - Without a leader, a controller is treated as lost only if it reports an empty disk. A silent one may still have
//     its disk.
//   - Whether a change of the voters has succeeded is read from the voter set, not from the response. A leader can
//     append the change and resign. Its successor can then commit the change, and refuses a repeated request.
package health

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/google/uuid"

	"kstorage/features"
	"kstorage/internal/base/evidence"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/tools/election"
)

// View is what a command has seen of a cluster with a leader: its quorum, nodes and feature levels. Package client
// gathers it, and this package judges it. Without a leader, the command has only a Census.
type View struct {
	Watch     *Watch
	Addresses []Address        // what each bootstrap address reports, if there are several
	Probes    []Probe          // of the voters that are up, if there are several voters
	Levels    []features.Level // the finalized levels above 0, by name
	Nodes     map[int32]*Node

	// Connection is how the user has named the cluster, for the commands in fixes.
	Connection shell.Target
	// KafkaConnection is the same for Kafka's tools, which cannot take a node's configuration.
	KafkaConnection   shell.Target
	ThroughController bool
	// Request is how the user has asked for an upgrade.
	Request UpgradeRequest

	Migration Migration // from ZooKeeper

	// HasAllRegistrations says whether Nodes includes all registered nodes. That needs the metadata log.
	HasAllRegistrations evidence.Fact
	// HasFencedBrokers says whether Nodes includes all fenced brokers. A broker of Kafka 3.9 does not list them, so its
	// client sees only those that are replicas of a partition.
	HasFencedBrokers evidence.Fact
	// Advertised is known only for a static quorum, and only through a controller.
	Advertised evidence.Value[Advertised]
	// Step is set only for an upgrade that makes the quorum dynamic.
	Step DynamicStep
	// DefaultMinISR is the dynamic min.insync.replicas for all brokers, or NotSet.
	DefaultMinISR evidence.Value[int]
	// ConfigsDenied is set if the user lacks the permission to read a min.insync.replicas that the view needs.
	ConfigsDenied bool
	// StoreRefusal is set if the cluster has refused to validate MinISRToStore.
	StoreRefusal *StoreRefusal
	// Partitions is known if the client has seen all partitions. The iterator may reuse the Partition that it yields.
	Partitions evidence.Value[iter.Seq[*Partition]]
	// Offline has the partitions without a leader, with their logs, if the survey has asked for them.
	Offline []election.Partition
	// Unseen has warnings about what the client could not see, and why.
	Unseen []string
}

// NotSet is the known value of a min.insync.replicas that is not configured.
const NotSet = 0

// Partition is the state of a partition.
type Partition struct {
	Topic         string
	ID, Leader    int32
	Replicas, ISR metadata.Brokers
	Adding        evidence.Value[int] // how many of the replicas a reassignment is adding
	MinISR        evidence.Value[int] // of the topic, or NotSet
}

// Address is what the node at a bootstrap address reports about its cluster.
type Address struct {
	Address   string
	ClusterID evidence.Value[string]
	Quorum    evidence.Value[*Quorum]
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

// Level returns the finalized level of a feature.
func (v *View) Level(name string) features.Level { return LevelOf(v.Levels, name) }

// VersionIn returns the metadata.version among the levels, or 0.
func VersionIn(levels []features.Level) features.MetadataVersion {
	return features.MetadataVersion(LevelOf(levels, features.MetadataVersionName).Level)
}

// LevelOf returns the level of a feature, or level 0 if levels lacks the feature.
func LevelOf(levels []features.Level, name string) features.Level {
	if i := slices.IndexFunc(levels, func(l features.Level) bool { return l.Name == name }); i >= 0 {
		return levels[i]
	}
	return features.Level{Name: name}
}

// SetLevels records the levels that a node reports. It takes kraft.version from the voters in q, because the reported
// level may be wrong: see Quorum.Dynamic. q is nil if the voters are not known.
func (v *View) SetLevels(finalized []features.Level, q *Quorum) {
	dynamic := q != nil && q.Dynamic()
	v.Levels = []features.Level{}
	for _, l := range finalized {
		withoutEffect := l.Name == features.KRaftVersionName && !dynamic
		if l.Level != 0 && !withoutEffect {
			v.Levels = append(v.Levels, l)
		}
	}
	if dynamic && v.Level(features.KRaftVersionName).Level == 0 {
		v.Levels = append(v.Levels, features.Level{Name: features.KRaftVersionName, Level: 1})
	}
	slices.SortFunc(v.Levels, func(a, b features.Level) int { return strings.Compare(a.Name, b.Name) })
}

func (v *View) metadataVersion() features.MetadataVersion { return VersionIn(v.Levels) }

// Votes reports whether a voter has this node id.
func (v *View) Votes(id int32) bool {
	_, ok := v.Watch.Last.Voter(id)
	return ok
}

func (v *View) isStaticVoter(id int32) bool { return v.Votes(id) && !v.Watch.Last.Dynamic() }

func (v *View) leader() *Node { return v.Node(v.Watch.Last.LeaderID) }

// HasNodeDown reports whether no process fetches under the node id of a voter or a broker.
func (v *View) HasNodeDown() bool {
	isDown := func(voter Replica) bool { return !v.Watch.IsUp(voter.NodeID) }
	return slices.ContainsFunc(v.Watch.Last.Voters, isDown) || len(v.brokersDown()) > 0
}

func (v *View) brokersDown() (ids []int32) {
	for _, n := range v.sortedNodes() {
		if n.Broker.IsYes() && !v.Watch.IsUp(n.ID) {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// Split is the function Split for the leader of the view and the bootstrap addresses.
func (v *View) Split() *problem.Problem {
	q := v.Watch.Last
	leader := Address{ClusterID: evidence.Of(q.ClusterID), Quorum: evidence.Of(q)}
	return Split(append([]Address{leader}, v.Addresses...))
}

// Split returns a problem if two addresses have responded as different clusters, else nil. An address that does not
// respond, or denies a request, is no problem here, because its node may just be down.
func Split(addresses []Address) *problem.Problem {
	var first Address // the first cluster id that is known, and the first quorum
	var others []string
	for _, a := range addresses {
		id, hasID := a.ClusterID.Get()
		q, hasQuorum := a.Quorum.Get()
		if first.ClusterID.IsUnknown() {
			first.ClusterID = a.ClusterID
		}
		firstID, _ := first.ClusterID.Get()
		firstQuorum, hasFirstQuorum := first.Quorum.Get()
		switch {
		case hasID && id != firstID:
			others = append(others, fmt.Sprintf("%s belongs to cluster %s", a.Address, id))
		case !hasFirstQuorum:
			first.Quorum = a.Quorum
		case hasQuorum && !firstQuorum.sameQuorum(q):
			others = append(others, fmt.Sprintf("%s belongs to another quorum with the same cluster id (%s)",
				a.Address, problem.Named("voter", nodeIDs(q.Voters))))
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

// distrustLeader returns a problem if a node that the leader reports as down may be up, else nil. Such a node may
// follow another leader.
func (v *View) distrustLeader() *problem.Problem {
	if split := v.Split(); split != nil {
		return split
	}
	voters := v.Watch.Last.Voters
	if v.Watch.HasMajority(voters) {
		return nil
	}
	down := v.Watch.Silent(voters)
	return &problem.Problem{
		What: "no majority follows the leader: " + namedAre("voter", down) + " down",
		Fix:  problem.ForCount(down, "start this voter", "start these voters"),
	}
}

// sameQuorum reports whether other describes this quorum, perhaps before or after an election. That holds if the leader
// of other is a voter or the leader of q.
func (q *Quorum) sameQuorum(other *Quorum) bool {
	twoLeadersInOneEpoch := other.LeaderEpoch == q.LeaderEpoch && other.LeaderID != q.LeaderID
	if twoLeadersInOneEpoch {
		return false
	}
	ownLeader, _ := q.Leader()
	otherLeader, _ := other.Leader()
	return otherLeader.sameNode(ownLeader) || slices.ContainsFunc(q.Voters, otherLeader.sameNode)
}

// sameNode reports whether two replicas are one node. A static voter has no directory id, so its address stands in.
func (r Replica) sameNode(other Replica) bool {
	if r.DirectoryID == uuid.Nil || other.DirectoryID == uuid.Nil {
		return r.NodeID == other.NodeID && slices.Equal(r.Endpoints, other.Endpoints)
	}
	return r.key() == other.key()
}
