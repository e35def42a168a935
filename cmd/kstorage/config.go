package main

import (
	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/base/problem"
	"kstorage/internal/cli"
	"kstorage/internal/config"
	"kstorage/internal/tools/container"
)

// configOptions say where the configuration of a node comes from.
type configOptions struct {
	configFile    cli.Text
	configFromEnv cli.Switch
	overrides     cli.List
	lenient       bool // no option: the command sets it, see config.Input
}

// configFlags returns --config, --config-from-env and --override. --config is required, unless --config-from-env or
// one of the named options is set.
func (s *session) configFlags(o *configOptions, unless ...string) []urfave.Flag {
	file := s.Text(&o.configFile, urfave.StringFlag{Name: optionConfig, Aliases: []string{"c"},
		Usage: "The node's configuration `FILE`, its server.properties."})
	required := &cli.RequiredFlag{StringFlag: *file, Unless: append([]string{optionConfigFromEnv}, unless...)}
	return s.withSettingFlags(o, required)
}

// withSettingFlags returns a command's own form of --config, and after it --config-from-env and --override.
func (s *session) withSettingFlags(o *configOptions, file urfave.Flag) []urfave.Flag {
	return []urfave.Flag{
		file,
		s.Switch(&o.configFromEnv, urfave.BoolFlag{Name: optionConfigFromEnv, Category: own,
			Usage: "Read settings from environment variables such as KAFKA_NODE_ID, as Kafka's container image " +
				"does. The variables override the file of --config."}),
		s.List(&o.overrides, urfave.StringSliceFlag{Name: cli.Override, Category: own,
			Usage: "Use `KEY=VALUE` instead of the setting in the file or the environment."}),
	}
}

// hasConfig reports whether the options name a file or the variables.
func (o *configOptions) hasConfig() bool { return o.configFile.IsSet() || o.configFromEnv.On }

// configInput reads the configuration file, if there is one, and adds the variables and the overrides.
func (s *session) configInput(o *configOptions) (in config.Input, err error) {
	if o.configFile.IsSet() {
		in, err = config.ReadInput(o.configFile.Value)
		if err != nil {
			return in, unreadable(o.configFile, err)
		}
	}
	if o.configFromEnv.On {
		in.Variables = s.Environ
		if !o.configFile.IsSet() && s.Root != nil {
			in.Variables = container.WithDefaults(s.Root, s.Environ)
		}
	}
	in.Overrides = o.overrides.Values
	in.Lenient = o.lenient
	return in, nil
}

// config reads the configuration, and prints its warnings.
func (s *session) config(o *configOptions) (*config.Config, error) {
	in, err := s.configInput(o)
	if err != nil {
		return nil, err
	}
	return s.parseConfig(in)
}

// nodeConfig is config for a command that repairs or asks a cluster. The file may be that of an older or newer Kafka,
// so only the settings that the command needs must be valid.
func (s *session) nodeConfig(o *configOptions) (*config.Config, error) {
	o.lenient = true
	return s.config(o)
}

func (s *session) parseConfig(in config.Input) (*config.Config, error) {
	conf, err := config.Parse(in, s.Env)
	if err != nil {
		return nil, err
	}
	s.WarnAll(conf.Warnings)
	return conf, nil
}

// unreadable adds the option to the error about a file that cannot be read, and returns other errors unchanged.
func unreadable(file cli.Text, err error) error {
	if p, ok := err.(*problem.Problem); ok && p.Err != nil {
		p.Where = "--" + file.Name + " " + file.Value
		if !file.Typed() {
			p.Where += " (from " + file.From + ")"
		}
	}
	return err
}
