// Package cli has what the programs of this project share: parsing of arguments, results as text or JSON, error
// messages, help texts and shell completion. The commands are urfave/cli applications. That library parses options as
// Go does, so Canonical first rewrites what Kafka's tools accept:
//
//	--conf F  --config=F  -c F  -cF  -c=F      a value, in each of its forms, from a unique prefix
//	-sg  -sgr 4.0  -sgr4.0                     short options in one word, the last may take a value
//	@FILE                                      replaced by the lines of FILE, if Kafka's tool does that
//	form, rand                                 a command by a unique prefix
//
// into `command --name=value … -- argument …`, and adds the values of environment variables.
// The option table is the application itself. Each option is bound to a field of its command's struct: see Option.
//
// For a call with a mistake, the files guess*.go work out what the user has meant, and usage.go chooses its usage.
package cli

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/base/shell"
	"kstorage/internal/base/textfile"
)

// Own is the category of the commands and options that Kafka's tools do not have. A prefix matches these only if none
// of Kafka's begins with it. Such an option may also stand before the command.
const Own = "own"

// Names of the options that this package treats in a special way, and that the programs declare.
const (
	AddScram       = "add-scram" // its values are secret
	ClusterID      = "cluster-id"
	Config         = "config"
	ConfigFromEnv  = "config-from-env"
	DryRun         = "dry-run"
	Feature        = "feature"
	KafkaVersion   = "kafka-version"
	Metadata       = "metadata"
	Override       = "override" // its values may be passwords
	ReleaseVersion = "release-version"
)

// Names of the options that NewApp adds.
const (
	optionJSON    = "json"
	optionHelp    = "help"
	optionVersion = "version"
)

// NewApp completes an application: it adds the options that all programs and commands have.
func NewApp(app *urfave.App) *urfave.App {
	help := &urfave.BoolFlag{Name: optionHelp, Aliases: []string{"h"},
		Usage: Summary("Print this summary; --help has details.") +
			"Print the help."}
	version := &urfave.BoolFlag{Name: optionVersion, Category: Own,
		Usage: Summary("Print the version.") +
			"Print the version."}
	json := &urfave.BoolFlag{Name: optionJSON, Category: Own,
		Usage: Summary("Print JSON instead of text.") +
			"Print one JSON document instead of text."}
	app.Flags = append(app.Flags, version, help)
	for _, c := range app.Commands {
		c.Flags = append(c.Flags, json, help)
		c.HideHelp = true
	}
	app.HideHelp = true
	app.DisableSliceFlagSeparator = true                 // SCRAM credentials have commas
	app.ExitErrHandler = func(*urfave.Context, error) {} // Run prints errors
	return app
}

// Session is one call of a program: its arguments, and its result as text or as one JSON document.
type Session struct {
	World
	Args
	Program   string // the name in messages: that of the program, or of Kafka's tool if it was called so
	JSONLines bool   // a JSON document is one line, because it is part of a log

	OptionFiles textfile.RawReader // reads the files that the options name, each only once

	connection shell.Target // the options that name the cluster, once the command has a client of it

	isKafkaCommand bool // one of Kafka's tools has the command

	noting   sync.Mutex // orders the notes, which come from several goroutines
	warnings []string   // for the JSON document; only the command's goroutine adds to them
}

// NewSession returns a session whose arguments are not known yet.
func NewSession(world World, program string) *Session {
	return &Session{World: world, Program: calledAs(world.CalledAs, program), OptionFiles: textfile.Once()}
}

// Run executes the command that argv names and returns the exit code.
func (s *Session) Run(g *Grammar, argv []string) int {
	implied := s.impliedCommand()
	wantsVersion := slices.Equal(argv, []string{"--" + optionVersion})
	words := argv
	if implied != "" && !wantsVersion {
		words = slices.Concat([]string{implied}, argv)
	}
	g.forKafka = s.ForKafka()
	var err error
	s.Args, err = g.Canonical(words, s.Env)
	s.JSONLines = slices.Contains(g.Logging, s.Command)
	if s.Command != "" && !s.Help {
		s.isKafkaCommand = s.Command == "quorum" || !ownCommand(g.App.Command(s.Command))
		s.warnOfVariables(g)
	}
	switch {
	case len(argv) == 0 && !s.JSON:
		// Kafka's tools print their usage here, on stderr and with the exit code 1.
		s.Note(strings.TrimSuffix(g.help(implied, s.renamed), "\n"))
		return 1
	case err != nil:
		err = s.causeOf(err)
	case s.Brief:
		s.JSON = false
		err = s.Result(nil, g.briefHelp(s.Topic(), s.renamed))
	case s.Help:
		s.JSON = false
		err = s.Result(nil, g.help(s.Topic(), s.renamed))
	default:
		err = s.runCommand(g)
	}
	if err == nil {
		return 0
	}
	if swallowed := s.swallowedCommand(); swallowed != nil {
		return s.Fail(swallowed)
	}
	return s.Fail(err)
}

// runCommand runs a call that the parser has accepted, unless it would do something else than its user has meant.
func (s *Session) runCommand(g *Grammar) error {
	if slip := cmp.Or(s.findInWords(s.lostHyphen), s.checkSistersDryRun(g)); slip != nil {
		return slip
	}
	if changed := s.changedWord(); changed != nil {
		s.Warn(changed.Warning())
	}
	return g.App.Run(append([]string{g.App.Name}, s.Argv...))
}
