package cli

import (
	"fmt"
	"slices"
	"strconv"

	"kstorage/internal/base/shell"
)

// sister is the other program of this project. Users mix up the commands and the variables of the two.
type sister struct {
	name     string
	commands []string // that only this program has
}

var sisterOf = map[string]sister{
	"kstorage": {"kfeatures", []string{"describe", "upgrade", "downgrade", "disable", "plan"}},
	"kfeatures": {"kstorage", []string{
		"info", "format", "random-uuid", "start", "status", "quorum", "unregister", "backup", "check", "recover",
		"elect", "dump",
	}},
}

// homesOf returns a line of advice for each place where an unknown command exists: in the sister program, or as the
// action of a command. The advice repeats no options, because they may be secret, or mean something else there.
func (g *Grammar) homesOf(word string) (fixes []string) {
	if other := sisterOf[g.App.Name]; slices.Contains(other.commands, word) {
		name := shell.NameOf(other.name)
		fixes = append(fixes, fmt.Sprintf("%s is a command of the other program: run %v", word, shell.Program(name, word)))
	}
	for _, c := range g.App.Commands {
		if word != "" && g.action(c.Name, word) == word {
			fixes = append(fixes, fmt.Sprintf("for the %s, run %v", c.Name, shell.Kstorage(c.Name, word)))
		}
	}
	return fixes
}

// warnOfSistersDryRun warns a user who has set the variable of the other program, and may expect that nothing changes.
// The sister's other variables get no warning, because a machine that has both programs sets them on purpose.
func (s *Session) warnOfSistersDryRun(g *Grammar) {
	own := g.Variable(s.Command, DryRun)
	hasDryRun := slices.ContainsFunc(table(g.Lookup(s.Topic()).Flags), func(o option) bool { return o.long == DryRun })
	if own == "" || !hasDryRun || s.From[DryRun] != "" {
		return
	}
	theirs := variableName(sisterOf[g.App.Name].name, DryRun)
	value, _ := s.Env(theirs)
	if on, _ := strconv.ParseBool(value); on {
		s.Warn(fmt.Sprintf("the variable %s has no effect on %s, so this is no dry run; for one, set %s or pass --%s",
			theirs, s.Program, own, DryRun))
	}
}
