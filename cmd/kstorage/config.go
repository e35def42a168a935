package main

import (
	"slices"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/cli"
	"kstorage/internal/config"
	"kstorage/internal/container"
	"kstorage/internal/problem"
)

// configFlag returns the option --config. It is required unless --config-from-env or one of these options is set.
func configFlag(unless ...string) urfave.Flag {
	return &cli.RequiredFlag{
		StringFlag: urfave.StringFlag{Name: "config", Aliases: []string{"c"},
			Usage: "The node's configuration `FILE`, its server.properties."},
		Unless: append([]string{"config-from-env"}, unless...),
	}
}

// withConfigOptions completes the commands that have --config, so that all of them read the same configuration.
func withConfigOptions(commands []*urfave.Command) []*urfave.Command {
	for _, c := range commands {
		if i := slices.IndexFunc(c.Flags, func(f urfave.Flag) bool { return f.Names()[0] == "config" }); i >= 0 {
			c.Flags = slices.Insert[[]urfave.Flag, urfave.Flag](c.Flags, i+1,
				&urfave.BoolFlag{Name: "config-from-env", Category: own, Usage: "Read settings from variables such as " +
					"KAFKA_NODE_ID, as Kafka's container image does. They override the file."},
				&urfave.StringSliceFlag{Name: "override", Category: own,
					Usage: "Use `KEY=VALUE` instead of the setting in the file or the environment."})
		}
	}
	return commands
}

// configInput reads the file that an option names, if it is set, and adds the variables and the overrides.
func (s *session) configInput(ctx *urfave.Context, option string) (in config.Input, err error) {
	if ctx.IsSet(option) {
		in, err = config.ReadInput(ctx.String(option))
		if err != nil {
			return in, s.unreadable(ctx, option, err)
		}
	}
	if ctx.Bool("config-from-env") {
		in.Variables = s.Environ
		if !ctx.IsSet(option) && s.Root != nil {
			in.Variables = container.WithDefaults(s.Root, s.Environ)
		}
	}
	in.Overrides = ctx.StringSlice("override")
	return in, nil
}

// config reads the configuration with the file that an option names, and prints its warnings.
func (s *session) config(ctx *urfave.Context, option string) (*config.Config, error) {
	in, err := s.configInput(ctx, option)
	if err != nil {
		return nil, err
	}
	return s.parseConfig(in)
}

func (s *session) parseConfig(in config.Input) (*config.Config, error) {
	conf, err := config.Parse(in, s.Env)
	if err != nil {
		return nil, err
	}
	for _, w := range conf.Warnings {
		s.Warn(w)
	}
	return conf, nil
}

// unreadable adds the option to the error about a file that cannot be read, and returns other errors unchanged.
func (s *session) unreadable(ctx *urfave.Context, option string, err error) error {
	if p, ok := err.(*problem.Problem); ok && p.Err != nil {
		p.Where = "--" + option + " " + ctx.String(option)
		if !s.Typed(option) {
			p.Where += " (from " + s.From[option] + ")"
		}
	}
	return err
}
