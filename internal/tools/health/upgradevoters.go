package health

import (
	"fmt"
	"slices"

	"kstorage/features"
	"kstorage/internal/base/problem"
)

// StoppedVoters returns a problem that names the voters which have not fetched for WatchTime, or nil. A voter that has
// never fetched from this leader may be starting, so its silence begins with the series.
func (w *Watch) StoppedVoters() *problem.Problem {
	var stopped []int32
	for _, voter := range sortedVoters(w.Last) {
		silentSince := w.First.now()
		if voter.hasFetched() {
			silentSince = voter.LastFetch
		}
		if w.Last.now()-silentSince >= WatchTime.Milliseconds() {
			stopped = append(stopped, voter.NodeID)
		}
	}
	if stopped == nil {
		return nil
	}
	named := problem.Named("voter", stopped)
	return &problem.Problem{
		What: fmt.Sprintf("%s %s not fetch from the leader", named, problem.ForCount(stopped, "does", "do")),
		Fix:  fmt.Sprintf("check that %s %s, then repeat this command", named, problem.ForCount(stopped, "runs", "run")),
	}
}

// OldVoters returns a problem for each voter that keeps the quorum static, if one of the levels would make it dynamic.
func (v *View) OldVoters(levels []features.Level) (problems []*problem.Problem) {
	for _, n := range v.members() {
		if v.keepsStatic(n, levels) && !n.RunsNewerRelease() {
			problems = append(problems, &problem.Problem{
				What: fmt.Sprintf("voter %d has registered with Kafka %s, which keeps the quorum static", n.ID, n.release()),
				Fix:  "run it with Kafka 4.1 or newer, or with kstorage, then repeat this command",
			})
		}
	}
	return problems
}

// keepsStatic reports whether one of the levels would make the quorum dynamic, and a voter has registered with a
// release that never reports its support of that to the leader.
func (v *View) keepsStatic(n *Node, levels []features.Level) bool {
	isOld := !n.Newest.IsUnknown() && !n.CanMakeDynamic()
	return isOld && v.Votes(n.ID) && slices.ContainsFunc(levels, v.MakesDynamic)
}

// Holdup says whether a wait can end what blocks an upgrade. It can if only voters block, and none of them is seen to
// run the release that it has registered. Such a voter may be restarting with a new release, as at the end of a roll.
//
// Other nodes that block may be gone for good, so an upgrade does not wait for them.
type Holdup struct {
	Lasts  bool    // no wait helps
	Voters []int32 // the voters that must register first; nil if Lasts is set, or if no node is seen to block
}

// Holdup judges the nodes that block these levels.
func (v *View) Holdup(levels []features.Level) (h Holdup) {
	for _, n := range v.members() {
		_, hasUnsupported := n.firstUnsupported(levels)
		isOld := hasUnsupported || v.keepsStatic(n, levels)
		isUnregistered := v.Votes(n.ID) && v.HasAllRegistrations.IsYes() && n.Newest.IsUnknown()
		switch {
		case isOld && !v.mayRenewRegistration(n):
			return Holdup{Lasts: true}
		case isOld, isUnregistered:
			h.Voters = append(h.Voters, n.ID)
		}
	}
	return h
}

// mayRenewRegistration reports whether a node is a voter that may be about to register with a newer release.
func (v *View) mayRenewRegistration(n *Node) bool {
	mayBeNewer := n.Running.IsUnknown() || n.RunsNewerRelease()
	isFormerBroker := n.Broker.IsYes() && n.HasBrokerRole.IsNo() // nothing renews its registration as a broker
	return v.Votes(n.ID) && mayBeNewer && !isFormerBroker
}

// RunsNewerRelease reports whether a node is seen to run a newer release than it has registered.
func (n *Node) RunsNewerRelease() bool {
	running, responds := n.Running.Get()
	registered, _ := n.Newest.Get()
	return responds && running > registered
}

// awaited returns why a wait may make one of these targets possible, or "".
func (v *View) awaited(targets []*Target) string {
	for _, t := range targets {
		holdup := v.Holdup(t.Levels)
		switch {
		case holdup.Voters != nil:
			return fmt.Sprintf("%s %s not registered with a release that supports %v",
				problem.Named("voter", holdup.Voters), problem.ForCount(holdup.Voters, "has", "have"), t.Version)
		case !holdup.Lasts && t.LacksRegistration: // through a broker, only the refusal shows that
			return t.Refusal
		}
	}
	return ""
}
