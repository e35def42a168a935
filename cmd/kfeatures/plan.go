package main

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"text/tabwriter"

	urfave "github.com/urfave/cli/v2"

	"kstorage/features"
	"kstorage/internal/cli"
	"kstorage/internal/tools/client"
	"kstorage/internal/tools/health"
)

// planOptions are the options of plan.
type planOptions struct {
	*cli.ClusterOptions
	releaseVersion cli.Text
}

func (s *session) planCommand(cluster *cli.ClusterOptions) *urfave.Command {
	o := &planOptions{ClusterOptions: cluster}
	return &urfave.Command{
		Name: "plan", Category: own,
		Usage:     "Show what an upgrade would change, and what blocks it.",
		UsageText: "kfeatures --bootstrap-controller ADDRESSES plan [--release-version RELEASE]",
		Flags: []urfave.Flag{
			s.Text(&o.releaseVersion, urfave.StringFlag{Name: cli.ReleaseVersion,
				Usage: cli.Summary("Plan for this release. Default: the newest.") +
					"Plan an upgrade to this `RELEASE`. Default: plan what upgrade --latest would do."}),
			s.TimeoutFlag(cluster),
		},
		Description: `The command prints the newest release that each node supports, the present and the new
levels, what blocks the upgrade or is left out of it, how to fix that, and the command to run. It changes nothing. The
exit code is 0 if it could make a plan, even if the upgrade is blocked.

Through a controller, the command reads the registrations of all nodes from the metadata log, which needs the
CLUSTER_ACTION permission. Through a broker, it cannot see the releases of controllers and of stopped brokers.
It then asks the cluster to validate the upgrade, which reveals only the first node that blocks it.

Example:
  kfeatures --bootstrap-controller localhost:9093 plan
  kfeatures --config server.properties plan --release-version 4.4-KIP1262`,
		Action: func(ctx *urfave.Context) error { return s.plan(ctx.Context, o) },
	}
}

// planResult is the JSON document of plan.
type planResult struct {
	cli.Document
	*health.Plan
	Command string `json:"command"`
}

func (s *session) plan(ctx context.Context, o *planOptions) error {
	cluster, err := s.cluster(o.ClusterOptions)
	if err != nil {
		return err
	}
	defer cluster.Close()
	var release *health.Target
	if o.releaseVersion.IsSet() {
		version, err := features.ParseVersion(o.releaseVersion.Value, true)
		if err != nil {
			return s.explain(err)
		}
		release = health.ReleaseTarget(version)
	}
	plan, v, err := client.PreviewUpgrade(ctx, cluster, release)
	if err != nil {
		return err
	}
	s.WarnAll(v.Unseen)
	s.WarnAll(plan.Warnings)
	s.WarnAll(v.RegistrationWarnings(plan.Levels))
	s.WarnAll(v.StorePreview(plan.Levels))
	plan.LeftOut = v.Previewed(plan.LeftOut)
	s.warnOfLeftOut(plan.LeftOut)
	if client.ExcludesKafka(plan.Levels) && !client.ExcludesKafka(v.Levels) {
		s.Warn(s.kafkaCannotJoin(health.VersionIn(plan.Levels)))
	}
	command := s.nextCommand(o, plan)
	return s.Result(planResult{Document: s.Document(), Plan: plan, Command: command}, s.planText(plan, command))
}

// nextCommand returns the command line that carries out a plan, or "" if there is nothing to run.
func (s *session) nextCommand(o *planOptions, plan *health.Plan) string {
	if plan.Levels == nil {
		return ""
	}
	if o.releaseVersion.IsSet() {
		return s.Connection().Kfeatures(upgrade, "--"+cli.ReleaseVersion, plan.Release).String()
	}
	return s.Connection().Kfeatures(upgrade, "--latest").String()
}

func (s *session) planText(plan *health.Plan, command string) string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "NODE\tROLE\tSTATE\tNEWEST RELEASE")
	for _, n := range plan.Nodes {
		state := health.Down
		if n.Up {
			state = health.Up
		}
		roles := cmp.Or(strings.Join(n.Roles, ","), "observer")
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\n", n.NodeID, roles, state, cmp.Or(n.ReleaseText, "not seen"))
	}
	fmt.Fprintln(w, "\nFEATURE\tPRESENT\tNEW\tONE-WAY")
	for _, c := range plan.Features {
		next := levelText(c.Name, c.NewLevel)
		if c.Undecided {
			next = "undecided"
		}
		oneWay := "no"
		switch {
		case c.NewLevel == c.Level:
			oneWay = "-"
		case c.OneWay:
			oneWay = "yes"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", s.Field(c.Name), levelText(c.Name, c.Level), next, oneWay)
	}
	w.Flush()
	for _, p := range plan.Blockers {
		fmt.Fprintf(&b, "\nBlocker: %s\n  fix: %s\n", s.Field(p.What), p.FixIndented(7))
	}
	if len(plan.LeftOut) > 0 {
		b.WriteString("\n" + leftOutText(plan.LeftOut, true))
	}
	switch {
	case command != "":
		fmt.Fprintf(&b, "\nTo upgrade to %s, run:\n  %s\n", plan.Release, command)
	case len(plan.Blockers) == 0 && len(plan.LeftOut) == 0:
		b.WriteString("\nThere is nothing to upgrade.\n")
	}
	if plan.StillOff != "" {
		fmt.Fprintln(&b, plan.StillOff)
	}
	if plan.Remark != "" {
		fmt.Fprintf(&b, "\n%s\n", plan.Remark)
	}
	if plan.Optional != "" {
		fmt.Fprintf(&b, "\nAll nodes also support %s, which commits the cluster id, so that new nodes need no format.\n"+
			"Apache Kafka cannot join at that level, so --latest never chooses it. To see its changes, run:\n"+
			"  %v\n", plan.Optional, s.Connection().Kfeatures("plan", "--release-version", plan.Optional))
	}
	return b.String()
}
