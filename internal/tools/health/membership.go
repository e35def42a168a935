package health

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/google/uuid"

	"kstorage/internal/base/kafkaid"
	"kstorage/internal/base/problem"
)

// The kinds of refusal of a change to the voters or the registrations. A *problem.Problem wraps them.
var (
	ErrNotVoter      = errors.New("not a voter")      // no voter has the node id
	ErrInvalidChange = errors.New("invalid change")   // the leader would refuse it for another reason
	ErrNoMajority    = errors.New("no live majority") // the change would stop the quorum
	ErrTooEarly      = errors.New("too early")        // the obstacle ends by itself, or when a node has started
)

// finding returns a refusal without What, which the caller sets to the change that it has tried.
func finding(kind error, format string, args ...any) *problem.Problem {
	return &problem.Problem{Where: fmt.Sprintf(format, args...), Err: kind}
}

func (r Replica) directoryText() string {
	if r.DirectoryID == uuid.Nil {
		return "of a static quorum (controller.quorum.voters)"
	}
	return "with directory id " + kafkaid.String(r.DirectoryID)
}

// Without returns the voters after a removal, or why the leader would refuse it.
func (q *Quorum) Without(id int32, directoryID uuid.UUID) ([]Replica, *problem.Problem) {
	voter, found := q.Voter(id)
	switch {
	case !found:
		return nil, finding(ErrNotVoter, "it is not a voter; %s", listAll("voter", nodeIDs(q.Voters)))
	case voter.DirectoryID != directoryID || !q.Dynamic():
		return nil, finding(ErrInvalidChange, "it is a voter %s", voter.directoryText())
	case len(q.Voters) == 1:
		return nil, finding(ErrInvalidChange, "it is the only voter")
	}
	return slices.DeleteFunc(slices.Clone(q.Voters), func(v Replica) bool { return v.NodeID == id }), nil
}

// With returns the voters after an addition, or why the leader would refuse it.
func (q *Quorum) With(id int32, directoryID uuid.UUID) ([]Replica, *problem.Problem) {
	for _, old := range q.Voters {
		isStatic := old.DirectoryID == uuid.Nil
		if old.NodeID == id || isStatic {
			return nil, finding(ErrInvalidChange, "node %d is a voter %s", old.NodeID, old.directoryText())
		}
	}
	return append(slices.Clone(q.Voters), Replica{NodeID: id, DirectoryID: directoryID}), nil
}

// CheckMajority returns a problem unless a majority of these voters is up. A Kafka leader does not check that.
func (w *Watch) CheckMajority(voters []Replica) *problem.Problem {
	if w.HasMajority(voters) {
		return nil
	}
	quorum := problem.ForCount(voters, "a quorum of only ", "the ") + problem.Named("voter", nodeIDs(voters))
	p := finding(ErrNoMajority, "%s would have no live majority: no fetch from %s in %v",
		quorum, problem.Named("node", w.Silent(voters)), WatchTime)
	p.Fix = "nothing was changed; start the controllers that do not fetch, or remove those voters first"
	return p
}

// CheckReplacement returns why the voter old must not be removed in favour of its successor with a new directory. The
// watch must have lasted all of WatchTime, unless old is up.
func (w *Watch) CheckReplacement(old Replica, directoryID uuid.UUID) *problem.Problem {
	if w.state(old) != Down {
		p := finding(ErrInvalidChange, "the voter %s is up, so its disk is not lost", old.directoryText())
		p.Fix = "nothing was changed; stop that controller, or give the new one another node.id"
		return p
	}
	remaining, p := w.Last.Without(old.NodeID, old.DirectoryID)
	if p != nil {
		return p
	}
	successorCaughtUp := slices.ContainsFunc(w.Last.Observers, func(r Replica) bool {
		return r.NodeID == old.NodeID && r.DirectoryID == directoryID && w.state(r) == Up
	})
	if !successorCaughtUp {
		p := finding(ErrTooEarly, "the controller with directory id %s has not caught up with the leader",
			kafkaid.String(directoryID))
		p.Fix = "nothing was changed; start the controller, or check its log"
		return p
	}
	return w.CheckMajority(remaining)
}

// Registrations says in which roles a node is registered, or may be.
type Registrations struct{ Broker, Controller bool }

// UnregisterWayOut is the advice for a controller that a Kafka leader cannot unregister.
const UnregisterWayOut = "start a controller of the new release with this node.id, formatted with " +
	"--no-initial-controllers and without auto-join: it replaces the old registration with one of the new release\n" +
	"then stop that controller; once metadata.version is 4.4-IV2, it can be unregistered"

// staticVoterWayOut is the advice for a static voter that is gone. The quorum cannot become dynamic without that voter.
const staticVoterWayOut = "replace it under the same node.id, because a static quorum cannot remove a voter: " +
	`see "A controller of a static quorum" in docs/replace-a-disk.md`

// CanUnregister returns the registrations of a node that is gone, or why they must stay. The watch must have lasted all
// of WatchTime, unless the node is up. force skips only the check that the broker has no replicas.
func CanUnregister(v *View, id int32, force bool) (Registrations, *problem.Problem) {
	n := cmp.Or(v.Nodes[id], &Node{ID: id})
	refuse := func(kind error, why, fix string) (Registrations, *problem.Problem) {
		return Registrations{}, &problem.Problem{Where: why, Fix: fix, Err: kind}
	}
	if p := v.distrustLeader(); p != nil {
		return refuse(ErrInvalidChange, p.What, p.Fix)
	}
	registered := n.Broker.IsYes() || n.Controller.IsYes()
	switch {
	case v.Watch.IsUp(id) && v.needsDowntime(id):
		return refuse(ErrInvalidChange, "it is up",
			v.brokerOnlyHint(n)+"do not stop it yet, because the quorum needs its vote: see docs/controllers.md")
	case v.Watch.IsUp(id):
		return refuse(ErrInvalidChange, "it is up", v.brokerOnlyHint(n)+"stop it first")
	case v.isStaticVoter(id):
		return refuse(ErrInvalidChange, "it is a voter", v.brokerOnlyHint(n)+"if it is gone, "+staticVoterWayOut+
			"\nto remove it, start it and make the quorum dynamic first: see docs/dynamic-quorum.md")
	case v.Votes(id):
		return refuse(ErrInvalidChange, "it is a voter",
			v.brokerOnlyHint(n)+"remove it first: "+v.removeCommand(id))
	case v.HasAllRegistrations.IsYes() && !registered:
		return refuse(ErrInvalidChange, "it is not registered", v.fixUnknownNode())
	}
	if !force {
		const forceHint = "only if its replicas are lost for good, or other brokers have all their records, pass --force"
		partitions, known := v.Partitions.Get()
		if !known {
			return refuse(ErrInvalidChange, v.partitionsUnseen(), forceHint)
		}
		replicas := replicasOn(partitions, id)
		mayBeBroker := !n.Broker.IsNo()
		if mayBeBroker && replicas.Count > 0 {
			return refuse(ErrInvalidChange, "it has replicas of "+replicas.describe("partition"),
				"reassign these partitions to other brokers\n"+forceHint)
		}
	}
	if n.Broker.IsYes() && !n.Unfenced.IsNo() {
		return refuse(ErrTooEarly, "it does not fetch, but is not fenced yet", "check that the broker has stopped")
	}
	return Registrations{Broker: !n.Broker.IsNo(), Controller: !n.Controller.IsNo()}, nil
}

func replicasOn(partitions iter.Seq[*Partition], id int32) (t Tally) {
	for p := range partitions {
		if p.Replicas.Contains(id) {
			t.add(p)
		}
	}
	return t
}

func (v *View) fixUnknownNode() string {
	return "to list the registered nodes, run: " + v.Connection.Kfeatures("plan").String()
}

func (v *View) removeCommand(id int32) string {
	return v.Connection.Kstorage("quorum", "remove-controller", "--controller-id", fmt.Sprint(id)).String()
}
