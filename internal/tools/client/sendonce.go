package client

import (
	"cmp"
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/tools/remote"
)

// change is a request that must not take effect twice.
type change struct {
	task    task
	request kmsg.Request
	fixes   map[*kerr.Error]string // the way out of each refusal; may be nil
	check   string                 // how the user finds out whether the change was made
}

// send sends the change to the responsible node. It repeats the request for a new leader, but not if the response was
// lost.
func (ch change) send(ctx context.Context, c *Cluster) error {
	uncertain := false // a request may have taken effect
	err := c.retry(ctx, ch.task, func(ctx context.Context) error {
		n, err := c.discovery.responsible(ctx)
		if err != nil {
			return err
		}
		_, err = send(ctx, c.discovery, n, changeRequest, ch.query)
		madeBefore := uncertain && notRegistered(err)
		if err == nil || madeBefore {
			return nil
		}
		f := remote.Classify(err)
		if f.MayHaveTakenEffect() {
			uncertain = true
		}
		if refusal, isRefusal := errors.AsType[*remote.Refusal](f); isRefusal {
			setFix(err, cmp.Or(ch.fixes[refusal.Code], f.Fix.Client))
		} else if c.options.forwardedInVain(f) {
			adviseController(err)
		}
		return err
	})
	if uncertain {
		return maybeDone(err, ch.check)
	}
	return err
}

func (ch change) query(ctx context.Context, client *remote.Client) (kmsg.Response, error) {
	return remote.Query[kmsg.Response](ctx, client, ch.request)
}
