package client

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/controller"
	"kstorage/internal/problem"
)

var errDowngradePending = errors.New("not finished")

// WaitDowngraded waits until every registered controller and broker has rewritten its files after a downgrade from
// 4.4-KIP1262. It asks the active controller, because any other node may not have seen the downgrade yet.
func (c *Cluster) WaitDowngraded(ctx context.Context) error {
	err := c.retry(ctx, "see the downgrade finished at every node", c.checkDowngraded)
	if p, ok := errors.AsType[*problem.Problem](err); ok && errors.Is(err, errDowngradePending) {
		p.Fix = "run kstorage start on these nodes, or unregister those that are gone, then repeat this command\n" +
			"until then, Kafka cannot start on their directories"
	}
	return err
}

func (c *Cluster) checkDowngraded(ctx context.Context) error {
	n, err := c.responsible(ctx)
	if err != nil {
		return err
	}
	response, err := c.ask(ctx, n, updateRequest(nil, SafeDowngrade, true, c.options.Settings.RequestTimeout), true)
	if err != nil {
		return err
	}
	r := response.(*kmsg.UpdateFeaturesResponse)
	if err := refused(r.ErrorCode, r.ErrorMessage); err != nil {
		return c.undecided(n, err)
	}
	var nodes []string
	for _, id := range controller.ReportedPending(r) {
		nodes = append(nodes, fmt.Sprint("node ", id))
	}
	if nodes != nil {
		return &notReady{err: fmt.Errorf("%w: %s", errDowngradePending, strings.Join(nodes, ", "))}
	}
	return nil
}
