package node

import (
	"slices"
	"strings"

	"kstorage/internal/security"
)

// fixSuperUser returns the advice for another controller that is not a super user.
func fixSuperUser(principal security.Principal) string {
	if principal == security.Anonymous {
		return security.FixAnonymousController
	}
	if strings.TrimSpace(principal.Name) == "" {
		return security.FixNamelessController
	}
	return "Add its user to super.users of all controllers"
}

// fixOwnSuperUser returns the advice for this node if the controllers do not authorize it.
func (n *node) fixOwnSuperUser() string {
	fix := "Add its principal (from its certificate or SASL username) to super.users of all controllers"
	if n.Config.IsController {
		fix = "To admit its user (from its certificate or SASL username), " +
			security.FixRefusedController + "; " + security.ACLForNow
	}
	name := n.Config.ControllerListener()
	authenticates := func(l listen) bool { return l.Name == name && !l.Security.AllowsAnonymous() }
	switch {
	case n.Config.Protocols[name] == "PLAINTEXT":
		return security.FixAnonymousController
	case n.settings.ToControllers.Mechanism() != nil, slices.ContainsFunc(n.settings.Listeners, authenticates):
		return fix
	}
	return fix + "; " + security.AnonymousCaveat
}
