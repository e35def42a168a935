package client

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/tools/remote"
)

// ErrNoNode is wrapped by errors if no bootstrap address can be reached.
var ErrNoNode = errors.New("no node responds")

// requestKind is what the retry policy must know about a request.
type requestKind int

const (
	bootstrapRequest  requestKind = iota // asks a bootstrap address for the cluster
	idempotentRequest                    // has the same effect if it arrives twice
	changeRequest                        // must not arrive twice
)

// requestError is the cause of the problem for a failed request.
type requestError struct {
	*remote.Failure
	kind requestKind
	// needsController is set if a broker has waited in vain for the leader, so that only a controller can say more.
	needsController bool
}

func (e *requestError) Unwrap() error { return e.Failure }

func (e *requestError) Is(target error) bool {
	unreached := e.Cause != remote.Refused && !e.Final
	return target == ErrNoNode && e.kind == bootstrapRequest && unreached
}

// explain returns the problem for a request that a node has refused, or has not responded to. Its What is empty until
// the retry loop names the task.
func (o *Options) explain(n Node, kind requestKind, err error) *problem.Problem {
	f := remote.Classify(err)
	p := &problem.Problem{Where: f.At(n.String()), Fix: f.Fix.Client, Err: &requestError{Failure: f, kind: kind}}
	if f.Cause == remote.Unsupported && !o.Controllers {
		p.Fix = "this broker does not forward the request: ask a controller with --bootstrap-controller"
	}
	if isPreMigration(err) {
		p.Fix = fixPreMigration
	}
	return p
}

// forwardedInVain reports whether a broker has not responded in time to a request that it passes on to the leader.
func (o *Options) forwardedInVain(f *remote.Failure) bool {
	return !o.Controllers && f.Cause == remote.TimedOut && !f.Unsent
}

// adviseController gives the error of send the advice for a request that was forwardedInVain.
func adviseController(err error) {
	setFix(err, fixAskController)
	if request, isRequest := errors.AsType[*requestError](err); isRequest {
		request.needsController = true
	}
}

// send calls request with the client of a node, and explains its error. If the node is the active controller, the
// request ends when another controller has replaced it.
func send[R any](
	ctx context.Context, d *discovery, n Node, kind requestKind, request func(context.Context, *remote.Client) (R, error),
) (R, error) {
	ctx, stop := d.whileActive(ctx, n)
	defer stop()
	response, err := request(ctx, d.connections.of(n))
	if n.active && deniesLeading(response, err) { // an outdated IP address may have led to a follower
		d.connections.disconnect(n.route())
	}
	if err != nil {
		return response, d.options.explain(n, kind, err)
	}
	return response, nil
}

// deniesLeading reports whether a node has responded that it is not the active controller.
func deniesLeading[R any](response R, err error) bool {
	if err != nil {
		return isNotLeader(err)
	}
	r, isResponse := any(response).(kmsg.Response)
	return isResponse && errorcode.IsNotController(r)
}

// ask sends an idempotent request, and does not check the error codes of the response.
func ask[R kmsg.Response](ctx context.Context, c *Cluster, n Node, q kmsg.Request) (R, error) {
	return send(ctx, c.discovery, n, idempotentRequest, func(ctx context.Context, client *remote.Client) (R, error) {
		response, err := client.Do(ctx, q)
		typed, _ := response.(R)
		return typed, err
	})
}

// query sends an idempotent request whose top-level error code is a failure.
func query[R kmsg.Response](ctx context.Context, c *Cluster, n Node, q kmsg.Request) (R, error) {
	return send(ctx, c.discovery, n, idempotentRequest, func(ctx context.Context, client *remote.Client) (R, error) {
		return remote.Query[R](ctx, client, q)
	})
}
