package cli

import (
	"errors"
	"slices"
	"strings"
	"testing"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/base/problem"
)

// featuresGrammar has options before the command, like kafka-features.
func featuresGrammar() *Grammar {
	return &Grammar{
		Exclusive:     [][]string{{"server", "controller"}},
		ArgumentsOnly: map[string][]string{"change": {"feature"}},
		App: NewApp(&urfave.App{Name: "tool", Usage: "tool does things.", UsageText: "tool COMMAND", Description: "The end.",
			Flags: []urfave.Flag{
				&urfave.StringFlag{Name: "server", Usage: "Where `IT` is."},
				&urfave.StringFlag{Name: "controller", Usage: "Where `IT` is instead."},
			},
			Commands: []*urfave.Command{
				{Name: "change", Usage: "Change it.", UsageText: "tool change",
					Description: "Example:\n  tool change", Flags: []urfave.Flag{
						&urfave.StringSliceFlag{Name: "feature", Required: true, Usage: "A `NAME`."},
						&urfave.BoolFlag{Name: "dry-run", Usage: "Only look."},
					}},
				{Name: "show", Category: Own, Usage: "Show it.", UsageText: "tool show", Flags: []urfave.Flag{
					&urfave.StringSliceFlag{Name: "feature", Usage: "A `NAME`."},
					&urfave.StringFlag{Name: "timeout", Category: Own, Usage: "A `TIME`."},
				}},
			}}),
	}
}

func TestOptionsOfTheApplication(t *testing.T) {
	variables := map[string]string{}
	env := func(name string) (string, bool) { v, ok := variables[name]; return v, ok }
	tests := []struct {
		name, variable, argv, want string
	}{
		{"in front of the command", "", "--server a --serv=b show", "--server=b show --"},
		{"behind a command of our own", "", "--server a show --feature x --serv b", "--server=b show --feature=x --"},
		{"behind it, with the variable of the other one", "TOOL_SERVER=a", "show --controller b", "--controller=b show --"},
		{"behind it, with the other one", "", "--server a show --controller b",
			"error: the option --controller is not allowed with --server"},
		{"behind one of Kafka's", "", "change --server a --feature x", "--server=a change --feature=x --"},
		{"an option of our own in front of the command", "", "--timeout 2s --json show --feature a",
			"show --timeout=2s --json --feature=a --"},
		{"a prefix of one", "", "--time=2s show", "show --timeout=2s --"},
		{"one that another command has", "", "--timeout 2s change --feature a",
			`error: unrecognized arguments: "--timeout=2s"`},
		{"one in front of no command", "", "--timeout 2s", "error: no command given; the commands are change, show"},
		{"a variable", "TOOL_SERVER=a", "show", "--server=a show --"},
		{"a variable of the other one of two", "TOOL_SERVER=a", "--controller b show", "--controller=b show --"},
		{"two that exclude each other", "", "--controller b --server a show",
			"error: the option --server is not allowed with --controller"},
		{"a variable of an option", "TOOL_FEATURE=x", "show", "show --feature=x --"},
		{"an option without a variable", "TOOL_FEATURE=x", "change", "error: the option --feature is required"},
		{"no files of arguments", "", "show --feature @x", "show --feature=@x --"},
		{"a file of arguments for a command", "", "@x", `error: there is no command "@x"; the commands are change, show`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			clear(variables)
			if name, value, ok := strings.Cut(tt.variable, "="); ok {
				variables[name] = value
			}
			a, err := featuresGrammar().Canonical(strings.Fields(tt.argv), env)
			if want, ok := strings.CutPrefix(tt.want, "error: "); ok {
				if err == nil || err.Error() != want {
					t.Errorf("got %v, %v", a.Argv, err)
				}
				return
			}
			if err != nil || !slices.Equal(a.Argv, strings.Fields(tt.want)) {
				t.Errorf("got %q, %v; want %q", a.Argv, err, tt.want)
			}
		})
	}
}

func TestRestOfSecretIsNoFile(t *testing.T) {
	g := &Grammar{Bare: map[string]BareOption{"start": {Name: "config"}}, App: NewApp(&urfave.App{Name: "tool",
		Commands: []*urfave.Command{{Name: "start", Flags: []urfave.Flag{
			&urfave.StringFlag{Name: "config"}, &urfave.StringSliceFlag{Name: AddScram}}}}})}
	for word, isFile := range map[string]bool{"rest]": false, "parse.go": true} {
		a, err := g.Canonical([]string{"start", "--add-scram", "SCRAM-SHA-256=[name=a,password=x", word}, noEnv)
		if (err == nil) != isFile || a.Typed("config") != isFile || (err != nil && strings.Contains(err.Error(), word)) {
			t.Errorf("%s: %q, %v", word, a.Argv, err)
		}
	}
}

// Under Kafka's name, an option on the wrong side of the command is refused, and the hint names the right side.
func TestMisplacedOption(t *testing.T) {
	tests := []struct {
		argv string
		want problem.Problem
	}{
		{"change --server=a", problem.Problem{Err: errUsage, Verbatim: true,
			Fix:  "--server belongs before the command: tool --server … change",
			What: "Command line error: unrecognized arguments: '--server'. Type --help for help."}},
		{"--feature a show", problem.Problem{Err: errUsage,
			Fix:  "--feature belongs after the command: tool COMMAND --feature …",
			What: `unrecognized arguments: "--feature"`}},
		{"--dry-run=1 change", problem.Problem{Err: errUsage,
			Fix:  "--dry-run belongs after the command: tool COMMAND --dry-run …",
			What: `unrecognized arguments: "--dry-run=1"`}},
	}
	for _, tt := range tests {
		g := featuresGrammar()
		g.forKafka = true
		_, err := g.Canonical(strings.Fields(tt.argv), noEnv)
		if usage := (*problem.Problem)(nil); !errors.As(err, &usage) || *usage != tt.want {
			t.Errorf("%s: got %+v, want %+v", tt.argv, err, tt.want)
		}
	}
}

func TestHelpOfOptionsOfTheApplication(t *testing.T) {
	want := `tool does things.

Usage:
  tool COMMAND

Commands:
  change                 Change it.

Commands added by tool:
  show                   Show it.

Options:
  --server IT
      Where IT is. [$TOOL_SERVER]
  --controller IT
      Where IT is instead. [$TOOL_CONTROLLER]
  --version
      Print the version.
  -h, --help
      Print the help.

The end.
`
	if got := featuresGrammar().Help(""); got != want {
		t.Errorf("got\n%s", got)
	}
	want = `Change it.

Usage:
  tool change

Example:
  tool change

Options:
  --feature NAME
      A NAME. Required. Can be repeated.
  --dry-run
      Only look. [$TOOL_DRY_RUN]
  -h, --help
      Print the help.

Options added by tool:
  --json
      Print one JSON document instead of text. [$TOOL_JSON]
`
	if got := featuresGrammar().Help("change"); got != want {
		t.Errorf("got\n%s", got)
	}
}

func TestFishCompletesOptionsOfTheApplication(t *testing.T) {
	got, err := new(Args).completion(featuresGrammar().App, nil, "fish")
	want := `complete -c tool -n __fish_use_subcommand -l server -r
complete -c tool -n __fish_use_subcommand -l controller -r
complete -c tool -n __fish_use_subcommand -l version
complete -c tool -n __fish_use_subcommand -l help -s h
`
	if err != nil || !strings.HasSuffix(got, want) {
		t.Errorf("%v, got\n%s", err, got)
	}
}
