package main

import (
	"cmp"
	"fmt"

	urfave "github.com/urfave/cli/v2"

	"kstorage/features"
	"kstorage/internal/cli"
	"kstorage/internal/client"
	"kstorage/internal/problem"
)

const program = "kfeatures"

// version is set by the linker, see Makefile, or else from the build information.
var version string

func init() { version = cli.BuildVersion(version) }

// own is the category of the commands and options that kafka-features does not have.
const own = cli.Own

// session is one call of the program.
type session struct{ *cli.Session }

// run executes the command that args name and returns the exit code.
func run(args []string, world cli.World) int {
	s := &session{cli.NewSession(world, program)}
	return s.Run(s.grammar(), args)
}

// Names of options.
const (
	nodeID         = "node-id"
	feature        = "feature"
	metadata       = "metadata"
	releaseVersion = "release-version"
	unsafe         = "unsafe"
	dryRun         = "dry-run"
	wait           = "wait"
	latest         = "latest"
)

func (s *session) grammar() *cli.Grammar {
	return &cli.Grammar{
		App: cli.NewApp(&urfave.App{
			Name:      program,
			Usage:     "kfeatures shows and changes the feature levels of an Apache Kafka cluster.",
			UsageText: "kfeatures --bootstrap-server ADDRESSES COMMAND [OPTIONS]",
			Flags:     cli.ClusterFlags(),
			Description: `Run kfeatures COMMAND --help for the options of a command. An option can also be set by the
environment variable named beside it.

` + client.SettingsHelp + `

Example:
  kfeatures --bootstrap-server localhost:9092 describe
  kfeatures --bootstrap-controller localhost:9093 plan
  kfeatures --bootstrap-controller localhost:9093 upgrade --latest --wait`,
			Commands: []*urfave.Command{
				s.describeCommand(),
				s.upgradeCommand(),
				s.downgradeCommand(),
				s.disableCommand(),
				cli.VersionMapping(s.Session, s.explain),
				cli.FeatureDependencies(s.Session, s.explain),
				s.planCommand(),
				cli.Completion(s.Session, nil),
				cli.Version(s.Session, version),
			},
		}),
		Exclusive: [][]string{
			{cli.BootstrapServer, cli.BootstrapController}, {dryRun, wait},
			{latest, releaseVersion}, {latest, feature}, {latest, metadata},
		},
		// The environment never decides what a command changes.
		ArgumentsOnly: map[string][]string{
			"upgrade":              {feature, metadata, releaseVersion, latest},
			"plan":                 {releaseVersion},
			"downgrade":            {feature, metadata, releaseVersion, unsafe},
			"disable":              {feature, unsafe},
			"feature-dependencies": {feature},
		},
	}
}

func text(name, usage string) urfave.Flag { return &urfave.StringFlag{Name: name, Usage: usage} }

func onOff(name, usage string) urfave.Flag { return &urfave.BoolFlag{Name: name, Usage: usage} }

// cluster returns the cluster that the options name.
func (s *session) cluster(ctx *urfave.Context) (*client.Cluster, error) {
	if ctx.String(cli.BootstrapServer) == "" && ctx.String(cli.BootstrapController) == "" {
		return nil, &problem.Problem{
			Verbatim: true,
			What: "Command line error: You must specify either --bootstrap-controller or --bootstrap-server.. " +
				"Type --help for help.",
			Fix: fmt.Sprintf("pass it before the command: %s --%s localhost:9092 %s",
				program, cli.BootstrapServer, ctx.Command.Name),
		}
	}
	return s.Cluster(ctx, version)
}

// explain replaces the errors of package features by problems that a person can act on.
func (s *session) explain(err error) error {
	return problem.Explain(err, s.explainOne)
}

func (s *session) explainOne(err error) error {
	switch e := err.(type) {
	case *features.UnknownVersionError:
		return &problem.Problem{Verbatim: true, What: e.Error(), Where: cmp.Or(s.From[metadata], s.From[releaseVersion])}
	case *features.UnsupportedFeatureError:
		return &problem.Problem{Verbatim: true, What: e.Error(), Where: "--" + feature}
	case *features.SyntaxError, *features.UnknownLevelError:
		return &problem.Problem{What: e.Error(), Where: "--" + feature}
	}
	return err
}
