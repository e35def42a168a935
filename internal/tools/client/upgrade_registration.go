package client

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"kstorage/features"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/health"
)

// RegisterControllers is the first step of an upgrade for which View.NeedsRegistration holds. It raises
// metadata.version to the level at which controllers register, but only if the leader accepts all of r.Levels. The
// caller then needs a new view. failure is the outcome for u.Levels, if the level has not been reached.
func (u LevelUpgrade) RegisterControllers(ctx context.Context, c *Cluster, v *health.View) (failure Outcome, ok bool) {
	// Kafka's leader waits only for the registrations of static voters.
	if v.Watch != nil && v.Watch.Last.Dynamic() {
		if stopped := v.Watch.StoppedVoters(); stopped != nil {
			return Outcome{Err: stopped}, false
		}
	}
	validation := LevelUpgrade{Levels: u.Levels, ValidateOnly: true, Warn: u.Warn}
	o := validation.Run(ctx, c, v)
	if o.Err != nil {
		return o, false
	}
	stopsUpgrade := func(refusal error) bool {
		isLeftOut := v.Request == health.WithRelease && HeldBack(refusal) != ""
		return refusal != nil && !isLeftOut
	}
	if i := slices.IndexFunc(o.Refused, stopsUpgrade); i >= 0 {
		unsent := clientRefusal(fmt.Sprintf("It was not sent, because %v is refused.", u.Levels[i]))
		for j, refusal := range o.Refused {
			o.Refused[j] = cmp.Or(refusal, error(unsent))
		}
		return o, false
	}
	o = c.Features().update(ctx, []features.Level{health.ControllerRegistration}, Upgrade, false)
	if o.Err != nil {
		return o, false
	}
	if refusal := o.Refused[0]; refusal != nil {
		o.Refused = slices.Repeat([]error{refusal}, len(u.Levels))
		return o, false
	}
	// A running voter registers as soon as it has the level. A broker cannot show that, so each gets the time to fetch.
	wire.Sleep(ctx, min(health.WatchTime, c.Remaining()/4))
	err := c.retry(ctx, describeTask, c.Features().requireRegistrationLevel)
	return Outcome{Err: err}, err == nil
}

// requireRegistrationLevel keeps the next view from being that of a broker which is behind.
func (f Features) requireRegistrationLevel(ctx context.Context) error {
	n, err := f.cluster.discovery.named(ctx, AnyNode)
	if err != nil {
		return err
	}
	d, err := f.askNode(ctx, n)
	if err == nil && !d.Finalized(features.MetadataVersionName).Includes(health.ControllerRegistration) {
		return pendingf("the cluster has reached %v, but %v does not report it yet", health.ControllerRegistration, n)
	}
	return err
}
