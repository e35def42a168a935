package security

import (
	"slices"
	"strings"
)

// A command may stand in for a Kafka server on its listener. It can then serve only some of the enabled mechanisms.

const enabledKey = "sasl.enabled.mechanisms"

// servedMechanisms returns the enabled mechanisms that a listener can have here.
func servedMechanisms(get Lookup) []string {
	list, _ := defaultMechanism(enabledKey, get)
	return slices.DeleteFunc(listOf(list), func(name string) bool { return !isServed(name) })
}

// replaced returns get with another value for one key.
func replaced(get Lookup, key, value string) Lookup {
	return func(asked string) (_, where string, ok bool) {
		if asked != key {
			return get(asked)
		}
		_, where, _ = get(key)
		return value, where, true
	}
}

// OnlyServed returns the settings of a listener without the mechanisms that ReadServer would refuse. If none would be
// left, it changes nothing.
func OnlyServed(get Lookup) Lookup {
	served := servedMechanisms(get)
	if len(served) == 0 {
		return get
	}
	return replaced(get, enabledKey, strings.Join(served, ","))
}

// Unserved returns the mechanism that a setting names, if no listener can have it here. Otherwise, and for a protocol
// without SASL, it returns "".
func Unserved(protocol, mechanismKey string, get Lookup) string {
	name, _ := defaultMechanism(mechanismKey, get)
	if _, hasSASL := protocolParts(protocol); !hasSASL || isServed(name) {
		return ""
	}
	return name
}

// ReadAlternative returns a client for a listener that has the settings of OnlyServed and these SCRAM users, in place
// of the mechanism that mechanismKey names. It is nil if the node has no credentials for such a listener.
func ReadAlternative(protocol, mechanismKey string, get Lookup, users Users) *Client {
	var plain *Client // the last choice, because it sends the password
	for _, name := range servedMechanisms(get) {
		c, err := ReadClient(protocol, mechanismKey, replaced(get, mechanismKey, name))
		if err != nil || c == nil || c.user == "" {
			continue
		}
		if name == "PLAIN" {
			plain = c
		} else if credential, ok := users(name, c.user); ok && c.AuthenticatesWith(name, c.user, credential) {
			return c
		}
	}
	return plain
}
