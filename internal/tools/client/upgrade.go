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

// ViewBeforeUpgrade returns as much of a view as the warnings and View.Obstacle need for these levels. Most
// upgrades need only the present levels. What it cannot see beyond those is no error, because Obstacle judges it.
func (f Features) ViewBeforeUpgrade(
	ctx context.Context, levels []features.Level, request health.UpgradeRequest,
) (*health.View, error) {
	c := f.cluster
	d, err := f.describe(ctx, updateTask, AnyNode)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, c.Remaining()/2)
	defer cancel()
	v := c.newView()
	v.Request = request
	v.SetLevels(d.Levels, nil)
	listsLoopback := false
	if slices.ContainsFunc(levels, v.MakesDynamic) {
		q, _ := c.Quorum().Describe(ctx)
		v.SetLevels(d.Levels, q)
		listsLoopback = q != nil && q.ListsLoopback()
	}
	needsNodes := slices.ContainsFunc(levels, v.EnablesELR) || v.NeedsRegistration(levels)
	if !needsNodes && !slices.ContainsFunc(levels, v.MakesDynamic) {
		return v, nil
	}
	survey := UpgradeSurvey("check the cluster before the upgrade")
	survey.Registrations = needsNodes || (listsLoopback && request == health.WithRelease)
	survey.Settings = needsNodes
	full, _, err := survey.Run(ctx, c)
	if err != nil {
		v.Unseen = []string{strings.ReplaceAll(err.Error(), "\n", "; ")}
		return v, nil
	}
	full.Request = request
	c.addStep(ctx, full, levels)
	return full, nil
}

// LevelUpgrade is what kfeatures upgrade is asked to do.
type LevelUpgrade struct {
	Levels       []features.Level
	ValidateOnly bool
	Warn         func(string) // gets the warning of the step to a dynamic quorum, unless the view has shown it
	// OnStore, if set, is called when the cluster has got the brokers' min.insync.replicas, before the levels are sent.
	// With ValidateOnly, the cluster has only validated the value.
	OnStore func(minISR int)

	hasStored bool // the request for that value is done
}

// Run sends the upgrade, and waits if the leader has not heard from each voter yet. v is from ViewBeforeUpgrade or
// PlanLatest.
func (u LevelUpgrade) Run(ctx context.Context, c *Cluster, v *health.View) Outcome {
	hasWaited := false
	send := func() Outcome {
		// During a wait, a broker may have returned, and the brokers or the cluster may have got another value.
		if i := slices.IndexFunc(u.Levels, v.EnablesELR); i >= 0 && hasWaited {
			current, err := c.Features().renewView(ctx, v, u.Levels[i])
			if err != nil {
				return Outcome{Err: err}
			}
			v = current
		}
		hasWaited = true
		return u.send(ctx, c.Features(), v)
	}
	wait := voterWait{
		cluster: c, levels: u.Levels, kind: Upgrade, send: send, hint: releaseHint(v),
		mayHaveOldNodes: u.newRelease(v) != 0,
	}
	return wait.run(ctx)
}

// newRelease returns the metadata.version of the oldest release that can carry out the upgrade. It returns 0 if the
// cluster has that level already, because every node then runs such a release.
func (u LevelUpgrade) newRelease(v *health.View) features.MetadataVersion {
	needed := health.VersionIn(u.Levels)
	if slices.ContainsFunc(u.Levels, v.MakesDynamic) {
		needed = max(needed, features.FirstWith(features.UpgradesQuorum))
	}
	if !v.Raises(features.Level{Name: features.MetadataVersionName, Level: int16(needed)}) {
		return 0
	}
	return needed
}

// send holds back each level that has an obstacle, and sends the others. It judges kraft.version by the voter set.
func (u LevelUpgrade) send(ctx context.Context, f Features, v *health.View) (o Outcome) {
	for i, l := range u.Levels {
		if why := v.Obstacle(l); why != "" {
			return u.holdBack(ctx, f, v, i, why)
		}
	}
	if i := slices.IndexFunc(u.Levels, v.EnablesELR); i >= 0 && !u.hasStored {
		if v.MinISRToStore() != health.NotSet || v.HasNodeWithoutELR() {
			return u.sendWithELR(ctx, f, v, i)
		}
	}
	i := slices.IndexFunc(u.Levels, v.MakesDynamic)
	if i < 0 {
		return f.update(ctx, u.Levels, Upgrade, u.ValidateOnly)
	}
	// Unlike Kafka: its controller makes the quorum dynamic for good before it checks the other levels. So the request
	// is validated first. Only Kafka 3.9 accepts a part of a request, and that release changes no voters.
	o = f.update(ctx, u.Levels, Upgrade, true)
	isPreview := u.ValidateOnly && v.Step.Postponed
	if o.Err == nil && o.Refused[i] == nil && !isPreview {
		// The view may be older than the registration of a voter, for which the leader has waited.
		current, err := f.cluster.askLastStep(ctx, v)
		if err != nil {
			return Outcome{Err: err}
		}
		if why := v.JudgeStep(current); why != "" {
			return u.holdBack(ctx, f, v, i, why)
		}
		warning := v.StepWarning(current, u.Levels[i])
		if v.WarnsOfStepLate() || warning != v.StepWarning(v.Step, u.Levels[i]) {
			u.Warn(warning)
		}
	}
	acceptsAny := slices.Contains(o.Refused, nil)
	if u.ValidateOnly || !acceptsAny {
		return o
	}
	o = f.update(ctx, u.Levels, Upgrade, false)
	if o.Err == nil {
		o.Refused[i] = f.confirmDynamic(ctx, v, o.Refused[i])
	}
	return o
}

// holdBack is sendWithout for an obstacle.
func (u LevelUpgrade) holdBack(ctx context.Context, f Features, v *health.View, i int, why string) Outcome {
	return u.sendWithout(ctx, f, v, i, heldBackError{u.Levels[i].Name, why})
}

// sendWithout sends all levels but the one with the index i, whose result is the refusal.
func (u LevelUpgrade) sendWithout(ctx context.Context, f Features, v *health.View, i int, refusal error) (o Outcome) {
	u.Levels = slices.Concat(u.Levels[:i], u.Levels[i+1:])
	if len(u.Levels) > 0 {
		o = u.send(ctx, f, v)
	}
	if o.Err == nil {
		o.Refused = slices.Insert(o.Refused, i, refusal)
	}
	return o
}

// confirmDynamic returns nil if an upgrade has made the quorum dynamic, and else why it has not. refusal is the
// leader's response for kraft.version, which may be wrong either way: an older node can register after the validation.
func (f Features) confirmDynamic(ctx context.Context, v *health.View, refusal error) error {
	q, err := f.votersAfterUpgrade(ctx)
	switch {
	case err != nil && refusal != nil:
		return clientRefusal(fmt.Sprintf("%v (The quorum may be dynamic anyway. This command could not "+
			"check that: %s)", refusal, reasons(err)))
	case err != nil:
		return clientRefusal("The request was accepted, but this command could not check that the quorum is now dynamic: " +
			reasons(err))
	case q.Dynamic():
		return nil
	case refusal != nil:
		return refusal
	case v.Node(q.LeaderID).CanMakeDynamic():
		return clientRefusal(fmt.Sprintf("The quorum stays static: node %d has accepted the request without changing "+
			"the voters, although its release can do that. See its log, and run the command again.", q.LeaderID))
	}
	return heldBackError{features.KRaftVersionName, fmt.Sprintf(
		"node %d has accepted the request without changing the voters; %s", q.LeaderID, health.LeaderNeeded)}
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
		return pendingf("node %d may still write the voter set to the metadata log", q.LeaderID)
	})
	return q, err
}

// heldBackError is the reason why a feature stays at its level, with the way out.
type heldBackError struct{ feature, why string }

// Error has only the first line, because each level has one line in the output.
func (e heldBackError) Error() string {
	reason, _, _ := strings.Cut(e.why, "\n")
	reason = strings.TrimSuffix(reason, ".")
	if e.feature == features.KRaftVersionName {
		return "The quorum stays static: " + reason + "."
	}
	return "The feature stays disabled: " + reason + "."
}

// HeldBack returns the reason for a refusal of LevelUpgrade that concerns only its own level, such as a View.Obstacle.
// For any other refusal, it returns "".
func HeldBack(refusal error) string {
	held, _ := errors.AsType[heldBackError](refusal)
	return held.why
}

// clientRefusal is a refusal of this client, which stands where Kafka's tool prints that of the cluster.
type clientRefusal string

func (r clientRefusal) Error() string { return string(r) }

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
