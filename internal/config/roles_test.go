package config

import (
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
)

var (
	// roleRow matches a row of "Which settings belong on the controllers" in docs/configuration.md.
	roleRow  = regexp.MustCompile(`(?m)^\| (.*) \| (both|brokers)[^|]*\|`)
	codeSpan = regexp.MustCompile("`([^`]+)`")
)

// The controller checks the configurations of topics and groups against the inherited settings in its own file. If only
// the brokers have such a setting, it refuses requests that they allow. TestInherited keeps the list complete.
func TestInheritedBelongOnBothRoles(t *testing.T) {
	page, err := os.ReadFile("../../docs/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := roleRow.FindAllStringSubmatch(string(page), -1)
	for _, s := range settings {
		if s.use != inherited {
			continue
		}
		if got := roleOfInherited(rows, s.name); got != "both" {
			t.Errorf("configuration.md puts %s on %q, want both", s.name, got)
		}
	}
}

// roleOfInherited returns the role in the row that names the setting, or else in the row for all inherited settings.
func roleOfInherited(rows [][]string, name string) (role string) {
	for _, row := range rows {
		for _, pattern := range codeSpan.FindAllStringSubmatch(row[1], -1) {
			if matches, _ := path.Match(pattern[1], name); matches {
				return row[2]
			}
		}
		if strings.Contains(row[1], "#defaults-of-topics-and-groups") {
			role = row[2]
		}
	}
	return role
}
