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

// CheckPlainUsers returns a problem if Kafka would accept a placeholder as the password of a PLAIN user on a listener.
// fix says how to get a reference in sasl.jaas.config replaced. All other faults of the listener are left to Kafka.
func CheckPlainUsers(protocol string, get Lookup, isPlaceholder IsPlaceholder, fix string) error {
	if !checksPlainPasswordsItself(protocol, get) {
		return nil
	}
	modules, where, _ := newJAASLine(enabledKey, "PLAIN").modules(get)
	return isPlaceholder.refuse(modules, where, get, fix)
}

// checksPlainPasswordsItself reports whether a Kafka listener offers PLAIN, and takes the users from its LoginModule.
// A custom callback handler has its users elsewhere.
func checksPlainPasswordsItself(protocol string, get Lookup) bool {
	const defaultHandler = "org.apache.kafka.common.security.plain.internals.PlainServerCallbackHandler"
	_, hasSASL := protocolParts(protocol)
	mechanisms, _ := defaultMechanism(enabledKey, get)
	isPlain := func(name string) bool { return strings.TrimSpace(name) == "PLAIN" }
	offersPlain := hasSASL && slices.ContainsFunc(strings.Split(mechanisms, ","), isPlain)
	handler, _, _ := get("plain.sasl.server.callback.handler.class")
	return offersPlain && (handler == "" || handler == defaultHandler)
}

// refuse returns a problem if the password of a user of the PLAIN modules is a placeholder. where is the source of the
// modules. fix is the advice if that source is a setting, and not a JAAS file.
//
// Unlike Kafka, which authenticates every client that knows or guesses the text of the reference.
func (isPlaceholder IsPlaceholder) refuse(modules []loginModule, where string, get Lookup, fix string) error {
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
		What: fmt.Sprintf("a reference was not replaced in the %s %s, so anyone who guesses the text of the reference "+
			"could log in on listener %s",
			problem.ForCount(users, "password of user", "passwords of users"), strings.Join(users, ", "), listener),
		Where: where,
		Fix:   "in that file, replace the reference with the password",
	}
	if line := newJAASLine(enabledKey, "PLAIN"); isSet(get, line.key) {
		p.Where = fmt.Sprintf("listener.name.%s.%s (%s)", strings.ToLower(listener), line.key, where)
		p.Source = where
		p.Fix = fix
	}
	p.AddFix("if that text is meant as the password, choose another password")
	return p
}
