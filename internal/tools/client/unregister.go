package client

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/health"
)

// Registrations unregisters the nodes that are gone.
type Registrations struct{ cluster *Cluster }

// Unregister deletes the registrations of a node that is gone, and returns which. A broker does not show them all, so
// then it tries both kinds. It calls warn with what it could not see.
func (r Registrations) Unregister(
	ctx context.Context, id int32, force, dryRun bool, warn func(string),
) (done health.Registrations, err error) {
	t := task{doing: fmt.Sprintf("unregister node %d", id)}
	var has health.Registrations
	survey := Survey{Doing: t.doing, Partitions: true, ExpectGone: &id}
	v, refusal, err := r.awaitVerdict(ctx, survey, warn, func(v *health.View) (refusal *problem.Problem) {
		has, refusal = health.CanUnregister(v, id, force)
		return refusal
	})
	if err != nil {
		return done, err
	}
	if force && v.Partitions.IsUnknown() {
		warn(v.Partitions.Reason())
	}
	seen := v.Node(id)
	mayBeBroker := has.Broker && seen.Broker.IsUnknown()
	mayBeController := has.Controller && seen.Controller.IsUnknown()
	if dryRun && (mayBeBroker || mayBeController) {
		warn(fmt.Sprintf("this dry run may list a registration that node %d does not have: "+
			"only the metadata log shows whether it is registered as a broker or as a controller", id))
	}
	if refusal != nil || dryRun {
		return has, t.failed(finding(refusal))
	}
	// A registration that the view has shown may be gone because a broker has repeated the request for a new leader.
	if has.Broker {
		err := r.unregisterBroker(ctx, id)
		if err != nil && !notRegistered(err) {
			return done, err
		}
		done.Broker = err == nil || v.HasAllRegistrations.IsYes()
	}
	if has.Controller {
		err := r.UnregisterController(ctx, id)
		switch {
		case err == nil || notRegistered(err):
			done.Controller = err == nil || !mayBeController
		case cannotUnregister(err) && done.Broker && mayBeController:
			warn(fmt.Sprintf("if node %d was also a controller, that registration stays; to see it, run: %v",
				id, r.cluster.options.Connection.Kfeatures("plan")))
		default:
			return done, err
		}
	}
	if done == (health.Registrations{}) {
		return done, t.failed(&problem.Problem{Where: "it is not registered"})
	}
	return done, nil
}

// unregisterJudge returns why a registration must stay, or nil.
type unregisterJudge func(*health.View) *problem.Problem

// awaitVerdict returns a view and the verdict on it. It waits while the verdict is health.ErrTooEarly, as for a broker
// that is not fenced yet. It calls warn with what the view lacks.
func (r Registrations) awaitVerdict(
	ctx context.Context, survey Survey, warn func(string), judge unregisterJudge,
) (v *health.View, refusal *problem.Problem, err error) {
	tooEarly := func(v *health.View) string {
		refusal = judge(v)
		if refusal != nil && errors.Is(refusal, health.ErrTooEarly) {
			return refusal.Where
		}
		return ""
	}
	v, _, err = survey.Run(ctx, r.cluster)
	if err == nil && tooEarly(v) != "" {
		survey.Pending = tooEarly
		v, _, err = survey.Run(ctx, r.cluster)
		setFix(err, "check that the broker has stopped; to wait longer, pass --timeout")
	}
	if err != nil {
		return nil, nil, err
	}
	for _, text := range v.Unseen {
		warn(text)
	}
	return v, refusal, nil
}

func (r Registrations) unregisterBroker(ctx context.Context, id int32) error {
	q := kmsg.NewPtrUnregisterBrokerRequest()
	q.BrokerID = id
	return r.send(ctx, fmt.Sprintf("unregister broker %d", id), q)
}

// UnregisterController deletes the registration of a controller that is not a voter.
func (r Registrations) UnregisterController(ctx context.Context, id int32) error {
	q := kmsg.NewPtrUnregisterControllerRequest()
	q.ControllerID = id
	err := r.send(ctx, fmt.Sprintf("unregister controller %d", id), q)
	if cannotUnregister(err) {
		setFix(err, "check that the id is that of a registered controller that is not a voter\n"+
			"Kafka cannot unregister a controller below metadata.version 4.4-IV2; if it holds back an upgrade,\n"+
			health.UnregisterWayOut)
	}
	return err
}

func (r Registrations) send(ctx context.Context, doing string, q kmsg.Request) error {
	check := "check the registered nodes with " + r.cluster.options.Connection.Kfeatures("plan").String()
	ch := change{task: task{doing: doing}, request: q, check: check}
	return ch.send(ctx, r.cluster)
}

// cannotUnregister reports whether an error of UnregisterController means that the cluster is too old for the request.
func cannotUnregister(err error) bool {
	return errors.Is(err, kerr.UnsupportedVersion) || errors.Is(err, wire.ErrUnsupported)
}

// notRegistered reports whether an unregistration was refused because there is no such registration.
func notRegistered(err error) bool {
	return errors.Is(err, kerr.BrokerIDNotRegistered) || errors.Is(err, kerr.ControllerIDNotRegistered)
}
