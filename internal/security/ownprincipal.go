package security

import (
	"slices"
	"strings"
)

// OwnPrincipal returns the principal that a node has on the listener of a node with the same settings. A principal
// that a Java class may choose is not known.
func OwnPrincipal(protocol, mechanismKey string, get Lookup) (_ Principal, known bool) {
	builder, _, _ := get("principal.builder.class")
	if builder != "" && builder != kafkaPackage+"authenticator.DefaultKafkaPrincipalBuilder" {
		return Principal{}, false
	}
	switch protocol {
	case "PLAINTEXT":
		return Anonymous, true
	case "SSL":
		clientAuth, _, isGiven := get("ssl.client.auth")
		engine, _, _ := get("ssl.engine.factory.class")
		if engine != "" {
			return Principal{}, false
		}
		if clientAuth == "required" { // with "requested", Kafka may leave out the certificate
			return principalOfKey(get)
		}
		return Anonymous, !isGiven || strings.EqualFold(clientAuth, "none")
	case "SASL_PLAINTEXT", "SASL_SSL":
		user := ownUser(mechanismKey, get)
		return Principal{"User", user}, user != ""
	}
	return Principal{}, false
}

// principalOfKey returns the principal of the node's certificate. Among several keys, Kafka chooses by the peer.
func principalOfKey(get Lookup) (_ Principal, known bool) {
	stores, err := openStores(get, clientSide, new(warnings))
	if err != nil || len(stores.newest.keys) != 1 {
		return Principal{}, false
	}
	rules, err := readRules(get)
	if err != nil {
		return Principal{}, false
	}
	principal, err := rules.principalOf(stores.newest.certificate.Leaf)
	return principal, err == nil
}

// ownUser returns the node's user of PLAIN or SCRAM, or "" if the settings do not show it.
func ownUser(mechanismKey string, get Lookup) string {
	mechanism, _ := defaultMechanism(mechanismKey, get)
	line := newJAASLine(mechanismKey, mechanism)
	if !isServed(mechanism) || line.hasLoginPlugin(get) {
		return ""
	}
	modules, _, err := line.read(get)
	if err != nil {
		return ""
	}
	user := firstOption(modules, "username")
	for _, m := range modules {
		name, hasName := m.Options["username"]
		isAmbiguous := hasName && name != user                       // Kafka mixes the names of all modules
		isToken := strings.EqualFold(m.Options["tokenauth"], "true") // the principal is the token's owner
		if isAmbiguous || isToken || !strings.HasPrefix(m.Name, kafkaPackage) {
			return ""
		}
	}
	return user
}

// hasLoginPlugin reports whether a Java class may supply other credentials than the LoginModule has.
func (l jaasLine) hasLoginPlugin(get Lookup) bool {
	keys := []string{"sasl.login.class", handlerKey, "sasl.client.callback.handler.class"}
	return slices.ContainsFunc(keys, func(key string) bool {
		ofMechanism, _ := l.class(key, get)
		ofListener, _, _ := get(key)
		return ofMechanism != "" || ofListener != ""
	})
}
