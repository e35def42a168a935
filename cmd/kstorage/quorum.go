package main

import (
	"slices"
	"strings"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/cli"
	"kstorage/internal/client"
	"kstorage/internal/problem"
)

func (s *session) quorumCommand() *urfave.Command {
	return &urfave.Command{
		Name: "quorum", Category: own, Args: true,
		Usage:     "Show the metadata quorum of a running cluster, or add or remove a controller.",
		UsageText: "kstorage quorum --bootstrap-controller ADDRESSES describe|add-controller|remove-controller [OPTIONS]",
		Flags: append(cli.ClusterFlags(),
			&urfave.BoolFlag{Name: "status", Usage: "describe: Print a summary."},
			&urfave.BoolFlag{Name: "replication",
				Usage: "describe: Print a table of all nodes that replicate the metadata log."},
			&urfave.BoolFlag{Name: "human-readable",
				Usage: "describe --replication: Print times as an age, not as a timestamp."},
			&urfave.StringFlag{Name: "config", Aliases: []string{"c"}, Category: own,
				Usage: "add-controller: The configuration `FILE` of the new controller, its server.properties. " +
					"Default: the file of --command-config."},
			&urfave.BoolFlag{Name: "replace", Category: own, Usage: "add-controller: Take the place of the voter with " +
				"this node id, whose disk is lost. Succeed if the controller already votes."},
			&urfave.StringFlag{Name: "controller-id", Aliases: []string{"i"},
				Usage: "remove-controller: The node `ID` of the controller."},
			&urfave.StringFlag{Name: "controller-directory-id", Aliases: []string{"d"},
				Usage: "remove-controller: The `ID` of its metadata directory. Default: that of the voter."},
			&urfave.BoolFlag{Name: "unregister",
				Usage: "remove-controller: Also delete the controller's registration. Without a directory id, it accepts " +
					"only a former voter."},
			&urfave.BoolFlag{Name: "dry-run",
				Usage: "add-controller, remove-controller: Print what would be done, and warn if it would be refused."},
			cli.TimeoutFlag(),
		),
		Description: `This command is a drop-in replacement for kafka-metadata-quorum: a copy of the program by
that name, with or without .sh, runs it. Options may appear before or after the action.

Actions:
  describe           Show the state of the quorum, with --status or --replication.
  add-controller     Make a running controller a voter. Run this on its machine: it reads
                     the controller's metadata directory.
  remove-controller  Remove a voter. Stop the controller first, or it may join again.

` + client.SettingsHelp + `

Example:
  kstorage quorum --bootstrap-controller localhost:9093 describe --status
  kstorage quorum --bootstrap-controller localhost:9093 add-controller --config server.properties`,
		Action: s.quorum,
	}
}

// quorumAction is an action of the command quorum.
type quorumAction struct {
	name    string
	options []string // those that not every action has
	run     func(*session, *urfave.Context) error
}

var quorumActions = []quorumAction{
	{"describe", []string{"status", "replication", "human-readable"}, (*session).describeQuorum},
	{"add-controller", []string{"config", "config-from-env", "override", "replace", "dry-run"},
		(*session).addController},
	{"remove-controller", []string{"controller-id", "controller-directory-id", "unregister", "dry-run"},
		(*session).removeController},
}

func quorumActionNames() (names []string) {
	for _, a := range quorumActions {
		names = append(names, a.name)
	}
	return names
}

func (s *session) quorum(ctx *urfave.Context) error {
	actions := strings.Join(quorumActionNames(), ", ")
	word := ctx.Args().First()
	i := slices.IndexFunc(quorumActions, func(a quorumAction) bool { return strings.HasPrefix(a.name, word) })
	switch {
	case ctx.NArg() == 0:
		return cli.Usage("no action given; the actions are %s", actions)
	case i < 0 || word == "":
		e := cli.Usage("there is no action %q; the actions are %s", word, actions)
		e.Fix = problem.DidYouMean(word, quorumActionNames())
		return e
	case ctx.NArg() > 1:
		return cli.Usage("unrecognized arguments: %q", ctx.Args().Get(1))
	}
	action := quorumActions[i]
	for _, other := range quorumActions {
		for _, option := range other.options {
			if s.Typed(option) && !slices.Contains(action.options, option) {
				return cli.Usage("%s does not take the option --%s", action.name, option)
			}
		}
	}
	if err := requireBootstrap(ctx); err != nil {
		return err
	}
	return problem.Explain(action.run(s, ctx), nameException)
}

// nameException adds the exception that kafka-metadata-quorum would print.
func nameException(err error) error {
	p, ok := err.(*problem.Problem)
	name := client.ExceptionName(err)
	if !ok || name == "" {
		return err
	}
	named := *p
	named.What += ": " + name
	return &named
}
