package cli

import (
	"errors"
	"os/exec"
	"slices"
	"strings"
	"testing"

	urfave "github.com/urfave/cli/v2"

	"kstorage/features"
	"kstorage/internal/base/problem"
)

// helpGrammar has a command with an option of each kind.
func helpGrammar() *Grammar {
	return &Grammar{
		App: NewApp(&urfave.App{Name: "tool", Usage: "tool does things.", UsageText: "tool COMMAND",
			Description: `The end. These lines
are filled again, so that they are all as long as a line may be.

  This one stays
    as it is.`, Commands: []*urfave.Command{
				{Name: "make", Usage: "Make it.", UsageText: "tool make --config FILE",
					Description: "Example:\n  tool make", Flags: []urfave.Flag{
						&urfave.StringFlag{Name: "config", Aliases: []string{"c"}, Required: true, Usage: "The `FILE` to read."},
						&urfave.StringSliceFlag{Name: "feature",
							Usage: "A `NAME=LEVEL` that is so long to explain that the line must be broken somewhere, and then once more, " +
								"because it ends nowhere near."},
						&urfave.BoolFlag{Name: "dry-run", Category: Own, Usage: "Only look."},
						&urfave.BoolFlag{Name: "force", Aliases: []string{"f"}, Usage: "Go on."},
					}},
				{Name: "show", Category: Own, Usage: "Show what's there.", UsageText: "tool show FILE...",
					Description: "It shows.", Args: true},
			}}),
	}
}

func TestHelp(t *testing.T) {
	wantApp := `tool does things.

Usage:
  tool COMMAND

Commands:
  make                   Make it.

Commands added by tool:
  show                   Show what's there.

Options:
  --version
      Print the version.
  -h, --help
      Print the help.

The end. These lines are filled again, so that they are all as long as a line
may be.

  This one stays
    as it is.
`
	if got := helpGrammar().Help(""); got != wantApp {
		t.Errorf("got\n%s\nwant\n%s", got, wantApp)
	}
	wantMake := `Make it.

Usage:
  tool make --config FILE

Example:
  tool make

Options:
  -c, --config FILE
      The FILE to read. Required. [$TOOL_CONFIG]
  --feature NAME=LEVEL
      A NAME=LEVEL that is so long to explain that the line must be broken
      somewhere, and then once more, because it ends nowhere near. Can be
      repeated. [$TOOL_FEATURE]
  -f, --force
      Go on. [$TOOL_FORCE]
  -h, --help
      Print the help.

Options added by tool:
  --dry-run
      Only look. [$TOOL_DRY_RUN]
  --json
      Print one JSON document instead of text. [$TOOL_JSON]
`
	if got := helpGrammar().Help("make"); got != wantMake {
		t.Errorf("got\n%s\nwant\n%s", got, wantMake)
	}
	wantShow := `Show what's there.

Usage:
  tool show FILE...

Options:
  --json
      Print one JSON document instead of text. [$TOOL_JSON]
  -h, --help
      Print the help.

It shows.
`
	if got := helpGrammar().Help("show"); got != wantShow {
		t.Errorf("got\n%s", got)
	}
}

func TestCompletion(t *testing.T) {
	names := "metadata.version="
	for _, f := range features.All() {
		names += " " + f.Name() + "="
	}
	fish := `complete -c tool -f -n __fish_use_subcommand -a make -d 'Make it.'
complete -c tool -n '__fish_seen_subcommand_from make' -l config -s c -r
complete -c tool -n '__fish_seen_subcommand_from make' -l feature -x -a '` + names + `'
complete -c tool -n '__fish_seen_subcommand_from make' -l dry-run
complete -c tool -n '__fish_seen_subcommand_from make' -l force -s f
complete -c tool -n '__fish_seen_subcommand_from make' -l json
complete -c tool -n '__fish_seen_subcommand_from make' -l help -s h
complete -c tool -f -n __fish_use_subcommand -a show -d 'Show what'\''s there.'
complete -c tool -n '__fish_seen_subcommand_from show' -l json
complete -c tool -n '__fish_seen_subcommand_from show' -l help -s h
complete -c tool -n __fish_use_subcommand -l version
complete -c tool -n __fish_use_subcommand -l help -s h
`
	if got, err := new(Args).completion(helpGrammar().App, nil, "fish"); err != nil || got != fish {
		t.Errorf("%v, got\n%s\nwant\n%s", err, got, fish)
	}
	for _, shell := range shells {
		if got, err := new(Args).completion(helpGrammar().App, nil, shell); err != nil || !strings.Contains(got, "tool") {
			t.Errorf("%s: %v, %s", shell, err, got)
		}
	}
	_, err := new(Args).completion(helpGrammar().App, nil, "tcsh")
	if usage := (*problem.Problem)(nil); !errors.As(err, &usage) || usage.Err != errUsage ||
		!strings.Contains(usage.What, `"tcsh"`) || !strings.Contains(usage.What, "bash, zsh, fish") {
		t.Errorf("got %v", err)
	}
}

// The test calls the completion function like bash does.
func TestBashCompletes(t *testing.T) {
	script, err := new(Args).completion(helpGrammar().App, nil, "bash")
	if err != nil {
		t.Fatal(err)
	}
	features, err := new(Args).completion(featuresGrammar().App, nil, "bash")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	if err := exec.Command("touch", "a file", "b").Run(); err != nil {
		t.Fatal(err)
	}
	tests := []struct {
		name  string
		words string // the last one is that to complete
		want  string // in the order of bash

		features bool // it is the tool with options in front of the command
	}{
		{"commands", `tool ""`, "--help|--version|make|show", false},
		{"a command", `tool ma`, "make", false},
		{"options", `tool make ""`, "--config|--dry-run|--feature|--force|--help|--json", false},
		{"an option", `tool make --f`, "--feature|--force", false},
		{"a value", `tool make --config ""`, "a file|b", false},
		{"a value of a short option", `tool make -c ""`, "a file|b", false},
		{"no value", `tool make --force --c`, "--config", false},
		{"an argument", `tool show ""`, "a file|b", false},
		{"an option of a command with arguments", `tool show --h`, "--help", false},
		{"options in front", `tool -`, "--controller|--help|--server|--version", true},
		{"a command behind options", `tool --server localhost : 9092 ""`,
			"--controller|--help|--server|--version|change|show", true},
		{"options behind the command", `tool --server localhost : 9092 change --`, "--dry-run|--feature|--help|--json", true},
		{"the value of an option in front", `tool --server ""`, "a file|b", true},
	}
	for _, tt := range tests {
		script := script
		if tt.features {
			script = features
		}
		cmd := exec.Command("bash", "-c",
			script+`COMP_WORDS=(`+tt.words+`); COMP_CWORD=$((${#COMP_WORDS[@]} - 1)); _tool; printf '%s\n' "${COMPREPLY[@]}"`)
		out, err := cmd.CombinedOutput()
		words := strings.Split(strings.TrimSpace(string(out)), "\n")
		slices.Sort(words) // as bash does
		if got := strings.Join(words, "|"); err != nil || got != tt.want {
			t.Errorf("%s: %v, got %q, want %q", tt.name, err, got, tt.want)
		}
	}
}
