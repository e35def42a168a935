package main

import (
	"slices"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/cli"
)

const program = "kstorage"

// version is set by the linker, see Makefile, or else from the build information.
var version string

func init() { version = cli.BuildVersion(version) }

// own is the category of the commands and options that kafka-storage does not have.
const own = cli.Own

// session is one call of the program.
type session struct{ *cli.Session }

// run executes the command that args name and returns the exit code.
func run(args []string, world cli.World) int {
	s := &session{cli.NewSession(world, program)}
	g := s.grammar()
	if slices.Contains(args, "--auto") { // without it, format takes the arguments of Kafka's tool
		g.Bare["format"] = "config"
	}
	return s.Run(g, args)
}

func (s *session) grammar() *cli.Grammar {
	return &cli.Grammar{
		App: cli.NewApp(&urfave.App{
			Name: program,
			Usage: "kstorage runs controllers of Apache Kafka clusters, formats the log directories of nodes, " +
				"and shows what is in them.",
			UsageText: "kstorage COMMAND [OPTIONS]",
			Description: `Run kstorage COMMAND --help for the options of a command. An option can also be set by the
environment variable named beside it.

Pages that a message names, such as docs/disaster-recovery.md, are in /usr/share/doc/kstorage or
/usr/local/share/doc/kstorage.

Example:
  kstorage format --auto server.properties && kafka-server-start.sh server.properties
  kstorage info --config server.properties`,
			Commands: withConfigOptions([]*urfave.Command{
				s.infoCommand(),
				s.formatCommand(),
				cli.VersionMapping(s.Session, s.explain, "r"),
				cli.FeatureDependencies(s.Session, s.explain, "f"),
				s.randomUUIDCommand(),
				s.startCommand(),
				s.statusCommand(),
				s.quorumCommand(),
				s.unregisterCommand(),
				s.backupCommand(),
				s.checkCommand(),
				s.recoverCommand(),
				s.dumpCommand(),
				cli.Completion(s.Session, cli.Choices{
					"quorum": quorumActionNames(), "--log-level": {"debug", "info", "warn", "error"},
				}),
				cli.Version(s.Session, version),
			}),
		}),
		ArgumentFiles: true,
		Exclusive: [][]string{
			{"standalone", "no-initial-controllers", "initial-controllers", "auto"},
			{"auto", "cluster-id-from-quorum"},
			{"auto", "restore"},
			{"cluster-id-from-quorum", "cluster-id"},
			{"cluster-id-from-quorum", "standalone"},
			{"cluster-id-from-quorum", "initial-controllers"},
			{"cluster-id-from-quorum", "restore"},
			{"bootstrap-server", "bootstrap-controller"},
			{"status", "replication"},
		},
		EmptyCounts: []string{"cluster-id", "controller-directory-id"},
		ArgumentsOnly: map[string][]string{
			// These variables may be set for format. They must not change what recover or start does.
			"recover": {"cluster-id", "stopped"}, "start": {"standalone", "dry-run", "release-version", "add-scram"},
			// A forgotten variable must not overrule a guard, or change what the exit code means.
			"quorum": {"replace"}, "unregister": {"force"}, "status": {"can-stop", "allow-downtime"},
			"format": {"accept-lost-replicas"},
		},
		Bare:    map[string]string{"start": "config"},
		Logging: []string{"start"},
	}
}
