package client

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/controller"
	"kstorage/internal/tools/remote"
)

var errDowngradePending = errors.New("not finished")

// WaitRegistered waits while the cluster would refuse a downgrade because a voter has not registered. The voters of a
// new cluster register a moment after they are ready. Other refusals are left for Update to report.
func (f Features) WaitRegistered(ctx context.Context, levels []features.Level) error {
	return f.cluster.retry(ctx, updateTask, func(ctx context.Context) error {
		_, err := f.validateDowngrade(ctx, levels)
		refusal, isRefusal := errors.AsType[*remote.Refusal](err)
		switch {
		case !isRefusal || f.cluster.policy(updateTask).retries(err):
			return err
		case awaitsRegistration(refusal):
			return pendingError{refusal}
		}
		return nil
	})
}

// WaitDowngraded waits until every registered controller and broker has rewritten its files after a downgrade from
// 4.4-KIP1262. It asks the active controller, because any other node may not have seen the downgrade yet.
func (f Features) WaitDowngraded(ctx context.Context) error {
	err := f.cluster.retry(ctx, task{doing: "confirm the downgrade on every node"}, f.checkDowngraded)
	if errors.Is(err, errDowngradePending) {
		setFix(err, fmt.Sprintf("run %v on these nodes, or unregister those that are gone, then repeat this command\n"+
			"if such a node runs already, its log names any directory that it cannot rewrite\n"+
			"until then, Kafka cannot start on their directories", shell.Kstorage("start")))
	}
	return err
}

func (f Features) checkDowngraded(ctx context.Context) error {
	r, err := f.validateDowngrade(ctx, nil)
	if err != nil {
		return err
	}
	var nodes []string
	for _, id := range controller.ReportedPending(r) {
		nodes = append(nodes, fmt.Sprint("node ", id))
	}
	if nodes != nil {
		return pendingf("%w: %s", errDowngradePending, strings.Join(nodes, ", "))
	}
	return nil
}

// validateDowngrade sends a downgrade that changes nothing.
func (f Features) validateDowngrade(ctx context.Context, to []features.Level) (*kmsg.UpdateFeaturesResponse, error) {
	c := f.cluster
	n, err := c.discovery.responsible(ctx)
	if err != nil {
		return nil, err
	}
	q := updateRequest(to, SafeDowngrade, true, c.options.Settings.RequestTimeout)
	return query[*kmsg.UpdateFeaturesResponse](ctx, c, n, q)
}
