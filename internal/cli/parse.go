package cli

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
)

// Args are arguments in canonical form.
type Args struct {
	Argv []string
	// Help is set if the help text is wanted: that of Topic.
	Help    bool
	Brief   bool // the help was asked for by -h
	Command string
	Action  string // see Grammar.Actions; "" if the first argument names none
	// JSON is set if --json is given or its variable is on, even if the arguments have a mistake.
	JSON bool
	// From maps the long name of each option that is set to its source: --config or KSTORAGE_CONFIG.
	From map[string]string

	call
}

// Topic returns the command with its action, or "" for the application.
func (a *Args) Topic() string { return strings.TrimSpace(a.Command + " " + a.Action) }

// Typed reports whether an option was set by an argument, not by a variable.
func (a *Args) Typed(option string) bool { return strings.HasPrefix(a.From[option], "--") }

// errUsage is the cause of a mistake in the arguments. The message then names the option --help. A message that needs
// no such help has problem.ErrWrongCall itself as its cause.
var errUsage = fmt.Errorf("usage: %w", problem.ErrWrongCall)

// Usage returns a mistake in the arguments.
func Usage(format string, args ...any) *problem.Problem {
	return &problem.Problem{What: fmt.Sprintf(format, args...), Err: errUsage}
}

// parser reads the options of the application, a command, and the options of the command.
type parser struct {
	*Grammar
	env   func(string) (string, bool)
	args  []string // not parsed yet
	moved []string // options from before the command that belong to it
	lines int      // read from argument files
	out   Args     // the result so far
}

// Canonical rewrites argv, the arguments without the program's name. Its errors come from Usage. Beside an
// error, the result still has JSON, and Command if that is known.
func (g *Grammar) Canonical(argv []string, env func(string) (string, bool)) (Args, error) {
	p := parser{Grammar: g, env: env, args: argv, out: Args{From: map[string]string{}}}
	p.out.call = call{grammar: g, secret: holdSecret(argv)}
	var err *problem.Problem
	if g.ArgumentFiles {
		p.args, err = p.expand(argv, nil)
	}
	p.out.words = p.args
	if err == nil {
		err = p.application()
	}
	if err == nil {
		p.out.JSON = p.out.From[optionJSON] != ""
		return p.out, nil
	}
	// Nothing is parsed after a mistake, but the error must be JSON if the user wants JSON.
	value, _ := env(g.Variable("", optionJSON))
	on, _ := strconv.ParseBool(value)
	isParsed := p.out.From[optionJSON] != ""
	isUnparsed := slices.Contains(slices.Concat(p.moved, p.args), "--"+optionJSON)
	p.out.JSON = on || isParsed || isUnparsed
	return p.out, err
}

const separator = "--"

// application parses all arguments: the options before the command, the command, and its options.
func (p *parser) application() *problem.Problem {
	if err := p.options(p.App.Flags, false); err != nil || p.out.Help {
		return err
	}
	if len(p.args) > 0 && p.args[0] == optionHelp { // help format is format --help
		p.out.Help = true
		p.args = p.args[1:]
		if len(p.args) == 0 {
			return nil
		}
	}
	if len(p.args) == 0 {
		return Usage("no command given; the commands are %s", names(p.App.Commands, ", "))
	}
	c, err := p.command(p.args[0])
	if err != nil {
		return err
	}
	p.out.Command = c.Name
	if p.out.Help {
		if len(p.args) > 1 {
			p.out.Action = p.action(c.Name, p.args[1])
		}
		return nil
	}
	p.out.Argv = append(p.out.Argv, c.Name)
	p.args = slices.Concat(p.moved, p.args[1:])
	if err := p.options(c.Flags, c.Args); err != nil || p.out.Help {
		return err
	}
	p.out.Argv = slices.Concat(p.out.Argv, []string{separator}, p.args)
	return nil
}

// command finds a command by its name or a prefix.
func (p *parser) command(word string) (*urfave.Command, *problem.Problem) {
	found := match(p.App.Commands, word, func(c *urfave.Command) string { return c.Name }, ownCommand)
	switch len(found) {
	case 0:
		e := Usage("there is no command %s; the commands are %s", p.out.Shown(word), names(p.App.Commands, ", "))
		similar := problem.DidYouMean(word, strings.Fields(names(p.App.Commands, " ")))
		e.Fix = cmp.Or(strings.Join(p.homesOf(word), "\n"), similar, foreignCommands[p.App.Name+" "+word])
		if e.Fix == "" {
			e.Fix = p.out.FixStray([]string{word})
		}
		return nil, e
	case 1:
		return found[0], nil
	}
	return nil, Usage("the command %s is ambiguous: %s", p.out.Shown(word), names(found, " or "))
}

// options parses the options of the application, up to the command, or those of a command, and adds those from the
// environment. In p.args it leaves the command and all that follows, or the arguments of the command.
func (p *parser) options(flags []urfave.Flag, takesArgs bool) *problem.Problem {
	own := table(flags)
	beforeCommand := p.out.Command == ""
	var known []option
	if beforeCommand {
		known = slices.Concat(own, p.movable())
	} else {
		known = slices.Concat(own, p.trailing(p.out.Command))
	}
	bare := p.Bare[p.out.Command]
	// Kafka's tools stop at a stray word. Ours read on, so that the error does not blame the options after it.
	stopsAtWord := beforeCommand || (p.forKafka && !takesArgs && bare.Name == "")
	var arguments []string
	for len(p.args) > 0 {
		word := p.args[0]
		if word == separator && !beforeCommand {
			arguments = p.addArguments(arguments, p.args[1:]...)
			p.args = nil
			break
		}
		if word == separator || !looksLikeOption(word) {
			if stopsAtWord {
				break
			}
			arguments = p.addArguments(arguments, word)
			p.args = p.args[1:]
			continue
		}
		p.args = p.args[1:]
		parse := p.short
		if strings.HasPrefix(word, "--") {
			parse = p.long
		}
		if err := parse(known, word); err != nil || p.out.Help {
			return err
		}
	}
	p.args = append(arguments, p.args...)
	if beforeCommand { // the variables must wait, because an argument after the command may override them
		return nil
	}
	if err := p.environment(slices.Concat(p.shared(), own)); err != nil {
		return err
	}
	allowsBare := bare.Name != "" && (bare.OnlyWith == "" || p.out.From[bare.OnlyWith] != "")
	if allowsBare && !p.out.Typed(bare.Name) {
		if err := p.takeBare(bare, known); err != nil {
			return err
		}
	}
	hasSetting := slices.ContainsFunc(p.args, setsPassword) || slices.ContainsFunc(p.args, setsPlugin)
	if len(p.args) > 0 && (!takesArgs || hasSetting) {
		return p.leftOver(known)
	}
	if missing := p.missing(own); missing != "" {
		return Usage("%s", missing)
	}
	return nil
}

// addArguments appends words to the arguments of the command. The first argument may name an action.
func (p *parser) addArguments(arguments []string, words ...string) []string {
	arguments = append(arguments, words...)
	if len(arguments) > 0 {
		p.out.Action = p.action(p.out.Command, arguments[0])
	}
	return arguments
}

// missing returns a message about a required option that is not set, "" if there is none.
func (p *parser) missing(table []option) string {
	isSet := func(long string) bool { return p.out.From[long] != "" }
	for _, o := range table {
		if !o.required || isSet(o.long) || slices.ContainsFunc(o.unless, isSet) {
			continue
		}
		text := "the option " + o.name()
		if variable := p.Variable(p.out.Command, o.long); variable != "" {
			text += " (or " + variable + ")"
		}
		return text + " is required"
	}
	return ""
}

// long parses a word that begins with two dashes. It has the name of an option or a prefix of it, and maybe a value.
func (p *parser) long(known []option, word string) *problem.Problem {
	name, value, hasValue := strings.Cut(strings.TrimPrefix(word, "--"), "=")
	found := matchOption(known, name)
	switch len(found) {
	case 0:
		return p.unrecognized(known, word)
	case 1:
		// Before the command, --config must not pass for a prefix of --config-from-env.
		if found[0].movable && found[0].long != name && p.hasOption(name) {
			return p.unrecognized(known, word)
		}
		return p.take(found[0], value, hasValue)
	}
	var names []string
	for _, o := range found {
		names = append(names, "--"+o.long)
	}
	return Usage("the option --%s is ambiguous: %s", name, strings.Join(names, " or "))
}

// short parses a word of short options. Only the last one can take a value, which may follow in the same word. An
// equals sign before the value is dropped only if the word has one option.
func (p *parser) short(known []option, word string) *problem.Problem {
	for at, r := range word[1:] {
		i := slices.IndexFunc(known, func(o option) bool { return o.short == string(r) })
		if i < 0 {
			return p.unrecognized(known, word)
		}
		o := known[i]
		p.out.Brief = o.long == optionHelp
		rest := word[1+at+len(string(r)):]
		value, equals := strings.CutPrefix(rest, "=")
		switch {
		case equals && at == 0:
			return p.take(o, value, true)
		case !o.switchOnly && rest != "":
			return p.take(o, rest, true)
		}
		if err := p.take(o, "", false); err != nil || p.out.Help {
			return err
		}
	}
	return nil
}

// unrecognized returns the error for an unknown option. It says where the option belongs, or which name is similar.
func (p *parser) unrecognized(known []option, word string) *problem.Problem {
	name, value, hasValue := strings.Cut(word, "=")
	if !hasValue && len(p.args) > 0 {
		value = p.args[0]
	}
	kafkaHasItIn := func(flags []urfave.Flag) bool {
		return slices.ContainsFunc(table(flags), func(o option) bool {
			isLong := name == "--"+o.long
			isShort := o.short != "" && name == "-"+o.short
			return !o.own && (isLong || isShort)
		})
	}
	ofCommand := func(c *urfave.Command) bool { return kafkaHasItIn(c.Flags) }
	e := Usage("unrecognized arguments: %s", p.out.Shown(word))
	switch {
	case p.out.Command != "" && kafkaHasItIn(p.App.Flags):
		// Many guides get this wrong. The sentence is that of kafka-features.
		e.Verbatim = true
		e.What = fmt.Sprintf("Command line error: unrecognized arguments: '%s'. Type --help for help.", name)
		e.Fix = fmt.Sprintf("%s belongs before the command: %s %s … %s",
			name, shell.NameOf(p.App.Name), name, p.out.Command)
	case p.out.Command == "" && slices.ContainsFunc(p.App.Commands, ofCommand):
		e.Fix = fmt.Sprintf("%s belongs after the command: %s COMMAND %s …", name, shell.NameOf(p.App.Name), name)
	default:
		for _, o := range known {
			if problem.IsTypo(name, "--"+o.long) {
				e.Fix = "did you mean --" + o.long + "?"
			}
		}
	}
	if e.Fix == "" {
		e.Fix = p.out.guessOption(name, value)
	}
	return e
}

// take records an option. Its value is attached or the next argument.
func (p *parser) take(o option, value string, hasValue bool) *problem.Problem {
	if o.switchOnly && hasValue {
		return Usage("the option %s takes no value, but %s was given", o.name(), p.out.Shown(value))
	}
	switch o.long {
	case optionHelp:
		p.out.Help = true
		return nil
	case optionVersion: // same as the command version
		p.args = slices.Concat([]string{optionVersion}, p.args)
		return nil
	}
	for _, other := range p.rivals(o.long) {
		if p.out.From[other] != "" {
			return Usage("the option %s is not allowed with --%s", o.name(), other)
		}
	}
	if !o.switchOnly && !hasValue {
		if len(p.args) == 0 || !isValue(o, p.args[0]) {
			return p.noValue(o)
		}
		value = p.args[0]
		p.args = p.args[1:]
	}
	if o.movable {
		p.moved = append(p.moved, o.word(value))
		return nil
	}
	return p.add(o, value, "--"+o.long)
}

func (p *parser) noValue(o option) *problem.Problem {
	e := Usage("the option %s needs a value", o.name())
	e.Fix = FixEmptyVariable
	if len(p.args) > 0 {
		e.What += ", but " + p.out.Shown(p.args[0]) + " follows it"
		e.AddFix(fmt.Sprintf("if the value begins with a dash, write --%s=VALUE", o.long))
	}
	return e
}

// add records an option with its value. It refuses a credential that was meant for another option, before any message
// can repeat it.
func (p *parser) add(o option, value, from string) *problem.Problem {
	if err := p.out.checkMisplacedSecret(o, value); err != nil {
		return err
	}
	if earlier, isRepeated := p.out.value(o.long); isRepeated {
		switch {
		case slices.Contains(p.Joined, o.long):
			value = earlier + "," + value
		case slices.Contains(p.Single, o.long) && value != earlier:
			return Usage("the option %s takes one value, but %s and %s were given",
				o.name(), p.out.Shown(earlier), p.out.Shown(value))
		}
	}
	if !o.list { // the last value counts
		p.remove(o.long)
	}
	at := len(p.out.Argv)
	if o.trailing {
		at = slices.Index(p.out.Argv, p.out.Command)
	}
	p.out.Argv = slices.Insert(p.out.Argv, at, o.word(value))
	p.out.From[o.long] = from
	return nil
}

// value returns the value that an option has so far.
func (a *Args) value(long string) (value string, isSet bool) {
	for _, word := range a.Argv {
		if value, found := strings.CutPrefix(word, "--"+long+"="); found {
			return value, true
		}
	}
	return "", false
}

// remove unsets an option.
func (p *parser) remove(long string) {
	delete(p.out.From, long)
	p.out.Argv = slices.DeleteFunc(p.out.Argv, func(word string) bool {
		name, _, _ := strings.Cut(word, "=")
		return name == "--"+long
	})
}

var (
	integer  = regexp.MustCompile(`^-[0-9]+$`)
	uuidText = regexp.MustCompile(`^-[A-Za-z0-9_-]{21}$`)
)

// looksLikeOption reports whether word is an option. As in Kafka's tools, a lone dash and a negative number are not.
func looksLikeOption(word string) bool {
	return len(word) > 1 && word[0] == '-' && !integer.MatchString(word)
}

// isValue reports whether word can be the value of o.
//
// Unlike Kafka: a cluster id that begins with a dash, as one in 64 does, may be a word of its own. It cannot be
// mistaken, because no option looks like an id of 22 characters.
func isValue(o option, word string) bool {
	if !looksLikeOption(word) {
		return true
	}
	return o.long == ClusterID && uuidText.MatchString(word)
}
