package main

import (
	"context"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/cli"
	"kstorage/internal/tools/health"
)

// The commands that change levels.
const (
	upgrade   = "upgrade"
	downgrade = "downgrade"
	disable   = "disable"
)

// changeOptions are the options of these commands. No command has all of them.
type changeOptions struct {
	*cli.ClusterOptions
	releaseVersion cli.Text
	features       cli.List
	metadata       cli.Text
	latest         cli.Switch
	atLeast        cli.Text
	unsafe         cli.Switch
	dryRun         cli.Switch
	wait           cli.Switch
}

// levelFlags returns the options that set the new levels, and --dry-run. verb says what the command does to a level.
func (s *session) levelFlags(o *changeOptions, verb string) []urfave.Flag {
	return []urfave.Flag{
		s.Text(&o.releaseVersion, urfave.StringFlag{Name: cli.ReleaseVersion,
			Usage: cli.Summary("Use the levels of this release.") +
				"Use the feature levels of this `RELEASE` or metadata.version. The command version-mapping " +
				"shows them."}),
		s.List(&o.features, urfave.StringSliceFlag{Name: cli.Feature,
			Usage: cli.Summary("One feature and its new level.") +
				"The feature to " + verb + " and its new level, as `FEATURE=LEVEL`."}),
		s.Text(&o.metadata, urfave.StringFlag{Name: cli.Metadata,
			Usage: cli.Summary("Deprecated: use --release-version.") +
				"Use the metadata.version of this `RELEASE`. Deprecated: use --release-version."}),
		s.dryRunFlag(o),
	}
}

func (s *session) dryRunFlag(o *changeOptions) urfave.Flag {
	return s.Switch(&o.dryRun, urfave.BoolFlag{Name: cli.DryRun,
		Usage: cli.Summary("Ask the cluster, but change nothing.") +
			"Ask the cluster whether it would accept the change, but change nothing."})
}

func (s *session) waitFlag(o *changeOptions) urfave.Flag {
	return s.Switch(&o.wait, urfave.BoolFlag{Name: optionWait, Category: own,
		Usage: cli.Summary("Wait until the nodes report the new levels.") +
			"Wait until every unfenced broker reports the new levels. With --bootstrap-controller or --config, " +
			"wait for the controllers instead: for all voters, and for the other controllers that are up."})
}

// update is the action of upgrade, downgrade and disable.
func (s *session) update(ctx context.Context, o *changeOptions) error {
	o.Waits = o.wait.On
	cluster, err := s.cluster(o.ClusterOptions)
	if err != nil {
		return err
	}
	defer cluster.Close()
	if o.latest.On {
		return s.upgradeToLatest(ctx, o, cluster)
	}
	if o.atLeast.IsSet() {
		return cli.Usage("the option --at-least needs --latest")
	}
	wanted, err := s.levels(o)
	if err != nil {
		return s.explain(err)
	}
	sortLevels(wanted)
	addresses, err := cluster.Features().AskAddresses(ctx)
	if err != nil {
		return s.report(ctx, o, cluster, undecided(wanted, err))
	}
	if split := health.Split(addresses); split != nil {
		return split
	}
	if s.Command == upgrade {
		return s.upgradeToNamed(ctx, o, cluster, wanted)
	}
	return s.lower(ctx, o, cluster, wanted)
}
