package client

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/health"
	"kstorage/internal/problem"
	"kstorage/internal/wire"
)

// Unregister deletes the registrations of a node that is gone, and returns which. A broker does not show them all, so
// then it tries both kinds. It calls warn with what it could not see.
func (c *Cluster) Unregister(
	ctx context.Context, id int32, force, dryRun bool, warn func(string),
) (done health.Registrations, err error) {
	v, has, p, err := c.awaitGone(ctx, id, force)
	if err != nil {
		return done, err
	}
	for _, text := range v.Unseen {
		warn(text)
	}
	if force && v.Partitions.IsUnknown() {
		warn(v.Partitions.Reason())
	}
	seen := v.Node(id)
	mayBeBroker := has.Broker && seen.Broker.IsUnknown()
	mayBeController := has.Controller && seen.Controller.IsUnknown()
	if dryRun && (mayBeBroker || mayBeController) {
		warn(fmt.Sprintf("only the metadata log shows whether node %d has each of these registrations", id))
	}
	if p != nil || dryRun {
		return has, c.finding(p)
	}
	// A registration that the view has shown may be gone because a broker has repeated the request for a new leader.
	if has.Broker {
		q := kmsg.NewPtrUnregisterBrokerRequest()
		q.BrokerID = id
		err := c.change(ctx, fmt.Sprintf("unregister broker %d", id), q, nil)
		if err != nil && !notRegistered(err) {
			return done, err
		}
		done.Broker = err == nil || v.HasAllRegistrations.IsYes()
	}
	if has.Controller {
		switch err := c.UnregisterController(ctx, id); {
		case err == nil || notRegistered(err):
			done.Controller = err == nil || !mayBeController
		case cannotUnregister(err) && done.Broker && mayBeController:
			warn(fmt.Sprintf("if node %d was also a controller, that registration stays: kfeatures plan shows it", id))
		default:
			return done, err
		}
	}
	if done == (health.Registrations{}) {
		return done, &problem.Problem{What: fmt.Sprintf("cannot unregister node %d", id), Where: "it is not registered"}
	}
	return done, nil
}

// awaitGone returns a view and the result of health.CanUnregister for it. It waits for a broker to be fenced.
func (c *Cluster) awaitGone(
	ctx context.Context, id int32, force bool,
) (v *health.View, has health.Registrations, refusal *problem.Problem, err error) {
	tooEarly := func(v *health.View) string {
		has, refusal = health.CanUnregister(v, id, force)
		if refusal != nil && errors.Is(refusal, health.ErrTooEarly) {
			return refusal.Where
		}
		return ""
	}
	survey := Survey{Doing: fmt.Sprintf("unregister node %d", id), Partitions: true, ExpectGone: &id}
	v, _, err = survey.Run(ctx, c)
	if err != nil || tooEarly(v) == "" {
		return v, has, refusal, err
	}
	survey.Pending = tooEarly
	v, _, err = survey.Run(ctx, c)
	setFix(err, "check that the broker has stopped; to wait longer, pass --timeout")
	return v, has, refusal, err
}

// UnregisterController deletes the registration of a controller that is not a voter.
func (c *Cluster) UnregisterController(ctx context.Context, id int32) error {
	q := kmsg.NewPtrUnregisterControllerRequest()
	q.ControllerID = id
	err := c.change(ctx, fmt.Sprintf("unregister controller %d", id), q, nil)
	if cannotUnregister(err) {
		setFix(err, "check that the id is that of a registered controller that is not a voter\n"+
			"Kafka cannot unregister a controller below metadata.version 4.4-IV2; if it holds back an upgrade,\n"+
			health.UnregisterWayOut)
	}
	return err
}

// cannotUnregister reports whether an error of UnregisterController means that the cluster is too old for the request.
func cannotUnregister(err error) bool {
	return errors.Is(err, kerr.UnsupportedVersion) || errors.Is(err, wire.ErrUnsupported)
}

// notRegistered reports whether an unregistration was refused because there is no such registration.
func notRegistered(err error) bool {
	return errors.Is(err, kerr.BrokerIDNotRegistered) || errors.Is(err, kerr.ControllerIDNotRegistered)
}
