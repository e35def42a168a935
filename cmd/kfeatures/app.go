package main

import (
	"cmp"

	urfave "github.com/urfave/cli/v2"

	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/internal/cli"
	"kstorage/internal/tools/client"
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

// Names of the options that the grammar refers to. Package cli has more of them.
const (
	optionAtLeast = "at-least"
	optionLatest  = "latest"
	optionUnsafe  = "unsafe"
	optionWait    = "wait"
)

func (s *session) grammar() *cli.Grammar {
	cluster := new(cli.ClusterOptions)
	return &cli.Grammar{
		App: cli.NewApp(&urfave.App{
			Name:  program,
			Usage: "kfeatures shows and changes the feature levels of an Apache Kafka cluster.",
			UsageText: "kfeatures --bootstrap-server ADDRESSES COMMAND [OPTIONS]\n" +
				"kfeatures --config FILE COMMAND [OPTIONS]",
			Flags: s.ClusterFlags(cluster),
			Description: `Run kfeatures COMMAND --help for the options of a command, or -h for a summary. An option can
also be set by the environment variable named beside it.

The options that name the cluster may stand before or after the command. If the program is called by the name of
Kafka's tool, they must stand before it.

` + client.SettingsHelp + `

Example:
  kfeatures --bootstrap-server localhost:9092 describe
  kfeatures --bootstrap-controller localhost:9093 plan
  kfeatures --config server.properties upgrade --latest --at-least 4.4 --wait --timeout 10m
  kfeatures --config server.properties upgrade --release-version 4.4-KIP1262`,
			Commands: []*urfave.Command{
				s.describeCommand(cluster),
				s.upgradeCommand(cluster),
				s.downgradeCommand(cluster),
				s.disableCommand(cluster),
				cli.VersionMapping(s.Session, s.explain),
				cli.FeatureDependencies(s.Session, s.explain),
				s.planCommand(cluster),
				cli.Completion(s.Session, nil),
				cli.Version(s.Session, version),
			},
		}),
		Exclusive: [][]string{
			{cli.BootstrapServer, cli.BootstrapController},
			{cli.DryRun, optionWait},
			{optionLatest, cli.ReleaseVersion},
			{optionLatest, cli.Feature},
			{optionLatest, cli.Metadata},
		},
		Clashing: [][]string{
			{cli.BootstrapServer, cli.Config},
			{cli.BootstrapServer, cli.ConfigFromEnv},
			{cli.ReleaseVersion, cli.Feature},
			{cli.ReleaseVersion, cli.Metadata},
		},
		// The environment never decides what a command changes.
		ArgumentsOnly: map[string][]string{
			upgrade:                {cli.Feature, cli.Metadata, cli.ReleaseVersion, optionLatest, optionAtLeast},
			downgrade:              {cli.Feature, cli.Metadata, cli.ReleaseVersion, optionUnsafe},
			disable:                {cli.Feature, optionUnsafe},
			"plan":                 {cli.ReleaseVersion},
			"feature-dependencies": {cli.Feature},
		},
	}
}

// cluster returns the cluster that the options name.
func (s *session) cluster(o *cli.ClusterOptions) (*client.Cluster, error) {
	if !o.NamesCluster() {
		return nil, &problem.Problem{
			Verbatim: true,
			What: "Command line error: You must specify either --bootstrap-controller or --bootstrap-server.. " +
				"Type --help for help.",
			Fix: cmp.Or(s.FixEmptyValue(),
				"before the command, pass --bootstrap-server localhost:9092, or --config with a node's server.properties"),
			Err: problem.ErrWrongCall,
		}
	}
	return s.Cluster(o, version)
}

// explain replaces the errors of package features by problems that a person can act on.
func (s *session) explain(err error) error {
	return problem.Explain(err, s.explainOne)
}

func (s *session) explainOne(err error) error {
	p := &problem.Problem{What: err.Error(), Where: "--" + cli.Feature, Err: problem.ErrWrongCall}
	switch err.(type) {
	case *features.UnknownVersionError:
		p.Verbatim = true
		p.Where = cmp.Or(s.From[cli.Metadata], s.From[cli.ReleaseVersion])
	case *features.UnsupportedFeatureError:
		p.Verbatim = true
	case *features.SyntaxError, *features.UnknownLevelError:
	default:
		return err
	}
	p.Fix = s.FixLevel(err, nil)
	return p
}
