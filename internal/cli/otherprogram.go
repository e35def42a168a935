package cli

import (
	"fmt"
	"slices"
	"strconv"

	"kstorage/internal/base/problem"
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

// checkSistersDryRun refuses a change if only the variable of the other program asks for a dry run, because its user
// may expect that nothing changes. A machine that has both programs sets the sister's other variables on purpose.
func (s *Session) checkSistersDryRun(g *Grammar) *problem.Problem {
	own := g.Variable(s.Command, DryRun)
	hasDryRun := slices.ContainsFunc(table(g.Lookup(s.Topic()).Flags), func(o option) bool { return o.long == DryRun })
	if own == "" || !hasDryRun || s.From[DryRun] != "" {
		return nil
	}
	theirs := variableName(sisterOf[g.App.Name].name, DryRun)
	ownValue, _ := s.Env(own)
	theirValue, _ := s.Env(theirs)
	if on, _ := strconv.ParseBool(theirValue); !on || ownValue != "" {
		return nil
	}
	return &problem.Problem{
		What: fmt.Sprintf("the variable %s asks for a dry run, but %s reads %s", theirs, s.Program, own),
		Fix:  fmt.Sprintf("for a dry run, pass --%s\nto make the change, set %s=false, or unset %s", DryRun, own, theirs),
		Err:  problem.ErrWrongCall,
	}
}
