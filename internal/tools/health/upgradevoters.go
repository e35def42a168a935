package health

import (
	"fmt"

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

// OldVoters returns a problem for each voter whose release is known to keep the quorum static. Such a voter never
// reports its support of kraft.version 1 to the leader.
func (v *View) OldVoters() (problems []*problem.Problem) {
	for _, voter := range sortedVoters(v.Watch.Last) {
		n := v.Node(voter.NodeID)
		running, responds := n.stable(n.Running)
		wasUpgraded := responds && features.UpgradesQuorum(running)
		if n.Newest.IsUnknown() || n.CanMakeDynamic() || wasUpgraded {
			continue
		}
		problems = append(problems, &problem.Problem{
			What: fmt.Sprintf("voter %d has registered with Kafka %s, which keeps the quorum static", n.ID, n.release()),
			Fix:  "run it with Kafka 4.1 or newer, or with kstorage, then repeat this command",
		})
	}
	return problems
}
