package security

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"kstorage/internal/base/problem"
)

// IsPlaceholder reports whether a password is the text of a reference that was not replaced.
type IsPlaceholder func(password string) bool

// Suspect lets ExplainRejection name credentials that are the text of a reference. The client still sends them, because
// a Kafka node with the same text accepts them. Call it before the client is used. c may be nil.
func (c *Client) Suspect(isPlaceholder IsPlaceholder) {
	switch {
	case c == nil || c.password == nil:
	case isPlaceholder(c.password()):
		c.unreplaced = "password"
	case isPlaceholder(c.user):
		c.unreplaced = "user name"
	}
}

// refuse returns a problem if a user of the PLAIN modules has such a password. where is the source of the modules.
//
// Unlike Kafka, which authenticates every client that knows or guesses the text of the reference.
func (isPlaceholder IsPlaceholder) refuse(modules []loginModule, where string, get Lookup) error {
	var users []string
	passwords := plainUsers(modules)
	for _, user := range slices.Sorted(maps.Keys(passwords)) {
		if isPlaceholder(passwords[user]) {
			users = append(users, strconv.Quote(user))
		}
	}
	if users == nil {
		return nil
	}
	listener, _, _ := get(ListenerKey)
	p := &problem.Problem{
		What: fmt.Sprintf("a reference was not replaced in the %s %s, so listener %s would accept its text",
			problem.ForCount(users, "password of user", "passwords of users"), strings.Join(users, ", "), listener),
		Where: where,
		Fix:   "in that file, replace the reference with the password",
	}
	if line := newJAASLine(enabledKey, "PLAIN"); isSet(get, line.key) {
		p.Where = fmt.Sprintf("listener.name.%s.%s (%s)", strings.ToLower(listener), line.key, where)
		p.Source = where
		p.Fix = fixUnreplaced("the node")
	}
	p.AddFix("if that text is meant as the password, choose another password")
	return p
}

// fixUnreplaced is the way out for the process that has read a reference.
func fixUnreplaced(process string) string {
	return "give " + process + " the variable or the file that the reference names\n" +
		`if it has that already, see "If a reference is not replaced" in docs/configuration.md`
}
