// Package quorumauth warns of security settings with which several voters elect no leader. SCRAM users and ACLs are in
// the metadata, which a controller loads only when there is a leader. So such a quorum can survive rolling restarts,
// and fail after its next full stop.
//
// A lone voter needs no request to elect itself, and gets no warning. Neither does a node whose settings do not show a
// needed value.
package quorumauth

import (
	"fmt"
	"slices"
	"strings"

	"kstorage/internal/base/javatext"
	"kstorage/internal/config"
	"kstorage/internal/security"
)

const (
	mechanismKey       = "sasl.mechanism.controller.protocol"
	standardAuthorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	seePage            = "See docs/troubleshooting.md"
)

// Node is what a command knows of a node.
type Node struct {
	Config             *config.Config
	RunsKafka          bool // its server is known to be Kafka
	InitialControllers int  // the number of voters in --initial-controllers
	LocalHostName      func() string
}

// Warnings returns a line for each fault.
func (n Node) Warnings() []string {
	if !n.Config.IsController {
		return nil
	}
	warnings := slices.Concat(n.scramWarnings(), n.superUserWarnings())
	if len(warnings) == 0 || !n.namesSeveralControllers() { // in this order, because the host name may need the DNS
		return nil
	}
	return warnings
}

// namesSeveralControllers does not count a single address, which may be an alias of this node.
func (n Node) namesSeveralControllers() bool {
	addresses, _ := n.Config.InitialVoters(n.LocalHostName)
	_, others := n.Config.OtherControllers(n.LocalHostName)
	return n.InitialControllers > 1 || (len(addresses) > 1 && len(others) > 0)
}

func (n Node) scramWarnings() []string {
	listener := n.Config.ControllerListener()
	mechanism, where, _ := n.Config.Plugin(mechanismKey)
	hasSASL := strings.HasPrefix(n.Config.Protocols[listener], "SASL_")
	isSCRAM := mechanism == "SCRAM-SHA-256" || mechanism == "SCRAM-SHA-512"
	// A handler may have the users elsewhere than in the metadata.
	handler, _, _ := n.Config.Security(listener)(strings.ToLower(mechanism) + ".sasl.server.callback.handler.class")
	if !n.RunsKafka || !hasSASL || !isSCRAM || handler != "" {
		return nil
	}
	return []string{fmt.Sprintf("%s: %s: Kafka's controllers know no SCRAM user until they have a leader, so a quorum "+
		"of several voters cannot elect one in a new cluster, or after all controllers have stopped. Between the "+
		"controllers, use PLAIN over TLS, or client certificates. %s", where, mechanismKey, seePage)}
}

func (n Node) superUserWarnings() []string {
	authorizer, _, _ := n.Config.Plugin("authorizer.class.name")
	users, where, isSet := n.Config.Plugin("super.users")
	if authorizer != standardAuthorizer || config.HasReference(users) {
		return nil
	}
	listener := n.Config.ControllerListener()
	principal, known := security.OwnPrincipal(n.Config.Protocols[listener], mechanismKey, n.Config.Security(listener))
	isOwn := func(entry string) bool { return javatext.Trim(entry) == principal.String() }
	if !known || config.HasReference(principal.Name) || slices.ContainsFunc(strings.Split(users, ";"), isOwn) {
		return nil
	}
	if !isSet {
		where = n.Config.File
	}
	return []string{fmt.Sprintf("%s: super.users lacks this controller's principal on the listener %s. Unless the "+
		"voters are super users, they cannot elect a leader in a new cluster, or after all controllers have stopped. "+
		"ACLs and allow.everyone.if.no.acl.found do not change that. %s. %s",
		where, listener, n.fixSuperUsers(principal), seePage)}
}

func (n Node) fixSuperUsers(principal security.Principal) string {
	const where = "to super.users of all controllers, with semicolons between the entries"
	switch {
	case principal == security.Anonymous:
		return security.FixAnonymousController
	case n.mayHavePassword(principal.Name):
		return "Check the username of its LoginModule, and add it as User:NAME " + where
	case javatext.Trim(principal.Name) == "":
		return security.FixNamelessController
	case strings.Contains(principal.Name, ";"):
		return "Its name has a semicolon, which separates the entries, so give the controller another principal"
	}
	return fmt.Sprintf("Add %s %s", n.Config.Spell("super.users", principal.String()), where)
}

// mayHavePassword reports whether a principal's name must not be shown. A misplaced quotation mark makes the password
// part of the username.
func (n Node) mayHavePassword(name string) bool {
	listener := n.Config.ControllerListener()
	if !strings.HasPrefix(n.Config.Protocols[listener], "SASL_") {
		return false
	}
	mechanism, _, _ := n.Config.Plugin(mechanismKey)
	isConcealed := n.Config.IsConcealed(listener, strings.ToLower(mechanism)+".sasl.jaas.config")
	return isConcealed || strings.ContainsAny(name, "= \t")
}
