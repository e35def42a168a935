package cli

import (
	"slices"
	"strings"

	urfave "github.com/urfave/cli/v2"
)

// Grammar is an application, with rules that urfave/cli cannot express.
type Grammar struct {
	App *urfave.App
	// Exclusive has groups of options, by their long names, of which at most one may be given.
	Exclusive [][]string
	// Clashing has the groups that a command refuses itself, with a message of its own. Only advice reads them.
	Clashing [][]string
	// Joined has the options whose value is a list with commas. If one is repeated, its lists are joined.
	Joined []string
	// Single has the options that refuse a second value, because the result would seem to hold for both.
	Single []string
	// EmptyCounts has the options whose variable counts as set even if it is empty.
	EmptyCounts []string
	// ArgumentsOnly has, for each command, the options that have no variable, by their long names.
	ArgumentsOnly map[string][]string
	// ArgumentFiles is set if an argument @FILE stands for the lines of FILE.
	ArgumentFiles bool
	// Bare has, for each command, the option whose value may also be its only argument.
	Bare map[string]BareOption
	// TakesDirectories has the commands whose arguments may be metadata directories. They must change nothing.
	TakesDirectories []string
	// Logging has the commands whose stderr is a log: see Session.JSONLines.
	Logging []string
	// Actions has, for a command whose argument is an action, the help of each action. The command itself has the
	// options of all its actions.
	Actions map[string][]*urfave.Command

	forKafka bool // the program stands for Kafka's tool, and refuses Kafka's options where that tool does
}

// BareOption is an option whose name may be left out. Its fields have long names.
type BareOption struct {
	Name     string
	OnlyWith string // an option that must be set too, or ""
	// Optional is set if the command also runs without the file. An argument must then look like a file, because it may
	// belong to another option, as an address does.
	Optional bool
}

// RequiredFlag is an option that is required unless one of some others is set.
type RequiredFlag struct {
	urfave.StringFlag
	Unless []string // long names
}

// rivals returns the options that exclude the one with this long name.
func (g *Grammar) rivals(long string) []string { return othersInGroups(g.Exclusive, long) }

func othersInGroups(groups [][]string, long string) []string {
	var out []string
	for _, group := range groups {
		if slices.Contains(group, long) {
			out = append(out, group...)
		}
	}
	return slices.DeleteFunc(out, func(other string) bool { return other == long })
}

// option is what the parser knows of an option.
type option struct {
	long, short string
	summary     string // its line for -h
	switchOnly  bool   // takes no value
	list        bool   // may be repeated; of other options the last value counts
	required    bool
	unless      []string // see RequiredFlag
	own         bool     // Kafka's tool does not have it
	movable     bool     // stands before the command to which it belongs
	trailing    bool     // belongs to the application, but stands after the command
}

// name is the name of the option in messages: --config/-c.
func (o option) name() string {
	if o.short == "" {
		return "--" + o.long
	}
	return "--" + o.long + "/-" + o.short
}

// word is the option in its canonical form.
func (o option) word(value string) string {
	if o.switchOnly {
		return "--" + o.long
	}
	return "--" + o.long + "=" + value
}

// table returns what the parser knows of each flag.
func table(flags []urfave.Flag) []option {
	out := make([]option, 0, len(flags))
	for _, f := range flags {
		out = append(out, row(f))
	}
	return out
}

func row(f urfave.Flag) option {
	long, aliases := namesOf(f)
	o := option{long: long, own: ownFlag(f)}
	o.summary, _ = splitUsage(f)
	for _, alias := range aliases {
		if len(alias) == 1 {
			o.short = alias
		}
	}
	if r, ok := f.(urfave.RequiredFlag); ok {
		o.required = r.IsRequired()
	}
	switch f := f.(type) {
	case *RequiredFlag:
		o.required = true
		o.unless = f.Unless
	case *urfave.BoolFlag:
		o.switchOnly = true
	case *urfave.StringSliceFlag:
		o.list = true
	}
	return o
}

// namesOf returns the long name of a flag, and its aliases. Flag.Names runs a regular expression on each of them, which
// would take most of the time of parsing.
func namesOf(f urfave.Flag) (long string, aliases []string) {
	switch f := f.(type) {
	case *urfave.BoolFlag:
		return f.Name, f.Aliases
	case *urfave.StringFlag:
		return f.Name, f.Aliases
	}
	names := f.Names()
	return names[0], names[1:]
}

func ownFlag(f urfave.Flag) bool {
	c, ok := f.(urfave.CategorizableFlag)
	return ok && c.GetCategory() != ""
}

// hasOption reports whether any command has an option with this long name.
func (g *Grammar) hasOption(long string) bool {
	return slices.ContainsFunc(g.App.Commands, func(c *urfave.Command) bool {
		return slices.ContainsFunc(table(c.Flags), func(o option) bool { return o.long == long })
	})
}

// movable returns the options that may also stand before the command: those that no command of Kafka's tools has, and
// --config, which names a cluster as its addresses do.
func (g *Grammar) movable() []option {
	seen := map[string]bool{}
	for _, c := range g.App.Commands {
		for _, o := range table(c.Flags) {
			if !o.own && !ownCommand(c) {
				seen[o.long] = true
			}
		}
	}
	if !g.forKafka {
		delete(seen, Config)
	}
	var out []option
	for _, c := range g.App.Commands {
		for _, o := range table(c.Flags) {
			if !seen[o.long] {
				seen[o.long] = true
				o.movable = true
				out = append(out, o)
			}
		}
	}
	return out
}

// trailing returns the options of the application that may also stand after a command. Kafka's tools refuse that, so
// under their names only our own commands take them.
func (g *Grammar) trailing(command string) []option {
	if g.forKafka && !ownCommand(g.App.Command(command)) {
		return nil
	}
	return g.shared()
}

// shared returns the options that the application has for its commands.
func (g *Grammar) shared() []option {
	var out []option
	for _, o := range table(g.App.Flags) {
		if o.long != optionHelp && o.long != optionVersion {
			o.trailing = true
			out = append(out, o)
		}
	}
	return out
}

// action returns the name of the action of a command that a word names, in full or by a prefix, or "".
func (g *Grammar) action(command, word string) string {
	found := match(g.Actions[command], word, func(c *urfave.Command) string { return c.Name }, ownCommand)
	if len(found) != 1 {
		return ""
	}
	return found[0].Name
}

// match returns the element with the name word. If there is none, it returns the elements whose names begin with word.
// Among these, the ones that Kafka's tools have hide our own.
func match[T any](all []T, word string, name func(T) string, own func(T) bool) []T {
	var found []T
	for _, x := range all {
		if name(x) == word {
			return []T{x}
		}
		if strings.HasPrefix(name(x), word) {
			found = append(found, x)
		}
	}
	kafka, ours := split(found, own)
	if len(kafka) > 0 {
		return kafka
	}
	return ours
}

// matchOption returns the options that a long name, or a prefix of it, may stand for.
func matchOption(known []option, name string) []option {
	found := match(known, name, func(o option) string { return o.long }, func(o option) bool { return o.own })
	if len(found) == 2 && found[1].long == found[0].long+"-from-env" { // --conf means --config, as in Kafka's tool
		return found[:1]
	}
	return found
}

// split separates what Kafka's tools have from our own.
func split[T any](all []T, own func(T) bool) (kafka, ours []T) {
	for _, x := range all {
		if own(x) {
			ours = append(ours, x)
		} else {
			kafka = append(kafka, x)
		}
	}
	return kafka, ours
}

func ownCommand(c *urfave.Command) bool { return c.Category != "" }

// names returns the names of commands for a message.
func names(commands []*urfave.Command, between string) string {
	var out []string
	for _, c := range commands {
		out = append(out, c.Name)
	}
	return strings.Join(out, between)
}
