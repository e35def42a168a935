package main

import (
	"context"

	urfave "github.com/urfave/cli/v2"

	"kstorage/features"
	"kstorage/internal/cli"
	"kstorage/internal/tools/client"
	"kstorage/internal/tools/health"
)

func (s *session) downgradeCommand(cluster *cli.ClusterOptions) *urfave.Command {
	o := &changeOptions{ClusterOptions: cluster}
	return &urfave.Command{
		Name:  downgrade,
		Usage: "Lower feature levels.",
		UsageText: "kfeatures --bootstrap-server ADDRESSES downgrade --feature FEATURE=LEVEL\n" +
			"kfeatures --bootstrap-server ADDRESSES downgrade --release-version RELEASE",
		Flags: append(s.levelFlags(o, "lower"), s.unsafeFlag(o), s.waitFlag(o), s.TimeoutFlag(cluster)),
		Description: `The cluster refuses to lower metadata.version if the format of the metadata differs
between the two levels. Kafka 3.9 accepts or refuses each feature separately. Newer controllers lower all
levels or none. If a voter has just started and has not registered yet, the command first waits for it.

At 4.4-KIP1262, pass --release-version 4.4 to return to a level that Apache Kafka can join. With --wait, the
command then also waits until every registered node has rewritten its files for Kafka.

Example:
  kfeatures --bootstrap-server localhost:9092 downgrade --feature transaction.version=1
  kfeatures --config server.properties downgrade --release-version 4.4 --wait`,
		Action: func(ctx *urfave.Context) error { return s.update(ctx.Context, o) },
	}
}

func (s *session) disableCommand(cluster *cli.ClusterOptions) *urfave.Command {
	o := &changeOptions{ClusterOptions: cluster}
	return &urfave.Command{
		Name:      disable,
		Usage:     "Turn features off, which is the same as level 0.",
		UsageText: "kfeatures --bootstrap-server ADDRESSES disable --feature FEATURE",
		Flags: []urfave.Flag{
			s.List(&o.features, urfave.StringSliceFlag{Name: cli.Feature,
				Usage: cli.Summary("The feature to turn off.") +
					"The `FEATURE` to turn off."}),
			s.dryRunFlag(o),
			s.unsafeFlag(o),
			s.TimeoutFlag(cluster),
		},
		Description: `Example:
  kfeatures --bootstrap-server localhost:9092 disable --feature share.version`,
		Action: func(ctx *urfave.Context) error { return s.update(ctx.Context, o) },
	}
}

func (s *session) unsafeFlag(o *changeOptions) urfave.Flag {
	return s.Switch(&o.unsafe, urfave.BoolFlag{Name: optionUnsafe,
		Usage: cli.Summary("Downgrade even if metadata may be lost.") +
			"Downgrade even if metadata may be lost. Apache Kafka up to 4.4 still refuses this for metadata.version."})
}

// lower is downgrade and disable.
func (s *session) lower(ctx context.Context, o *changeOptions, cluster *client.Cluster, wanted []features.Level) error {
	before, wanted, err := o.downgradeTo(wanted).Prepare(ctx, cluster)
	if err != nil {
		return s.report(ctx, o, cluster, undecided(wanted, err))
	}
	s.WarnAll(health.NewerWarnings(before))
	s.WarnAll(health.DowngradeWarnings(s.Connection(), before, wanted))
	kind := client.SafeDowngrade
	if o.unsafe.On {
		kind = client.UnsafeDowngrade
	}
	u := levelUpdate{before: before, wanted: wanted}
	u.Outcome = o.downgradeTo(wanted).Run(ctx, cluster, kind, o.dryRun.On)
	return s.report(ctx, o, cluster, u)
}

func (o *changeOptions) downgradeTo(levels []features.Level) client.Downgrade {
	return client.Downgrade{Levels: levels, OfRelease: o.releaseVersion.IsSet()}
}
