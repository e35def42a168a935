package main

import (
	"slices"
	"strings"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/base/problem"
	"kstorage/internal/cli"
	"kstorage/internal/tools/client"
)

// quorumOptions are the options of all actions of quorum.
type quorumOptions struct {
	cli.ClusterOptions
	status        cli.Switch
	replication   cli.Switch
	humanReadable cli.Switch
	replace       cli.Switch
	controllerID  cli.Text
	directoryID   cli.Text
	unregister    cli.Switch
	dryRun        cli.Switch
}

// quorumCommand returns the command and its actions. The command parses the options of all actions, because they may
// stand before the action.
func (s *session) quorumCommand() (command *urfave.Command, actions []*urfave.Command) {
	o := new(quorumOptions)
	dryRun := s.Switch(&o.dryRun, urfave.BoolFlag{Name: cli.DryRun,
		Usage: cli.Summary("Print the change, but do not make it.") +
			"Print what would be done, but change nothing. If the change would be refused, print a warning; the " +
			"exit code is still 0."})
	actions = []*urfave.Command{s.describeAction(o), s.addAction(o, dryRun), s.removeAction(o, dryRun)}
	flags := append(s.ClusterFlags(&o.ClusterOptions), s.TimeoutFlag(&o.ClusterOptions))
	for _, action := range actions {
		for _, f := range action.Flags {
			if !slices.Contains(flags, f) {
				flags = append(flags, f)
			}
		}
	}
	return &urfave.Command{
		Name: "quorum", Category: own, Args: true,
		Usage:     "Show the metadata quorum of a running cluster, or add or remove a controller.",
		UsageText: "kstorage quorum --bootstrap-controller ADDRESSES describe|add-controller|remove-controller [OPTIONS]",
		Flags:     flags,
		Description: `Run kstorage quorum ACTION --help for the options of an action. Options may appear before or
after the action.

This command is a drop-in replacement for kafka-metadata-quorum. If you copy the program to that name, with or
without .sh, the copy runs this command.

` + client.SettingsHelp + `

Example:
  kstorage quorum --bootstrap-controller localhost:9093 describe --status
  kstorage quorum add-controller --config server.properties`,
		Action: func(ctx *urfave.Context) error { return s.quorum(ctx, o, actions) },
	}, actions
}

func (s *session) describeAction(o *quorumOptions) *urfave.Command {
	return &urfave.Command{
		Name:      "describe",
		Usage:     "Show the state of the quorum.",
		UsageText: "kstorage quorum --bootstrap-controller ADDRESSES describe --status|--replication",
		Flags: []urfave.Flag{
			s.Switch(&o.status, urfave.BoolFlag{Name: optionStatus,
				Usage: cli.Summary("Print a summary.") +
					"Print a summary."}),
			s.Switch(&o.replication, urfave.BoolFlag{Name: optionReplication,
				Usage: cli.Summary("Print a table of all replicas.") +
					"Print a table of all nodes that replicate the metadata log."}),
			s.Switch(&o.humanReadable, urfave.BoolFlag{Name: "human-readable",
				Usage: cli.Summary("With --replication: ages, not timestamps.") +
					"With --replication, print times as an age, not as a timestamp."}),
		},
		Description: `Example:
  kstorage quorum --bootstrap-controller localhost:9093 describe --status
  kstorage quorum --config server.properties describe --replication`,
		Action: func(ctx *urfave.Context) error { return s.describeQuorum(ctx.Context, o) },
	}
}

func (s *session) addAction(o *quorumOptions, dryRun urfave.Flag) *urfave.Command {
	return &urfave.Command{
		Name:      "add-controller",
		Usage:     "Make a running controller a voter.",
		UsageText: "kstorage quorum add-controller --config FILE [--replace]",
		Flags: []urfave.Flag{
			s.Switch(&o.replace, urfave.BoolFlag{Name: optionReplace, Category: own,
				Usage: cli.Summary("Replace a voter whose disk was lost.") +
					"Replace the voter that has the same node id, after its disk was lost. The command also " +
					"succeeds if the controller is a voter already. With --timeout, it waits until the new disk " +
					"is formatted."}),
			dryRun,
		},
		Description: `--config is the server.properties of the new controller. Run the command on that controller's
machine, because it reads the metadata directory.

If you pass --bootstrap-server or --bootstrap-controller, that file only describes the new controller, and the
settings for TLS and SASL come from --command-config alone. As in Kafka's tool, --config then defaults to the file of
--command-config. The same applies if an environment variable gives the addresses. To ignore that variable, pass
--bootstrap-controller ''.

Example:
  kstorage quorum add-controller --config server.properties
  kstorage quorum --bootstrap-server localhost:9092 add-controller --config server.properties`,
		Action: func(ctx *urfave.Context) error { return s.addController(ctx.Context, o) },
	}
}

func (s *session) removeAction(o *quorumOptions, dryRun urfave.Flag) *urfave.Command {
	return &urfave.Command{
		Name:      "remove-controller",
		Usage:     "Remove a voter.",
		UsageText: "kstorage quorum --bootstrap-controller ADDRESSES remove-controller --controller-id ID",
		Flags: []urfave.Flag{
			s.Text(&o.controllerID, urfave.StringFlag{Name: "controller-id", Aliases: []string{"i"},
				Usage: cli.Summary("The controller's node id.") +
					"The node `ID` of the controller."}),
			s.Text(&o.directoryID, urfave.StringFlag{Name: optionDirectoryID, Aliases: []string{"d"},
				Usage: cli.Summary("Its directory id. Default: the voter's.") +
					"The directory `ID` of the controller. Default: the one that the voter set has for its node id."}),
			s.Switch(&o.unregister, urfave.BoolFlag{Name: "unregister",
				Usage: cli.Summary("Also delete its registration.") +
					"Also delete the controller's registration. If the controller is still a voter, you must pass " +
					"--controller-directory-id too."}),
			dryRun,
		},
		Description: `Stop the controller first, because with auto-join it would make itself a voter again.

If the quorum has only two voters, remove the controller before you stop it, because the removal needs both. If that
controller has controller.quorum.auto.join.enable=true, first restart it without that setting.

Example:
  kstorage quorum --bootstrap-controller localhost:9093 remove-controller --controller-id 3`,
		Action: func(ctx *urfave.Context) error { return s.removeController(ctx.Context, o) },
	}
}

func actionNames(actions []*urfave.Command) (names []string) {
	for _, action := range actions {
		names = append(names, action.Name)
	}
	return names
}

func (s *session) quorum(ctx *urfave.Context, o *quorumOptions, actions []*urfave.Command) error {
	action, err := s.findAction(actions, ctx.Args().Slice())
	if err != nil {
		return err
	}
	for _, other := range actions {
		for _, f := range other.Flags {
			if name := f.Names()[0]; s.Typed(name) && !slices.Contains(action.Flags, f) {
				return cli.Usage("%s does not take the option --%s", action.Name, name)
			}
		}
	}
	if !o.NamesCluster() {
		return o.Check()
	}
	return problem.Explain(action.Action(ctx), nameException)
}

// findAction returns the action that the only argument names.
func (s *session) findAction(actions []*urfave.Command, args []string) (*urfave.Command, error) {
	names := actionNames(actions)
	switch {
	case len(args) == 0:
		return nil, cli.Usage("no action given; the actions are %s", strings.Join(names, ", "))
	case s.Action == "":
		e := cli.Usage("there is no action %s; the actions are %s", s.Shown(args[0]), strings.Join(names, ", "))
		e.Fix = problem.DidYouMean(args[0], names)
		return nil, e
	case len(args) > 1:
		e := cli.Usage("unrecognized arguments: %s", s.Shown(args[1]))
		e.Fix = s.FixStray(args[1:])
		return nil, e
	}
	return actions[slices.Index(names, s.Action)], nil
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
