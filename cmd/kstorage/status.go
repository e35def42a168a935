package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	urfave "github.com/urfave/cli/v2"

	"kstorage/features"
	"kstorage/internal/cli"
	"kstorage/internal/client"
)

func (s *session) statusCommand() *urfave.Command {
	return &urfave.Command{
		Name: "status", Category: own,
		Usage:     "Check the health of a running cluster.",
		UsageText: "kstorage status --bootstrap-controller ADDRESSES [--wait] [--json]",
		Flags: append(cli.ClusterFlags(),
			&urfave.BoolFlag{Name: "wait", Usage: "Wait until the quorum is healthy, up to --timeout."},
			cli.TimeoutFlag(),
		),
		Description: `The exit code is 0 only if there is a leader and every voter is up and caught up. A voter is up if it
fetches while the command runs, so --wait can pace a rolling restart of the controllers.

Brokers do not affect the exit code. A controller reports those that have fetched from the leader in
the last five minutes. Pass --bootstrap-server to see the registered ones, including combined nodes.

Example:
  kstorage status --bootstrap-controller localhost:9093 --wait`,
		Action: s.status,
	}
}

func (s *session) status(ctx *urfave.Context) error {
	if err := requireBootstrap(ctx); err != nil {
		return err
	}
	cluster, err := s.Cluster(ctx, version)
	if err != nil {
		return err
	}
	defer cluster.Close()
	status, err := cluster.Status(context.Background(), ctx.Bool("wait"))
	if status == nil {
		return err
	}
	err = errors.Join(err, s.Result(struct {
		cli.Document
		*client.Status
	}{s.Document(), status}, s.statusText(status)))
	if err == nil && !status.Healthy {
		return cli.ErrReported
	}
	return err
}

func requireBootstrap(ctx *urfave.Context) error {
	if ctx.String(cli.BootstrapController) == "" && ctx.String(cli.BootstrapServer) == "" {
		return cli.Usage("the option --bootstrap-controller or --bootstrap-server is required " +
			"(or KSTORAGE_BOOTSTRAP_CONTROLLER or KSTORAGE_BOOTSTRAP_SERVER)")
	}
	return nil
}

func (s *session) statusText(status *client.Status) string {
	var b strings.Builder
	verdict := "Unhealthy"
	if status.Healthy {
		verdict = "Healthy"
	}
	fmt.Fprintf(&b, "%s: %s.\n", verdict, status.Reason)
	if status.LeaderID < 0 {
		return b.String()
	}
	fmt.Fprintf(&b, "Cluster %s, leader %d, epoch %d, high watermark %d\n\n",
		s.Field(status.ClusterID), status.LeaderID, status.LeaderEpoch, status.HighWatermark)
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "NODE\tROLE\tSTATE\tLAG\tLAST FETCH")
	printNodes(w, "voter", status.Voters)
	printNodes(w, "observer", status.Observers)
	printNodes(w, "broker", status.Brokers)
	fmt.Fprintln(w, "\nFEATURE\tLEVEL")
	for _, f := range status.Features {
		level := fmt.Sprint(f.Level)
		if f.Name == features.MetadataVersionName {
			level = features.MetadataVersion(f.Level).String()
		}
		fmt.Fprintf(w, "%s\t%s\n", s.Field(f.Name), level)
	}
	w.Flush()
	return b.String()
}

func printNodes(w io.Writer, role string, nodes []client.NodeStatus) {
	for _, n := range nodes {
		fetched := "-\t-"
		if n.FetchAgeMillis >= 0 {
			fetched = fmt.Sprintf("%d\t%v ago", n.Lag, time.Duration(n.FetchAgeMillis)*time.Millisecond)
		}
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\n", n.NodeID, role, n.State, fetched)
	}
}
