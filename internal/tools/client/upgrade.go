package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/features"
	"kstorage/internal/base/evidence"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// UpgradeSurvey is the view that a plan needs.
func UpgradeSurvey(doing string) Survey {
	return Survey{Doing: doing, Registrations: true, Settings: true, Upgrade: true}
}

// ViewBeforeUpgrade returns as much of a view as the warnings and View.StaysStatic need for these levels. Most
// upgrades need only the present levels. What it cannot see beyond those is no error: the user has named the levels.
func (f Features) ViewBeforeUpgrade(
	ctx context.Context, levels []features.Level, request health.StepRequest,
) (*health.View, error) {
	c := f.cluster
	d, err := f.describe(ctx, updateTask, AnyNode)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, c.Remaining()/2)
	defer cancel()
	v := &health.View{Connection: c.options.Connection, Step: health.DynamicStep{Request: request}}
	v.SetLevels(d.Levels, nil)
	if slices.ContainsFunc(levels, v.MakesDynamic) {
		q, _ := c.Quorum().Describe(ctx)
		v.SetLevels(d.Levels, q)
	}
	needsNodes := slices.ContainsFunc(levels, v.EnablesELR) || v.SkipsVoterCheck(versionIn(levels))
	if !needsNodes && !slices.ContainsFunc(levels, v.MakesDynamic) {
		return v, nil
	}
	survey := UpgradeSurvey("check the cluster before the upgrade")
	survey.Registrations = needsNodes
	survey.Settings = needsNodes
	full, _, err := survey.Run(ctx, c)
	if err != nil {
		v.Unseen = []string{strings.ReplaceAll(err.Error(), "\n", "; ")}
		return v, nil
	}
	c.addStep(ctx, full, levels, request)
	return full, nil
}

// Raise is what kfeatures upgrade is asked to do.
type Raise struct {
	Levels       []features.Level
	ValidateOnly bool
	Warn         func(string) // is called if the step to a dynamic quorum needs another warning than the view shows
}

// Run sends the upgrade, and waits if the leader has not heard from each voter yet. v is from ViewBeforeUpgrade or
// PlanLatest.
func (r Raise) Run(ctx context.Context, c *Cluster, v *health.View) Outcome {
	send := func() Outcome { return r.send(ctx, c.Features(), v) }
	wait := voterWait{cluster: c, levels: r.Levels, kind: Upgrade, send: send, mayHaveOldNodes: r.newRelease(v) != 0}
	return wait.run(ctx)
}

// newRelease returns the metadata.version of the oldest release that can carry out the upgrade. It returns 0 if the
// cluster has that level already, because every node then runs such a release.
func (r Raise) newRelease(v *health.View) features.MetadataVersion {
	needed := versionIn(r.Levels)
	if slices.ContainsFunc(r.Levels, v.MakesDynamic) {
		needed = max(needed, features.FirstWith(features.UpgradesQuorum))
	}
	if !v.Raises(features.Level{Name: features.MetadataVersionName, Level: int16(needed)}) {
		return 0
	}
	return needed
}

// send judges kraft.version by the voter set. It does not send that level if the leader would accept it without effect,
// or if the advertised addresses are an obstacle.
func (r Raise) send(ctx context.Context, f Features, v *health.View) (o Outcome) {
	i := slices.IndexFunc(r.Levels, v.MakesDynamic)
	if i < 0 {
		return f.update(ctx, r.Levels, Upgrade, r.ValidateOnly)
	}
	if why := v.StaysStatic(r.Levels[i]); why != "" {
		return r.sendWithout(ctx, f, i, why)
	}
	// Unlike Kafka: its controller makes the quorum dynamic for good before it checks the other levels. So the request
	// is validated first. Only Kafka 3.9 accepts a part of a request, and that release changes no voters.
	o = f.update(ctx, r.Levels, Upgrade, true)
	if o.Err == nil && o.Refused[i] == nil {
		// The view may be older than the registration of a voter, for which the leader has waited.
		current, err := f.cluster.askStep(ctx, v.Step.Request)
		if err != nil {
			return Outcome{Err: err}
		}
		if why := v.JudgeStep(current); why != "" {
			return r.sendWithout(ctx, f, i, why)
		}
		if warning := current.Warning(r.Levels[i]); warning != v.Step.Warning(r.Levels[i]) {
			r.Warn(warning)
		}
	}
	acceptsAny := slices.Contains(o.Refused, nil)
	if r.ValidateOnly || !acceptsAny {
		return o
	}
	o = f.update(ctx, r.Levels, Upgrade, false)
	if o.Err == nil {
		o.Refused[i] = f.confirmDynamic(ctx, v, o.Refused[i])
	}
	return o
}

// sendWithout sends all levels but kraft.version, which has the index i, and refuses that one for a reason.
func (r Raise) sendWithout(ctx context.Context, f Features, i int, why string) (o Outcome) {
	if others := slices.Concat(r.Levels[:i], r.Levels[i+1:]); len(others) > 0 {
		o = f.update(ctx, others, Upgrade, r.ValidateOnly)
	}
	if o.Err == nil {
		o.Refused = slices.Insert(o.Refused, i, error(staticError(why)))
	}
	return o
}

// confirmDynamic returns nil if an upgrade has made the quorum dynamic, and else why it has not. refusal is the
// leader's response for kraft.version, which may be wrong either way: an older node can register after the validation.
func (f Features) confirmDynamic(ctx context.Context, v *health.View, refusal error) error {
	q, err := f.votersAfterUpgrade(ctx)
	switch {
	case err != nil && refusal != nil:
		return sentence(fmt.Sprintf("%v (The quorum may be dynamic anyway. The voters are not confirmed: %s)",
			refusal, reasons(err)))
	case err != nil:
		return sentence("The request was accepted, but the voters are not confirmed: " + reasons(err))
	case q.Dynamic():
		return nil
	case refusal != nil:
		return refusal
	case v.Node(q.LeaderID).CanMakeDynamic():
		return sentence(fmt.Sprintf("The quorum stays static: node %d has accepted the request without changing "+
			"the voters, although its release can do that. See its log, and run the command again.", q.LeaderID))
	}
	return staticError(fmt.Sprintf("node %d has accepted the request without changing the voters; %s",
		q.LeaderID, health.LeaderNeeded))
}

// votersAfterUpgrade describes the quorum once it shows the effect of an upgrade. Kafka's leader sends a refusal up to
// half a second before it appends the voters. So a static quorum counts only after the leader has committed a later
// record, or after health.WatchTime, because an idle leader may append none.
func (f Features) votersAfterUpgrade(ctx context.Context) (q *health.Quorum, err error) {
	start := time.Now()
	var first *health.Quorum
	err = f.cluster.retry(ctx, task{doing: "confirm the voters"}, func(ctx context.Context) (err error) {
		q, err = f.cluster.Quorum().askLeader(ctx)
		if err != nil {
			return err
		}
		first = cmp.Or(first, q)
		leader, _ := first.Leader()
		if q.Dynamic() || q.HighWatermark > leader.LogEndOffset || time.Since(start) >= health.WatchTime {
			return nil
		}
		return pendingf("node %d may still append the voters", q.LeaderID)
	})
	return q, err
}

// staticError is the reason why kraft.version cannot be raised, with the way out.
type staticError string

func (e staticError) Error() string { return "The quorum stays static: " + string(e) + "." }

// StaysStatic reports whether a refusal of Raise concerns only the step to a dynamic quorum: the leader is too old for
// it, or the advertised addresses are an obstacle.
func StaysStatic(refusal error) bool { return errors.As(refusal, new(staticError)) }

// sentence is a refusal of this client, which stands where Kafka's tool prints that of the cluster.
type sentence string

func (s sentence) Error() string { return string(s) }

// Validate asks by validate-only requests which of the targets the cluster accepts, up to the first that also the view
// allows. A refusal names a node with its range, which Validate adds to the view: a broker does not show the
// registrations. The error is for a cluster that did not decide, or did not let this user ask.
func (f Features) Validate(ctx context.Context, v *health.View, targets ...*health.Target) error {
	for _, t := range targets {
		if v.HasAllRegistrations.IsYes() && !v.Supports(t) {
			continue
		}
		// Kafka names only one feature. The range of metadata.version identifies a release, so it goes first.
		refusal, err := f.validate(ctx, v, t.Levels[:1])
		if err == nil && refusal == nil && len(t.Levels) > 1 {
			refusal, err = f.validate(ctx, v, t.Levels)
		}
		if err != nil {
			return err
		}
		t.Accepted = refusal == nil
		if !t.Accepted {
			t.Refusal = refusal.Error()
			t.LacksRegistration = awaitsRegistration(refusal)
		} else if v.Supports(t) {
			break
		}
	}
	return nil
}

// askLeaderRelease asks for a level that no node supports. The leader checks itself first, and refuses with its range.
// If the request fails, the release stays unknown.
func (f Features) askLeaderRelease(ctx context.Context, v *health.View) {
	f.validate(ctx, v, []features.Level{{Name: features.MetadataVersionName, Level: math.MaxInt16}})
}

// validate sends one validate-only upgrade. It adds the node that a refusal names to the view.
func (f Features) validate(ctx context.Context, v *health.View, levels []features.Level) (*remote.Refusal, error) {
	refusals, err := f.Update(ctx, levels, Upgrade, true)
	r, isRefused := errors.AsType[*remote.Refusal](cmp.Or(refusals...))
	if err != nil || !isRefused {
		return nil, err
	}
	// Another error, such as a missing permission, says nothing about the levels.
	if r.Code != kerr.InvalidUpdateVersion && r.Code != kerr.InvalidRequest {
		asked := nodeAt(f.cluster.discovery.bootstrap[0])
		return nil, updateTask.failed(f.cluster.options.explain(asked, idempotentRequest, r))
	}
	if b, found := blockerOf(r); found {
		addBlocker(v, b)
	}
	return r, nil
}

func addBlocker(v *health.View, b blocker) {
	n := v.Node(b.id)
	if newest, known := n.Newest.Get(); !known || b.newest < newest {
		// The leader decides by this range, whatever the node itself reports.
		n.Newest = evidence.Of(b.newest)
		n.Ranges = evidence.Missing[[]features.Range]("the leader names only that of metadata.version")
	}
	if !b.broker && b.id == v.Watch.Last.LeaderID { // the leader checks its own process, and not its registration
		n.Running = evidence.Of(b.newest)
	}
	switch {
	case !b.broker:
		n.Controller = evidence.Yes()
	case !n.Broker.IsYes():
		n.Broker = evidence.Yes()
		n.Unfenced = evidence.No() // or it would have been listed
	}
}
