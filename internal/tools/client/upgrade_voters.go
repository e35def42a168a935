package client

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/internal/tools/health"
)

// voterReportTime is how long a voter that fetches may take to register, and to report its versions to the leader.
const voterReportTime = 10 * time.Second

// voterWait repeats an update that the leader refuses until it has heard from each voter. A voter registers after its
// start, and reports its support of kraft.version to each new leader, which takes Kafka some seconds.
//
// Unlike Kafka, whose tool fails. The wait only follows a refusal, so it never delays or stops another update.
type voterWait struct {
	cluster *Cluster
	levels  []features.Level
	kind    UpgradeType
	wait    bool           // the user has passed --wait
	send    func() Outcome // sends the update that the user has asked for
	view    *health.View   // from before an upgrade; nil for a downgrade

	outcome     Outcome       // so far
	watch       *health.Watch // nil until the leader has described the quorum
	sawReleases bool          // the client has looked for old voters
}

// usesFullTimeout reports whether the user has asked for a wait, which then also covers a voter that is down.
func (w *voterWait) usesFullTimeout() bool { return w.wait || w.cluster.options.FullTimeout }

// run sends the update, and returns the last outcome. Only validations are repeated, so the end of the wait leaves no
// change in doubt.
func (w *voterWait) run(ctx context.Context) Outcome {
	w.outcome = w.send()
	if !slices.ContainsFunc(w.outcome.Refused, awaitsVoter) {
		return w.outcome
	}
	limited := *w.cluster // shares the connections
	if !w.usesFullTimeout() && limited.Remaining() > voterReportTime {
		limited.deadline = time.Now().Add(voterReportTime)
	}
	// The error of retry adds nothing to the outcome.
	limited.retry(ctx, updateTask, func(limitedCtx context.Context) error {
		refused, err := limited.Features().Update(limitedCtx, w.levels, w.kind, true)
		if err != nil {
			w.noteFailure(err)
			return nil
		}
		if slices.ContainsFunc(refused, awaitsVoter) {
			w.renewRefusals(refused)
		} else {
			w.outcome = w.send()
		}
		i := slices.IndexFunc(w.outcome.Refused, awaitsVoter)
		if i < 0 || !w.mayPass(limitedCtx, &limited) {
			return nil
		}
		return pendingError{w.outcome.Refused[i]}
	})
	return w.outcome
}

// noteFailure keeps the error of a validation, unless the end of the wait has caused it.
func (w *voterWait) noteFailure(err error) {
	if !errors.Is(err, context.DeadlineExceeded) {
		w.outcome.Obstacle = err
	}
}

// renewRefusals takes the reasons of a validation, which may name another voter. Levels that Kafka 3.9 has changed stay
// without a reason.
func (w *voterWait) renewRefusals(refused []error) {
	for i, refusal := range refused {
		if refusal != nil && awaitsVoter(w.outcome.Refused[i]) {
			w.outcome.Refused[i] = refusal
		}
	}
}

// mayPass reports whether the wait goes on. It names the voters at fault in the outcome, because Kafka has one text for
// new, old and stopped voters. What the client cannot see does not end the wait.
func (w *voterWait) mayPass(ctx context.Context, c *Cluster) bool {
	if w.kind == Upgrade && !w.sawReleases && slices.ContainsFunc(w.outcome.Refused, awaitsSupport) {
		w.sawReleases = true
		if old := w.oldVoters(ctx, c); old != nil {
			w.outcome.Obstacle = old
			return false
		}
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
		return w.usesFullTimeout()
	}
	w.outcome.Obstacle = nil
	return true
}

// oldVoters returns an error if the registrations show voters that cannot make the quorum dynamic.
func (w *voterWait) oldVoters(ctx context.Context, c *Cluster) error {
	versions := features.Versions()
	first := versions[slices.IndexFunc(versions, features.UpgradesQuorum)]
	needed := features.Level{Name: features.MetadataVersionName, Level: int16(first)}
	if !w.view.Raises(needed) { // no older release can run in this cluster
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, c.Remaining()/2)
	defer cancel()
	v, _, err := UpgradeSurvey("check the releases of the voters").Run(ctx, c)
	if err != nil {
		return nil
	}
	if !v.HasAllRegistrations.IsYes() {
		c.Features().validate(ctx, v, []features.Level{needed}) // a refusal adds the first old node to the view
	}
	return problem.Join(v.OldVoters())
}

// awaitRegistrations waits until each voter is listed or no longer expected, and until the leader misses no
// registration. It reports whether that has happened in time. Through a broker, only the leader's refusal shows a
// missing registration, so the client validates the present metadata.version.
func awaitRegistrations(ctx context.Context, c *Cluster, v *health.View) bool {
	present := []features.Level{v.Level(features.MetadataVersionName)}
	listing := newListingCheck(c)
	err := c.retry(ctx, updateTask, func(ctx context.Context) error {
		n, err := c.discovery.responsible(ctx)
		if err != nil {
			return err
		}
		if c.options.Controllers {
			if _, err := listing.check(ctx, n); err != nil { // the next plan names a voter that has not registered
				return err
			}
		}
		return c.Features().checkRegistered(ctx, n, present)
	})
	return err == nil
}

// checkRegistered returns an error if the cluster would refuse the levels because a voter has not registered.
func (f Features) checkRegistered(ctx context.Context, n Node, levels []features.Level) error {
	q := updateRequest(levels, Upgrade, true, f.cluster.options.Settings.RequestTimeout)
	response, err := ask[*kmsg.UpdateFeaturesResponse](ctx, f.cluster, n, q)
	if err != nil {
		return err
	}
	refused, err := f.refusals(n, levels, response)
	if i := slices.IndexFunc(refused, awaitsRegistration); i >= 0 {
		return pendingError{refused[i]}
	}
	return err
}
