package main

import (
	"fmt"

	urfave "github.com/urfave/cli/v2"

	"kstorage/features"
	"kstorage/internal/cli"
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

func (s *session) upgradeCommand(cluster *cli.ClusterOptions) *urfave.Command {
	o := &changeOptions{ClusterOptions: cluster}
	return &urfave.Command{
		Name:  upgrade,
		Usage: "Raise feature levels.",
		UsageText: "kfeatures --config FILE upgrade --latest [--at-least RELEASE] [--wait]\n" +
			"kfeatures --bootstrap-server ADDRESSES upgrade --feature FEATURE=LEVEL\n" +
			"kfeatures --bootstrap-server ADDRESSES upgrade --release-version RELEASE",
		Flags: append(s.levelFlags(o, "raise"),
			s.Switch(&o.latest, urfave.BoolFlag{Name: optionLatest, Category: own,
				Usage: "Upgrade to the newest Kafka release that every registered node supports. The command plan " +
					"shows what that would change."}),
			s.Text(&o.atLeast, urfave.StringFlag{Name: optionAtLeast, Category: own,
				Usage: "With --latest: change nothing, and fail, if metadata.version would stay below that of this " +
					"`RELEASE`."}),
			s.waitFlag(o),
			s.TimeoutFlag(cluster),
		),
		Description: fmt.Sprintf(`Every node of the cluster must support the new levels. If the command fails, its output
says which levels were raised anyway: Kafka 3.9 accepts or refuses each feature separately.

In scripts and CI, end a roll with kstorage status --partitions --wait, and then kfeatures upgrade --latest --at-least
RELEASE --wait. Exit code 0 then means that the nodes report the metadata.version of that release, or a newer one.

--latest raises metadata.version, and each feature that has a higher default in the new release. It does not
change kraft.version, or features that you have disabled. It skips eligible leader replicas if that feature might
lower a broker's min.insync.replicas. Without --at-least, its exit code is also 0 if a node blocks the upgrade:
it warns, and goes to the newest release that all nodes support.

--release-version asks for all levels of a release, as Kafka's tool does. That can make a static quorum dynamic,
and lower min.insync.replicas. If the cluster is still below metadata.version 3.7-IV0, standby controllers that run an
older release can crash. The command only warns of these effects, so try it with --dry-run first. If the voters are not
ready for a dynamic quorum, the command can skip kraft.version, say why, and exit with 0.

A restarted node reports its new release after some seconds. So with --wait or --timeout, the command delays the
upgrade until the voters report a release that is new enough, such as that of --at-least. It stops waiting if a
non-voter blocks the upgrade, or if it sees that a voter has not been restarted with the new release. Without --wait and
--timeout, --feature and --release-version wait up to 10s for a voter that the leader has not heard from yet.

The upgrade to %s commits the cluster id to the metadata log, as a ClusterIdRecord. New nodes then learn
the id, and need no format.

Apache Kafka cannot join a cluster at that level, so --latest never chooses it. A downgrade to 4.4 lets
Kafka 4.4 or newer join.

Example:
  kfeatures --config server.properties upgrade --latest --at-least 4.4 --wait --timeout 10m
  kfeatures --bootstrap-controller localhost:9093 upgrade --latest
  kfeatures --bootstrap-server localhost:9092 upgrade --release-version 4.4 --dry-run
  kfeatures --config server.properties upgrade --release-version 4.4-KIP1262`,
			features.KIP1262),
		Action: func(ctx *urfave.Context) error { return s.update(ctx.Context, o) },
	}
}

func (s *session) downgradeCommand(cluster *cli.ClusterOptions) *urfave.Command {
	o := &changeOptions{ClusterOptions: cluster}
	return &urfave.Command{
		Name:      downgrade,
		Usage:     "Lower feature levels.",
		UsageText: "kfeatures --bootstrap-server ADDRESSES downgrade --feature FEATURE=LEVEL",
		Flags:     append(s.levelFlags(o, "lower"), s.unsafeFlag(o), s.waitFlag(o), s.TimeoutFlag(cluster)),
		Description: `The cluster refuses to lower metadata.version if the format of the metadata differs
between the two levels. Kafka 3.9 accepts or refuses each feature separately. Newer controllers lower all
levels or none. The command waits for a voter that has not registered, as upgrade does.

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
				Usage: "The `FEATURE` to turn off."}),
			s.dryRunFlag(o),
			s.unsafeFlag(o),
			s.TimeoutFlag(cluster),
		},
		Description: `Example:
  kfeatures --bootstrap-server localhost:9092 disable --feature share.version`,
		Action: func(ctx *urfave.Context) error { return s.update(ctx.Context, o) },
	}
}

// levelFlags returns the options that set the new levels, and --dry-run. verb says what the command does to a level.
func (s *session) levelFlags(o *changeOptions, verb string) []urfave.Flag {
	return []urfave.Flag{
		s.Text(&o.releaseVersion, urfave.StringFlag{Name: cli.ReleaseVersion,
			Usage: "Use the feature levels of this `RELEASE` or metadata.version. The command version-mapping " +
				"shows them."}),
		s.List(&o.features, urfave.StringSliceFlag{Name: cli.Feature,
			Usage: "The feature to " + verb + " and its new level, as `FEATURE=LEVEL`."}),
		s.Text(&o.metadata, urfave.StringFlag{Name: cli.Metadata,
			Usage: "Use the metadata.version of this `RELEASE`. Deprecated: use --release-version."}),
		s.dryRunFlag(o),
	}
}

func (s *session) dryRunFlag(o *changeOptions) urfave.Flag {
	return s.Switch(&o.dryRun, urfave.BoolFlag{Name: cli.DryRun,
		Usage: "Ask the cluster whether it would accept the change, but change nothing."})
}

func (s *session) waitFlag(o *changeOptions) urfave.Flag {
	return s.Switch(&o.wait, urfave.BoolFlag{Name: optionWait, Category: own,
		Usage: "Wait until every unfenced broker reports the new levels. With --bootstrap-controller or --config, " +
			"wait for the controllers instead: for all voters, and for the other controllers that are up."})
}

func (s *session) unsafeFlag(o *changeOptions) urfave.Flag {
	return s.Switch(&o.unsafe, urfave.BoolFlag{Name: optionUnsafe,
		Usage: "Downgrade even if metadata may be lost. Apache Kafka up to 4.4 still refuses this for metadata.version."})
}
