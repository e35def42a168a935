package cli

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"
)

var shells = []string{"bash", "zsh", "fish"}

// Completion is the command completion. It prints a script that completes the commands and options of the application
// and, where an option takes a value or a command takes arguments, file names.
func Completion(s *Session) *cli.Command {
	return &cli.Command{
		Name: "completion", Category: Own, Args: true,
		Usage:       "Print a completion script for a shell.",
		UsageText:   s.Program + " completion " + strings.Join(shells, "|"),
		Description: "Example, for bash:\n  source <(" + s.Program + " completion bash)",
		Action: func(ctx *cli.Context) error {
			if ctx.NArg() != 1 {
				return Usage("name one shell: %s", strings.Join(shells, ", "))
			}
			script, err := completion(ctx.App, ctx.Args().First())
			if err != nil {
				return err
			}
			return s.Result(struct {
				Document
				Script string `json:"script"`
			}{s.Document(), script}, script)
		},
	}
}

// completion is the script for a shell.
func completion(app *cli.App, shell string) (string, error) {
	switch shell {
	case "bash":
		return bash(app), nil
	case "zsh":
		return fmt.Sprintf(`#compdef %[1]s
autoload -U +X bashcompinit && bashcompinit
%[2]s# In a directory of $fpath, this file is the function _%[1]s, and the first completion calls it.
[ "$funcstack[1]" != _%[1]s ] || _bash_complete -o filenames -F _%[1]s
`, app.Name, bash(app)), nil
	case "fish":
		return fish(app), nil
	}
	return "", Usage("there is no completion for %s, only for %s", new(parser).shown(shell), strings.Join(shells, ", "))
}

func bash(app *cli.App) string {
	var cases strings.Builder
	for _, c := range app.Commands {
		words, values := completed(c.Flags)
		if c.Args {
			values = append(values, c.Name) // its first argument
		}
		fmt.Fprintf(&cases, "    %s) words=%q values=%q ;;\n", c.Name, strings.Join(words, " "), strings.Join(values, " "))
	}
	words, values := completed(app.Flags)
	fmt.Fprintf(&cases, "    '') words=%q values=%q ;;\n",
		names(app.Commands, " ")+" "+strings.Join(words, " "), strings.Join(values, " "))
	return fmt.Sprintf(`_%[1]s() {
  local word=${COMP_WORDS[COMP_CWORD]} before=${COMP_WORDS[COMP_CWORD-1]} command words values i
  for ((i = 1; i < COMP_CWORD; i++)); do
    case ${COMP_WORDS[i]} in
      %[3]s) command=${COMP_WORDS[i]}; break ;;
    esac
  done
  case $command in
%[2]s  esac
  if [ "$before" = completion ]; then
    COMPREPLY=($(compgen -W %[4]q -- "$word"))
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
`, app.Name, cases.String(), names(app.Commands, "|"), strings.Join(shells, " "))
}

// completed returns the options as words, and those words that take a value.
func completed(flags []cli.Flag) (words, values []string) {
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

func fish(app *cli.App) string {
	var b strings.Builder
	for _, c := range app.Commands {
		fmt.Fprintf(&b, "complete -c %s -f -n __fish_use_subcommand -a %s -d %s\n", app.Name, c.Name, shellQuote(c.Usage))
		fishOptions(&b, app, "'__fish_seen_subcommand_from "+c.Name+"'", c.Flags)
	}
	fishOptions(&b, app, "__fish_use_subcommand", app.Flags)
	return b.String()
}

func fishOptions(b *strings.Builder, app *cli.App, when string, flags []cli.Flag) {
	for _, o := range table(flags) {
		fmt.Fprintf(b, "complete -c %s -n %s -l %s", app.Name, when, o.long)
		if o.short != "" {
			fmt.Fprintf(b, " -s %s", o.short)
		}
		if !o.switchOnly {
			b.WriteString(" -r")
		}
		b.WriteByte('\n')
	}
}

func shellQuote(s string) string {
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
