package client

import (
	"context"
	"errors"
	"slices"
	"time"

	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// voterReportTime is how long a voter that fetches may take to register, and to report its versions to the leader.
const voterReportTime = 10 * time.Second

// releaseHint ends a progress line about a voter with an old registration. Through a broker, the client cannot see that
// a standby controller still runs that release, so the wait may be in vain.
func releaseHint(v *health.View) string {
	if v.ThroughController {
		return ""
	}
	return v.IfControllersServe("; with --bootstrap-controller, this command can see which release a voter runs")
}

// voterWait repeats an update that the leader refuses until it has heard from each voter. A voter registers after each
// start, and reports its support of kraft.version to each new leader, which takes Kafka some seconds.
//
// Unlike Kafka, whose tool fails. The wait only follows a refusal, so it never delays or stops another update. With
// Options.FullTimeout, it also covers a voter that is down.
type voterWait struct {
	cluster *Cluster
	levels  []features.Level
	kind    UpgradeType
	send    func() Outcome // sends the update that the user has asked for
	hint    string         // see releaseHint

	// mayHaveOldNodes is false if no release that lacks the levels can run in this cluster, and once a view has shown
	// no node with such a release.
	mayHaveOldNodes bool
	outcome         Outcome       // so far
	oldVoters       error         // of the last view
	watch           *health.Watch // nil until the leader has described the quorum
}

// run sends the update, and returns the last outcome. Only validations are repeated, so the end of the wait leaves no
// change in doubt.
func (w *voterWait) run(ctx context.Context) Outcome {
	w.outcome = w.send()
	if !slices.ContainsFunc(w.outcome.Refused, w.awaits) {
		return w.outcome
	}
	limited := w.cluster
	if !w.cluster.options.FullTimeout {
		limited = limited.limitedTo(voterReportTime)
	}
	err := limited.retry(ctx, updateTask, func(limitedCtx context.Context) error {
		refused, err := limited.Features().Update(limitedCtx, w.levels, w.kind, true)
		if err != nil {
			w.noteFailure(err)
			return nil
		}
		if slices.ContainsFunc(refused, w.awaits) {
			w.renewRefusals(refused)
		} else {
			w.outcome = w.send()
		}
		i := slices.IndexFunc(w.outcome.Refused, w.awaits)
		if i < 0 {
			return nil
		}
		keepsWaiting := w.findObstacle(limitedCtx, limited)
		if !keepsWaiting {
			return nil
		}
		refusal := w.outcome.Refused[i]
		if lacksLevel(refusal) {
			return pendingf("%v%s", refusal, w.hint)
		}
		return pendingError{refusal}
	})
	if err != nil || w.outcome.GaveUp { // the text of err adds nothing to the outcome
		w.outcome.GaveUp = true
		w.outcome.Obstacle = gaveUp(w.outcome.Obstacle)
	}
	return w.outcome
}

// awaits reports whether a refusal may end when the leader has heard from each voter. A voter that restarts with a new
// release has its old registration until then.
func (w *voterWait) awaits(refusal error) bool {
	mayBeOutdated := w.cluster.options.FullTimeout && w.mayHaveOldNodes && lacksLevel(refusal)
	return mayBeOutdated || awaitsVoter(refusal)
}

// noteFailure keeps the error of a validation, unless the end of the wait has caused it.
func (w *voterWait) noteFailure(err error) {
	if errors.Is(err, context.DeadlineExceeded) {
		w.outcome.GaveUp = true
	} else {
		w.outcome.Obstacle = err
	}
}

// renewRefusals takes the reasons of a validation, which may name another voter. Levels that Kafka 3.9 has changed stay
// without a reason.
func (w *voterWait) renewRefusals(refused []error) {
	for i, refusal := range refused {
		earlier := w.outcome.Refused[i]
		namedNode := awaitsVoter(earlier) || lacksLevel(earlier)
		if refusal != nil && namedNode {
			w.outcome.Refused[i] = refusal
		}
	}
}

// findObstacle asks which voters are at fault, and names them in the outcome, because Kafka has one text for new, old
// and stopped voters. What the client cannot see does not end the wait.
func (w *voterWait) findObstacle(ctx context.Context, c *Cluster) (keepsWaiting bool) {
	blockedForGood := w.surveyReleases(ctx, c)
	if blockedForGood {
		w.outcome.Obstacle = w.oldVoters
		return false
	}
	q, err := c.Quorum().askCommitted(ctx)
	if err != nil {
		return true
	}
	sameLeader := w.watch != nil && w.watch.Add(q)
	if !sameLeader {
		w.watch = health.NewWatch(q)
	}
	if stopped := w.watch.StoppedVoters(); stopped != nil {
		w.outcome.Obstacle = stopped
		w.outcome.GaveUp = !w.cluster.options.FullTimeout // the wait ends early
		return w.cluster.options.FullTimeout
	}
	w.outcome.Obstacle = w.oldVoters
	return true
}

// surveyReleases updates oldVoters and mayHaveOldNodes from a new view. That may show a node whose release blocks the
// levels, however long the wait is.
func (w *voterWait) surveyReleases(ctx context.Context, c *Cluster) (blockedForGood bool) {
	if !w.mayHaveOldNodes || slices.ContainsFunc(w.outcome.Refused, awaitsRegistration) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, c.Remaining()/2)
	defer cancel()
	v, leaderless, err := UpgradeSurvey("check the releases of the nodes").Run(ctx, c)
	if leaderless || errors.Is(err, context.DeadlineExceeded) {
		return false
	}
	if err != nil { // such as a missing permission
		w.mayHaveOldNodes = false
		return false
	}
	levels := w.effectiveLevels(v)
	release := LevelUpgrade{Levels: levels}.newRelease(v)
	if release != 0 && !v.HasAllRegistrations.IsYes() {
		needed := features.Level{Name: features.MetadataVersionName, Level: int16(release)}
		c.Features().validate(ctx, v, []features.Level{needed}) // a refusal adds the first old node to the view
	}
	w.oldVoters = problem.Join(v.OldVoters(levels))
	holdup := v.Holdup(levels)
	if !holdup.Lasts && holdup.Voters == nil && !remote.Expired(ctx) {
		w.mayHaveOldNodes = false
	}
	return holdup.Lasts
}

// effectiveLevels leaves out the levels that send has held back, or that it would hold back with this view. No voter
// blocks the other levels by lacking them.
func (w *voterWait) effectiveLevels(v *health.View) (levels []features.Level) {
	for i, l := range w.levels {
		isLeftOut := HeldBack(w.outcome.Refused[i]) != "" || v.Obstacle(l) != ""
		if !isLeftOut {
			levels = append(levels, l)
		}
	}
	return levels
}
