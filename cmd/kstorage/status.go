package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	urfave "github.com/urfave/cli/v2"

	"kstorage/features"
	"kstorage/internal/cli"
	"kstorage/internal/client"
	"kstorage/internal/health"
)

func (s *session) statusCommand() *urfave.Command {
	return &urfave.Command{
		Name: "status", Category: own,
		Usage: "Check the health of a running cluster, or whether a node can stop.",
		UsageText: "kstorage status --bootstrap-controller ADDRESSES [--voters N] [--brokers N] [--partitions] [--wait]\n" +
			"kstorage status --bootstrap-controller ADDRESSES --can-stop ID [--wait]",
		Flags: append(cli.ClusterFlags(),
			nodeConfigFlag(),
			&urfave.StringFlag{Name: "voters", Usage: "Also require at least `N` voters."},
			&urfave.StringFlag{Name: "brokers", Usage: "Also require at least `N` Kafka brokers in service."},
			&urfave.BoolFlag{Name: "partitions",
				Usage: "Also require that no broker is fenced or down, and no partition is offline or under-replicated."},
			&urfave.StringFlag{Name: "can-stop", Usage: "Exit with 0 only if stopping the node with this `ID` leaves a " +
				"majority of caught-up voters, and leaves each of its partitions a leader and min.insync.replicas."},
			&urfave.StringFlag{Name: "min-insync-replicas", Usage: "For --can-stop: `N` is min.insync.replicas in the " +
				"files of the brokers. Default: ask the brokers."},
			&urfave.BoolFlag{Name: "allow-downtime", Usage: "For --can-stop: let the only voter stop, or one of two " +
				"that are caught up. The cluster has no leader until that voter is back."},
			&urfave.BoolFlag{Name: "wait", Usage: "Wait for the exit code 0, up to --timeout. " +
				"Without --can-stop, also wait while the voter set is changing."},
			cli.TimeoutFlag(),
		),
		Description: `The exit code is 0 only if all addresses that respond are one cluster, it has a leader, no two
machines share a node id, and every voter is up, caught up, and does not refuse connections. A node
is up if it fetches the metadata log while the command runs. Brokers count only with --brokers,
--partitions or --can-stop. docs/upgrade.md lists what the command cannot see.

Without a leader, it shows each controller as silent, empty or running, and says whether to start
nodes or to recover. That needs the addresses of controllers.

With --can-stop, nothing else decides the exit code. A node that is down can stop. A partition that
has no replica beyond its minimum is a warning, if its other replicas are in sync.

Through a controller, these three options read the metadata log, which needs the CLUSTER_ACTION
permission. Through a broker, --partitions and --can-stop need DESCRIBE on all topics, and
--can-stop also DESCRIBE_CONFIGS on them and on the cluster.

Example:
  kstorage status --bootstrap-controller localhost:9093 --wait
  kstorage status --config server.properties --partitions --brokers 3
  kstorage status --bootstrap-server localhost:9092 --can-stop 2 --wait --timeout 10m`,
		Action: s.status,
	}
}

// statusOptions are the parsed options of status.
type statusOptions struct {
	health.Requirements
	stopping *int32 // --can-stop
	minISR   int    // 0: not given
}

func (s *session) parseStatus(ctx *urfave.Context) (statusOptions, error) {
	var errs []error
	count := func(option string) int {
		n, err := strconv.Atoi(ctx.String(option))
		if ctx.IsSet(option) && (err != nil || n < 1) {
			errs = append(errs, cli.Usage("the value of %s is not a number above 0: %q", s.From[option], ctx.String(option)))
		}
		return n
	}
	var o statusOptions
	o.Partitions = ctx.Bool("partitions")
	o.Voters = count("voters")
	o.Brokers = count("brokers")
	o.minISR = count("min-insync-replicas")
	if ctx.IsSet("can-stop") {
		id, err := cli.NodeID(ctx.String("can-stop"), s.From["can-stop"])
		errs = append(errs, err)
		o.stopping = &id
	}
	for _, option := range []string{"min-insync-replicas", "allow-downtime"} {
		if s.Typed(option) && o.stopping == nil {
			errs = append(errs, cli.Usage("the option --%s needs --can-stop", option))
		}
	}
	return o, errors.Join(append(errs, s.requireCluster(ctx))...)
}

func (s *session) status(ctx *urfave.Context) error {
	o, err := s.parseStatus(ctx)
	if err != nil {
		return err
	}
	cluster, err := s.namedCluster(ctx)
	if err != nil {
		return err
	}
	defer cluster.Close()
	if o.stopping != nil {
		return s.canStop(ctx, cluster, o)
	}
	question := client.HealthQuestion{Requirements: o.Requirements, Wait: ctx.Bool("wait")}
	verdict, err := question.Ask(ctx.Context, cluster)
	if verdict.Status == nil {
		return err
	}
	status := verdict.Status
	word := map[bool]string{true: "Healthy", false: "Unhealthy"}[status.Healthy]
	text := fmt.Sprintf("%s: %s.\n", word, s.Field(status.Reason))
	if status.LeaderID >= 0 {
		text += s.nodesText(status) + s.featuresText(status) + partitionsText(status)
		text += fmt.Sprintf("\nThe verdict covers %s.\n", status.Covers)
	}
	text += s.controllersText(status)
	return s.printVerdict(verdict, text, err)
}

func (s *session) canStop(ctx *urfave.Context, cluster *client.Cluster, o statusOptions) error {
	if s.Typed("voters") || s.Typed("brokers") || s.Typed("partitions") {
		s.Warn("with --can-stop, --voters, --brokers and --partitions do not change the exit code")
	}
	question := client.StopQuestion{
		NodeID: *o.stopping, MinISR: o.minISR, AllowDowntime: ctx.Bool("allow-downtime"), Wait: ctx.Bool("wait"),
		Report: o.Requirements,
	}
	verdict, err := question.Ask(ctx.Context, cluster)
	if verdict.Status == nil {
		return err
	}
	stop := verdict.Stop
	word := map[bool]string{true: "can", false: "cannot"}[stop.Allowed]
	text := fmt.Sprintf("Node %d %s stop: %s.\n", stop.NodeID, word, s.Field(stop.Reason))
	if !stop.Allowed && verdict.Status.LeaderID >= 0 { // the nodes may explain a no
		text += s.nodesText(verdict.Status)
	}
	text += partitionsText(verdict.Status) + s.controllersText(verdict.Status)
	return s.printVerdict(verdict, text, err)
}

// printVerdict prints a verdict. err is why the survey has ended, if it has failed.
func (s *session) printVerdict(verdict client.Verdict, text string, err error) error {
	for _, warning := range verdict.Warnings {
		s.Warn(warning)
	}
	err = errors.Join(err, s.Result(struct {
		cli.Document
		*health.Status
		Stop *health.Stop `json:"canStop,omitempty"`
	}{s.Document(), verdict.Status, verdict.Stop}, text))
	if err == nil && !verdict.Good {
		return cli.ErrReported
	}
	return err
}

func (s *session) nodesText(status *health.Status) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Cluster %s, leader %d, epoch %d, high watermark %d\n\n",
		s.Field(status.ClusterID), status.LeaderID, status.LeaderEpoch, status.HighWatermark)
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "NODE\tROLE\tSTATE\tLAG\tLAST FETCH\tADDRESS")
	s.printNodes(w, "voter", status.Voters)
	s.printNodes(w, "observer", status.Observers)
	s.printNodes(w, "broker", status.Brokers)
	w.Flush()
	return b.String()
}

// controllersText is the table of a cluster without a leader.
func (s *session) controllersText(status *health.Status) string {
	if len(status.Controllers) == 0 {
		return ""
	}
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "\nNODE\tADDRESS\tEPOCH\tSTATE")
	for _, c := range status.Controllers {
		state := string(c.State)
		if c.Reason != "" {
			state += " (" + s.Field(c.Reason) + ")"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", numberOrDash(c.NodeID), s.Field(c.Address), numberOrDash(c.Epoch), state)
	}
	w.Flush()
	return b.String()
}

func numberOrDash(n int32) string {
	if n < 0 {
		return "-"
	}
	return fmt.Sprint(n)
}

func (s *session) featuresText(status *health.Status) string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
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

func partitionsText(status *health.Status) string {
	p := status.Partitions
	if p == nil {
		return ""
	}
	return fmt.Sprintf("\nPartitions: %d, offline: %d, under-replicated: %d\n",
		p.Total, p.Offline.Count, p.UnderReplicated.Count)
}

func (s *session) printNodes(w io.Writer, role string, nodes []health.NodeStatus) {
	for _, n := range nodes {
		fetched := "-\t-"
		if n.FetchAgeMillis >= 0 {
			fetched = fmt.Sprintf("%d\t%v ago", n.Lag, time.Duration(n.FetchAgeMillis)*time.Millisecond)
		}
		address := cmp.Or(s.Field(n.Address), "-")
		if n.Leader {
			address += " (leader)"
		}
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%s\n", n.NodeID, role, n.State, fetched, address)
	}
}
