package main

import (
	"context"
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
	configOptions // of the controller that is added
	status        cli.Switch
	replication   cli.Switch
	humanReadable cli.Switch
	replace       cli.Switch
	controllerID  cli.Text
	directoryID   cli.Text
	unregister    cli.Switch
	dryRun        cli.Switch
}

func (s *session) quorumCommand() *urfave.Command {
	o := new(quorumOptions)
	describeFlags := []urfave.Flag{
		s.Switch(&o.status, urfave.BoolFlag{Name: optionStatus,
			Usage: "describe: Print a summary."}),
		s.Switch(&o.replication, urfave.BoolFlag{Name: optionReplication,
			Usage: "describe: Print a table of all nodes that replicate the metadata log."}),
		s.Switch(&o.humanReadable, urfave.BoolFlag{Name: "human-readable",
			Usage: "describe --replication: Print times as an age, not as a timestamp."}),
	}
	configFile := s.Text(&o.configFile, urfave.StringFlag{Name: optionConfig, Aliases: []string{"c"}, Category: own,
		Usage: "add-controller: The configuration `FILE` of the new controller, its server.properties. " +
			"Default: the file of --command-config."})
	configFlags := s.withSettingFlags(&o.configOptions, configFile)
	changeFlags := []urfave.Flag{
		s.Switch(&o.replace, urfave.BoolFlag{Name: optionReplace, Category: own,
			Usage: "add-controller: Replace the voter that has the same node id, after its disk was lost. The " +
				"command also succeeds if the controller is a voter already."}),
		s.Text(&o.controllerID, urfave.StringFlag{Name: "controller-id", Aliases: []string{"i"},
			Usage: "remove-controller: The node `ID` of the controller."}),
		s.Text(&o.directoryID, urfave.StringFlag{Name: optionDirectoryID, Aliases: []string{"d"},
			Usage: "remove-controller: The directory `ID` of the controller. Default: the one that the voter set " +
				"has for its node id."}),
		s.Switch(&o.unregister, urfave.BoolFlag{Name: "unregister",
			Usage: "remove-controller: Also delete the controller's registration. If the controller is still a " +
				"voter, you must pass --controller-directory-id too."}),
		s.Switch(&o.dryRun, urfave.BoolFlag{Name: cli.DryRun,
			Usage: "add-controller, remove-controller: Print what would be done, but change nothing. If the change " +
				"would be refused, print a warning; the exit code is still 0."}),
		s.TimeoutFlag(&o.ClusterOptions),
	}
	return &urfave.Command{
		Name: "quorum", Category: own, Args: true,
		Usage:     "Show the metadata quorum of a running cluster, or add or remove a controller.",
		UsageText: "kstorage quorum --bootstrap-controller ADDRESSES describe|add-controller|remove-controller [OPTIONS]",
		Flags:     slices.Concat(s.ClusterFlags(&o.ClusterOptions), describeFlags, configFlags, changeFlags),
		Description: `This command is a drop-in replacement for kafka-metadata-quorum. If you copy the
program to that name, with or without .sh, the copy runs this command. Options may appear before or after the
action.

Actions:
  describe           Show the state of the quorum, with --status or --replication.
  add-controller     Make a running controller a voter. Run this on the controller's machine,
                     because the command reads its metadata directory.
  remove-controller  Remove a voter. Stop the controller first, or it may join again.

` + client.SettingsHelp + `

Example:
  kstorage quorum --bootstrap-controller localhost:9093 describe --status
  kstorage quorum --bootstrap-controller localhost:9093 add-controller --config server.properties`,
		Action: func(ctx *urfave.Context) error { return s.quorum(ctx.Context, o, ctx.Args().Slice()) },
	}
}

// quorumAction is an action of the command quorum.
type quorumAction struct {
	name    string
	options []cli.Option // those that not every action has
	run     func(*session, context.Context, *quorumOptions) error
}

func (o *quorumOptions) actions() []quorumAction {
	return []quorumAction{{
		name:    "describe",
		options: []cli.Option{o.status.Option, o.replication.Option, o.humanReadable.Option},
		run:     (*session).describeQuorum,
	}, {
		name: "add-controller",
		options: []cli.Option{
			o.configFile.Option, o.configFromEnv.Option, o.overrides.Option, o.replace.Option, o.dryRun.Option,
		},
		run: (*session).addController,
	}, {
		name:    "remove-controller",
		options: []cli.Option{o.controllerID.Option, o.directoryID.Option, o.unregister.Option, o.dryRun.Option},
		run:     (*session).removeController,
	}}
}

func quorumActionNames() (names []string) {
	for _, a := range new(quorumOptions).actions() {
		names = append(names, a.name)
	}
	return names
}

func (s *session) quorum(ctx context.Context, o *quorumOptions, args []string) error {
	action, err := o.findAction(args)
	if err != nil {
		return err
	}
	for _, other := range o.actions() {
		for _, option := range other.options {
			if option.Typed() && !slices.Contains(action.options, option) {
				return cli.Usage("%s does not take the option --%s", action.name, option.Name)
			}
		}
	}
	if !o.HasBootstrap() {
		return cli.Usage(bootstrapRequired)
	}
	return problem.Explain(action.run(s, ctx, o), nameException)
}

// findAction returns the action that the only argument names, in full or by a prefix.
func (o *quorumOptions) findAction(args []string) (*quorumAction, error) {
	names := quorumActionNames()
	if len(args) == 0 {
		return nil, cli.Usage("no action given; the actions are %s", strings.Join(names, ", "))
	}
	word := args[0]
	i := slices.IndexFunc(names, func(name string) bool { return strings.HasPrefix(name, word) })
	if i < 0 || word == "" {
		e := cli.Usage("there is no action %q; the actions are %s", word, strings.Join(names, ", "))
		e.Fix = problem.DidYouMean(word, names)
		return nil, e
	}
	if len(args) > 1 {
		return nil, cli.Usage("unrecognized arguments: %q", args[1])
	}
	return &o.actions()[i], nil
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
