package cli

import (
	"slices"
	"strconv"
	"strings"

	"kstorage/internal/base/problem"
)

// Variable returns the environment variable that can set an option of a command, "" if there is none.
func (g *Grammar) Variable(command, long string) string {
	if long == optionHelp || long == optionVersion || slices.Contains(g.ArgumentsOnly[command], long) {
		return ""
	}
	return variableName(g.App.Name, long)
}

func variableName(program, long string) string {
	return strings.ToUpper(strings.ReplaceAll(program+"-"+long, "-", "_"))
}

// warnOfVariables names the variables that are set, but misspelt.
func (s *Session) warnOfVariables(g *Grammar) {
	var known []string
	for _, o := range table(g.App.Flags) {
		known = append(known, g.Variable("", o.long))
	}
	for _, c := range g.App.Commands {
		for _, o := range table(c.Flags) {
			known = append(known, g.Variable(c.Name, o.long))
		}
	}
	for _, entry := range s.Environ {
		word, _, _ := strings.Cut(entry, "=")
		if !strings.HasPrefix(word, strings.ToUpper(g.App.Name)) {
			continue
		}
		i := slices.IndexFunc(known, func(name string) bool { return problem.IsTypo(word, name) })
		if i >= 0 && !slices.Contains(known, word) {
			s.Warn("the variable " + word + " has no effect; did you mean " + known[i] + "?")
		}
	}
}

// environment sets each option that is not among the arguments from its variable. An argument of an exclusive group
// turns off the variables of that group, except that of --dry-run: its user relies on nothing being changed. A list has
// one value on each line.
func (p *parser) environment(table []option) *problem.Problem {
	for _, o := range table {
		name := p.Variable(p.out.Command, o.long)
		value, set := p.env(name)
		countsAsUnset := value == "" && !slices.Contains(p.EmptyCounts, o.long)
		if name == "" || !set || countsAsUnset {
			continue
		}
		rivals := p.rivals(o.long)
		isExcluded := o.long != DryRun && slices.ContainsFunc(rivals, p.out.Typed)
		if p.out.Typed(o.long) || isExcluded {
			continue
		}
		if o.switchOnly {
			on, err := strconv.ParseBool(value)
			if err != nil {
				return Usage("the variable %s must be true or false, not %s", name, p.out.Shown(value))
			}
			if !on {
				continue
			}
		}
		if err := p.checkRivalsOfVariable(rivals, name); err != nil {
			return err
		}
		values := []string{value}
		if o.list {
			values = slices.DeleteFunc(strings.Split(value, "\n"), func(line string) bool { return line == "" })
		}
		for _, v := range values {
			if err := p.add(o, v, name); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkRivalsOfVariable refuses a variable if one of the options that exclude it is set.
func (p *parser) checkRivalsOfVariable(rivals []string, variable string) *problem.Problem {
	for _, other := range rivals {
		from := p.out.From[other]
		switch {
		case p.out.Typed(other): // an argument overrides every variable but that of --dry-run
			e := Usage("the option %s is not allowed with %s", from, variable)
			e.Fix = "omit " + from + " for a dry run, or unset the variable to make the change"
			return e
		case from != "":
			e := Usage("the variables %s and %s cannot both be set", from, variable)
			e.Fix = "unset one of them"
			return e
		}
	}
	return nil
}
