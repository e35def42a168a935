package main

import (
	"errors"
	"fmt"
	"strings"

	urfave "github.com/urfave/cli/v2"

	"kstorage/features"
	"kstorage/internal/cli"
	"kstorage/internal/health"
)

// The commands that change levels.
const (
	upgrade   = "upgrade"
	downgrade = "downgrade"
	disable   = "disable"
)

func (s *session) upgradeCommand() *urfave.Command {
	return &urfave.Command{
		Name:  upgrade,
		Usage: "Raise feature levels.",
		UsageText: "kfeatures --bootstrap-server ADDRESSES upgrade --latest\n" +
			"kfeatures --bootstrap-server ADDRESSES upgrade --release-version RELEASE",
		Flags: levelOptions("raise", &urfave.BoolFlag{Name: latest, Category: own,
			Usage: "Go to the newest Kafka release that every registered node supports. plan shows what that changes."},
			waitFlag(), cli.TimeoutFlag()),
		Description: fmt.Sprintf(`Every node of the cluster must support the levels.
A warning names what cannot be undone.
After a failure some levels may be raised: kraft.version is raised before the others, and Kafka 3.9
decides on each feature alone.

--latest raises metadata.version, and the features whose default the new release changes. It leaves
kraft.version and disabled features as they are, and leaves out eligible leader replicas if they
may lower min.insync.replicas. The exit code is 0 also if there is nothing to raise, or if a node
with an older release blocks the upgrade: the output says which.

Apache Kafka cannot join a cluster at metadata.version %s. To revert, run
downgrade --release-version 4.4 --wait.

Example:
  kfeatures --bootstrap-server localhost:9092 upgrade --release-version 4.4 --dry-run`,
			features.KIP1262),
		Action: s.update,
	}
}

func (s *session) downgradeCommand() *urfave.Command {
	return &urfave.Command{
		Name:      downgrade,
		Usage:     "Lower feature levels.",
		UsageText: "kfeatures --bootstrap-server ADDRESSES downgrade --feature FEATURE=LEVEL",
		Flags:     levelOptions("lower", unsafeFlag(), waitFlag(), cli.TimeoutFlag()),
		Description: `The cluster refuses a lower metadata.version if the metadata format changed in between. Kafka 3.9
decides on each feature alone; newer controllers lower all levels or none.

From 4.4-KIP1262, --release-version 4.4 returns to a level that Apache Kafka can join.
--wait then also waits until every registered node has rewritten its files.

Example:
  kfeatures --bootstrap-server localhost:9092 downgrade --feature transaction.version=1`,
		Action: s.update,
	}
}

func (s *session) disableCommand() *urfave.Command {
	return &urfave.Command{
		Name:      disable,
		Usage:     "Turn features off, which is the same as level 0.",
		UsageText: "kfeatures --bootstrap-server ADDRESSES disable --feature FEATURE",
		Flags: []urfave.Flag{
			&urfave.StringSliceFlag{Name: feature, Usage: "The `FEATURE` to turn off."},
			onOff(dryRun, "Ask the cluster whether it would accept the change, but change nothing."),
			unsafeFlag(),
			cli.TimeoutFlag(),
		},
		Description: `Example:
  kfeatures --bootstrap-server localhost:9092 disable --feature share.version`,
		Action: s.update,
	}
}

func waitFlag() urfave.Flag {
	return &urfave.BoolFlag{Name: wait, Category: own,
		Usage: "Return when every broker reports the new levels, or with --bootstrap-controller every " +
			"controller that votes or is up."}
}

func unsafeFlag() urfave.Flag {
	return onOff(unsafe, "Downgrade even if metadata may be lost. "+
		"Apache Kafka up to 4.4 still refuses this for metadata.version.")
}

// levelOptions are the options that set the new levels.
func levelOptions(to string, more ...urfave.Flag) []urfave.Flag {
	return append([]urfave.Flag{
		text(releaseVersion, "Use the feature levels of this `RELEASE` or metadata.version. version-mapping shows them."),
		&urfave.StringSliceFlag{Name: feature, Usage: "The feature to " + to + " and its new level, as `FEATURE=LEVEL`."},
		text(metadata, "Use the metadata.version of this `RELEASE`. Deprecated: use --release-version."),
		onOff(dryRun, "Ask the cluster whether it would accept the change, but change nothing."),
	}, more...)
}

// levels returns the levels that the options ask for: those of --release-version, or else of --metadata and --feature.
func (s *session) levels(ctx *urfave.Context) ([]features.Level, error) {
	if ctx.IsSet(releaseVersion) {
		if ctx.IsSet(metadata) || ctx.IsSet(feature) {
			return nil, cli.Usage("the option --%s is not allowed with --%s or --%s", releaseVersion, feature, metadata)
		}
		v, err := features.ParseVersion(ctx.String(releaseVersion), true)
		if err != nil {
			return nil, err
		}
		if s.Command == upgrade {
			return health.ReleaseTarget(v).Levels, nil
		}
		return features.Mapping(v), nil
	}
	var out []features.Level
	var errs []error
	if ctx.IsSet(metadata) {
		if err := s.deprecated(); err != nil {
			return nil, err
		}
		v, err := features.ParseVersion(ctx.String(metadata), true)
		if err != nil {
			return nil, err
		}
		out = append(out, features.Level{Name: features.MetadataVersionName, Level: int16(v)})
	}
	for _, arg := range ctx.StringSlice(feature) {
		l := features.Level{Name: arg}
		var err error
		if s.Command != disable {
			l, err = features.ParseLevel(arg)
		}
		if err != nil {
			errs = append(errs, err)
			continue
		}
		out = append(out, l)
	}
	switch {
	case len(out) > 0 || len(errs) > 0:
		return out, errors.Join(append(errs, s.checkLevels(out))...)
	case s.Command == disable:
		return nil, cli.Usage("nothing to disable: --%s is required", feature)
	}
	return nil, cli.Usage("nothing to %s: --%s or --%s is required", s.Command, releaseVersion, feature)
}

// deprecated prints Kafka's notice about --metadata: on stdout, and it begins with a blank.
func (s *session) deprecated() error {
	const line = " `metadata` flag is deprecated and may be removed in a future release."
	if s.JSON {
		s.Warn(strings.TrimSpace(line))
		return nil
	}
	return s.Result(nil, line+"\n")
}

// checkLevels refuses what no cluster would accept.
func (s *session) checkLevels(levels []features.Level) error {
	var errs []error
	seen := map[string]bool{}
	for _, l := range levels {
		switch {
		case l.Name == "":
			errs = append(errs, cli.Usage("the option --%s needs the name of a feature", feature))
		case seen[l.Name]:
			errs = append(errs, cli.Usage("the feature %s is given twice", l.Name))
		case l.Level < 0:
			errs = append(errs, cli.Usage("%v: a level cannot be negative", l))
		case l.Level == 0 && s.Command == upgrade:
			e := cli.Usage("%v: level 0 turns a feature off, and upgrade only raises levels", l)
			e.Fix = "use downgrade or disable"
			errs = append(errs, e)
		}
		seen[l.Name] = true
	}
	return errors.Join(errs...)
}
