package node

import (
	"errors"

	"kstorage/internal/config"
	"kstorage/internal/problem"
)

// securityWarnings returns a line for each security setting that does not have the effect that it suggests.
func securityWarnings(c *config.Config, s *settings) []string {
	all := []error{c.SecurityWarnings(), s.Rules.Warnings(), s.ToControllers.Warnings(), s.ToBrokers.Warnings()}
	for _, l := range s.Listeners {
		all = append(all, l.Security.Warnings())
	}
	var lines []string
	for _, warning := range problem.All(c.Conceal(once(errors.Join(all...)))) {
		line := warning.Error()
		if p, ok := errors.AsType[*problem.Problem](warning); ok && p.Fix != "" {
			line += "; " + p.Fix
		}
		lines = append(lines, line)
	}
	return lines
}
