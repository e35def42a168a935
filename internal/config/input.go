package config

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/base/textfile"
	"kstorage/internal/config/javaprops"
)

// Input has the settings of a node. Variables override the file, and overrides take precedence over both.
type Input struct {
	File      string   // the path of server.properties; "" if there is none
	Content   []byte   // of the file, or the built-in configuration
	Variables []string // NAME=VALUE; the KAFKA_* ones are settings, as in Kafka's container image
	Overrides []string // key=value, as for Kafka's server
	Lenient   bool     // only the settings that the tools need must be valid: see lenient.go
}

// fromOverride is the source of a property that the command line sets.
const fromOverride = "--override"

// The values of Config.File for an Input without a file.
const (
	builtInName     = "the built-in configuration"
	environmentName = "the environment"
)

// Load reads and parses a file with overrides. Errors are those of ReadInput and Parse.
func Load(path string, env func(string) (string, bool), overrides ...string) (*Config, error) {
	in, err := ReadInput(path, textfile.ReadRaw)
	if err != nil {
		return nil, err
	}
	in.Overrides = overrides
	return Parse(in, env)
}

// ReadInput reads a configuration file. The error is a *problem.Problem with the cause in Err.
func ReadInput(path string, read textfile.RawReader) (Input, error) {
	content, err := read(path)
	if err != nil {
		p := &problem.Problem{What: "cannot read the configuration: " + disk.Reason(err), Where: path, Err: err,
			Fix: disk.FixRead(err, "pass the file that the node is started with")}
		if path == "" {
			p.What = "the name of the configuration file is empty"
			p.Err = errors.Join(err, problem.ErrWrongCall)
		}
		return Input{}, p
	}
	return Input{File: path, Content: content}, nil
}

func (in Input) name() string {
	if in.Content == nil {
		return cmp.Or(in.File, environmentName)
	}
	return cmp.Or(in.File, builtInName)
}

// arguments returns the value of Config.Arguments.
func (in Input) arguments() (words shell.Target) {
	if in.name() != environmentName {
		words = append(words, shell.Option("--config", cmp.Or(in.File, "FILE"))...)
	}
	if in.Variables != nil {
		words = append(words, "--config-from-env")
	}
	for _, o := range in.Overrides {
		if key, value, _ := strings.Cut(o, "="); !isSecret(strings.TrimSpace(key)) && !SetsPassword(value) {
			words = append(words, shell.Option(fromOverride, o)...)
		}
	}
	return words
}

// addInput adds the lines of the input's file, then its variables, and then its overrides.
func (l *loader) addInput(in Input, lines []javaprops.Property) error {
	for _, line := range lines {
		l.add(property{Property: line, resolved: line.Value})
	}
	variables, err := variableProperties(in.Variables, secretsDir, l.read)
	if err != nil {
		return err
	}
	for _, p := range variables {
		l.add(p)
	}
	for i, o := range in.Overrides {
		key, value, ok := strings.Cut(o, "=")
		key = strings.TrimSpace(key)
		if ok && key != "" {
			l.add(property{Property: javaprops.Property{Key: key, Value: value}, resolved: value, from: fromOverride,
				concealed: SetsPassword(value)})
			continue
		}
		shown := fmt.Sprintf("%q", o)
		if isSecret(o) {
			shown = fmt.Sprintf("value %d", i+1)
		}
		return &problem.Problem{What: fmt.Sprintf("%s: %s does not have the form key=value", fromOverride, shown),
			Fix: "write, for example, --override log.dirs=/var/lib/kafka", Err: problem.ErrWrongCall}
	}
	return nil
}
