package client

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/controller"
)

var errDowngradePending = errors.New("not finished")

// Run sends the downgrade, and waits if the leader lacks the registration of a voter. The levels are from Prepare.
func (d Downgrade) Run(ctx context.Context, c *Cluster, kind UpgradeType, validateOnly bool) Outcome {
	send := func() Outcome { return c.Features().update(ctx, d.Levels, kind, validateOnly) }
	wait := voterWait{cluster: c, levels: d.Levels, kind: kind, send: send}
	return wait.run(ctx)
}

// WaitForFiles waits until every registered controller and broker has rewritten its files, if the downgrade may have
// dropped the cluster id. It asks the active controller, because any other node may not have seen the downgrade yet.
func (d Downgrade) WaitForFiles(ctx context.Context, c *Cluster) error {
	if !mayDropClusterID(d.Levels) {
		return nil
	}
	err := c.retry(ctx, task{doing: "confirm the downgrade on every node"}, c.checkDowngraded)
	if errors.Is(err, errDowngradePending) {
		setFix(err, fmt.Sprintf("run %v on these nodes, or unregister those that are gone, then repeat this command\n"+
			"if such a node runs already, its log names any directory that it cannot rewrite\n"+
			"until then, Kafka cannot start on their directories", shell.Kstorage("start")))
	}
	return err
}

// checkDowngraded validates a downgrade that changes nothing. The response names the nodes that have not finished.
func (c *Cluster) checkDowngraded(ctx context.Context) error {
	n, err := c.discovery.responsible(ctx)
	if err != nil {
		return err
	}
	q := updateRequest(nil, SafeDowngrade, true, c.options.Settings.RequestTimeout)
	r, err := query[*kmsg.UpdateFeaturesResponse](ctx, c, n, q)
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
