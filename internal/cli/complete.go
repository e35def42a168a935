package cli

import (
	"fmt"
	"slices"
	"strings"

	urfave "github.com/urfave/cli/v2"

	"kstorage/features"
	"kstorage/internal/base/shell"
)

var shells = []string{"bash", "zsh", "fish"}

// Choices has the words that complete the value of an option, by "--name", or the argument of a command, by its name.
// Other values and arguments are completed as file names.
type Choices map[string][]string

// Completion returns the command completion. It prints a script that completes the commands and options of the
// application, and their values. choices need not have the releases and features.
func Completion(s *Session, choices Choices) *urfave.Command {
	return &urfave.Command{
		Name: "completion", Category: Own, Args: true,
		Usage:       "Print a completion script for a shell.",
		UsageText:   s.Program + " completion " + strings.Join(shells, "|"),
		Description: "Example, for bash:\n  source <(" + s.Program + " completion bash)",
		Action: func(ctx *urfave.Context) error {
			if ctx.NArg() != 1 {
				return Usage("name one shell: %s", strings.Join(shells, ", "))
			}
			script, err := s.completion(ctx.App, choices, ctx.Args().First())
			if err != nil {
				return err
			}
			return s.Result(completionResult{Document: s.Document(), Script: script}, script)
		},
	}
}

// completionResult is the JSON document of completion.
type completionResult struct {
	Document
	Script string `json:"script"`
}

// completion returns the script for a shell.
func (a *Args) completion(app *urfave.App, choices Choices, shell string) (string, error) {
	switch shell {
	case "bash":
		return bash(app, choices), nil
	case "zsh":
		return fmt.Sprintf(`#compdef %[1]s
autoload -U +X bashcompinit && bashcompinit
%[2]s# In a directory of $fpath, this file is the function _%[1]s, and the first completion calls it.
[ "$funcstack[1]" != _%[1]s ] || _bash_complete -o filenames -F _%[1]s
`, app.Name, bash(app, choices)), nil
	case "fish":
		return fish(app, choices), nil
	}
	return "", Usage("there is no completion for %s, only for %s", a.Shown(shell), strings.Join(shells, ", "))
}

// ofOption returns the words for the value of an option, or nil if the value is a file name.
func (c Choices) ofOption(f urfave.Flag) []string {
	long := f.Names()[0]
	switch long {
	case ReleaseVersion, Metadata:
		return releases()
	case KafkaVersion:
		return slices.DeleteFunc(releases(), func(release string) bool {
			_, err := features.ParseRelease(release)
			return err != nil // format cannot write files for it
		})
	case Feature:
		takesLevel := strings.Contains(f.(urfave.DocGenerationFlag).GetUsage(), "=LEVEL")
		return featureNames(takesLevel)
	}
	return c["--"+long]
}

// releases returns the releases that have a metadata.version for production.
func releases() (words []string) {
	for _, v := range features.Versions() {
		if v.Production() && !slices.Contains(words, v.Release()) {
			words = append(words, v.Release())
		}
	}
	return words
}

// featureNames returns the names of the features, each with an equals sign if a level follows.
func featureNames(takesLevel bool) (words []string) {
	suffix := ""
	if takesLevel {
		suffix = "="
	}
	for _, l := range features.Mapping(features.LatestKafka) {
		words = append(words, l.Name+suffix)
	}
	return words
}

// ofCommand returns the words for the argument of a command, or nil if the argument is a file name.
func (c Choices) ofCommand(name string) []string {
	if name == "completion" {
		return shells
	}
	return c[name]
}

func bash(app *urfave.App, choices Choices) string {
	var cases, offers strings.Builder
	for _, c := range app.Commands {
		words, values := completed(c.Flags)
		actions := choices.ofCommand(c.Name)
		if c.Args && actions == nil {
			values = append(values, c.Name) // a file name follows the command, as it follows an option
		}
		fmt.Fprintf(&cases, "    %s) words=%q values=%q actions=%q ;;\n",
			c.Name, strings.Join(words, " "), strings.Join(values, " "), strings.Join(actions, " "))
		for _, f := range c.Flags {
			if offered := choices.ofOption(f); offered != nil {
				_, spellings := completed([]urfave.Flag{f})
				fmt.Fprintf(&offers, "    %s/%s) choices=%q ;;\n",
					c.Name, strings.Join(spellings, "|"+c.Name+"/"), strings.Join(offered, " "))
			}
		}
	}
	words, values := completed(app.Flags)
	fmt.Fprintf(&cases, "    '') words=%q values=%q ;;\n",
		names(app.Commands, " ")+" "+strings.Join(words, " "), strings.Join(values, " "))
	return fmt.Sprintf(`_%[1]s() {
  local word=${COMP_WORDS[COMP_CWORD]} before=${COMP_WORDS[COMP_CWORD-1]} command words values actions choices i
  for ((i = 1; i < COMP_CWORD; i++)); do
    case ${COMP_WORDS[i]} in
      %[3]s) command=${COMP_WORDS[i]}; break ;;
    esac
  done
  case $command in
%[2]s  esac
  case $command/$before in
%[4]s  esac
  for ((i++; i < COMP_CWORD; i++)); do
    [[ " $actions " != *" ${COMP_WORDS[i]} "* ]] || actions= # a command takes one
  done
  if [[ -n $choices ]]; then
    [[ $choices != *= ]] || compopt -o nospace +o filenames 2>/dev/null # the level follows
    COMPREPLY=($(compgen -W "$choices" -- "$word"))
  elif [[ -n $actions && $word != -* && " $values " != *" $before "* ]]; then
    COMPREPLY=($(compgen -W "$actions" -- "$word"))
  elif [[ -z $command && " $values " != *" $before "* ]]; then
    COMPREPLY=($(compgen -W "$words" -- "$word"))
  elif [[ $word == [^-]* || -z $word && " $values " == *" $before "* ]]; then
    local IFS=$'\n' # names of files may have blanks
    COMPREPLY=($(compgen -f -- "$word"))
  else
    COMPREPLY=($(compgen -W "$words" -- "$word"))
  fi
}
complete -o filenames -F _%[1]s %[1]s
`, app.Name, cases.String(), names(app.Commands, "|"), offers.String())
}

// completed returns the options as words, and those words that take a value.
func completed(flags []urfave.Flag) (words, values []string) {
	for _, o := range table(flags) {
		words = append(words, "--"+o.long)
		if o.switchOnly {
			continue
		}
		values = append(values, "--"+o.long)
		if o.short != "" {
			values = append(values, "-"+o.short)
		}
	}
	return words, values
}

func fish(app *urfave.App, choices Choices) string {
	var b strings.Builder
	for _, c := range app.Commands {
		when := "'__fish_seen_subcommand_from " + c.Name + "'"
		fmt.Fprintf(&b, "complete -c %s -f -n __fish_use_subcommand -a %s -d %s\n", app.Name, c.Name,
			shell.Quote(c.Usage))
		if actions := choices.ofCommand(c.Name); actions != nil {
			fmt.Fprintf(&b, "complete -c %s -f -n %s -a '%s'\n", app.Name, when, strings.Join(actions, " "))
		}
		fishOptions(&b, app, choices, when, c.Flags)
	}
	fishOptions(&b, app, choices, "__fish_use_subcommand", app.Flags)
	return b.String()
}

func fishOptions(b *strings.Builder, app *urfave.App, choices Choices, when string, flags []urfave.Flag) {
	for _, f := range flags {
		o := row(f)
		fmt.Fprintf(b, "complete -c %s -n %s -l %s", app.Name, when, o.long)
		if o.short != "" {
			fmt.Fprintf(b, " -s %s", o.short)
		}
		if offered := choices.ofOption(f); offered != nil {
			fmt.Fprintf(b, " -x -a '%s'", strings.Join(offered, " "))
		} else if !o.switchOnly {
			b.WriteString(" -r")
		}
		b.WriteByte('\n')
	}
}
