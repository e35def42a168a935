// Package security reads Kafka's TLS and SASL settings. A Server authenticates the clients of a listener, and a Client
// configures outgoing connections. The package opens no connection to a node: it provides TLS configurations, and takes
// and returns SASL tokens.
//
// # Settings
//
//	ssl.truststore.*, ssl.keystore.*     PEM (a file or the property itself), JKS, JCEKS, PKCS12; ssl.key.password
//	ssl.allow.dn.changes, ssl.allow.san.changes
//	ssl.enabled.protocols, ssl.protocol, ssl.cipher.suites
//	ssl.client.auth, ssl.principal.mapping.rules                                   of listeners
//	sasl.enabled.mechanisms, MECHANISM.sasl.jaas.config, sasl.server.max.receive.size,
//	connections.max.reauth.ms, connection.failed.authentication.delay.ms           of listeners
//	ssl.endpoint.identification.algorithm, sasl.mechanism, sasl.jaas.config        of clients
//	sasl.kerberos.service.name, sasl.oauthbearer.*, sasl.login.*                   of commands
//	-Djava.security.auth.login.config, -Djavax.net.ssl.trustStore[Password]        as defaults
//	-Djava.security.krb5.*, -Dhttp[s].proxy*, Kafka's allowed URLs and files       of commands
//
// These system properties come from KAFKA_OPTS and JAVA_TOOL_OPTIONS.
//
// If Go's TLS cannot follow a setting exactly, the stricter choice applies. Connections do not use TLS 1.3 if
// ssl.cipher.suites has only some of its suites, because Go would use all. If there is no stricter choice, as for the
// JVM's revocation checks, a warning has the cause ErrNotEnforced.
//
// Package keystore decodes the binary stores. Package certpath verifies the certificates of peers, in both directions.
//
// A store is reloaded when its file or its settings have changed, and applies from the next connection on. There are no
// session tickets, so each new connection is checked against the newest trust store. Open connections stay open. An
// unusable new file changes nothing, nor does a key store that fails a check which the previous one passes. A
// dynamic trust store can wait for a key that it accepts: see ErrTrustWaits.
//
// # Principals
//
//	PLAINTEXT, or no certificate     User:ANONYMOUS
//	a certificate                    its name as Java writes it, User:CN=node,O=Example, changed by the mapping rules
//	SASL                             the user, also if there is a certificate
//
// # SASL
//
// The mechanisms are PLAIN (RFC 4616), whose users are in the listener's LoginModule (user_alice="PASSWORD"), and
// SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802), whose users are in the cluster's metadata. Clients get Kafka's error
// messages. An unknown name fails exactly as a wrong password does: see Decoy.
//
// A command can also use GSSAPI (package kerberos), OAUTHBEARER (package oauth) and delegation tokens. A listener
// cannot, so that no parser of tickets or tokens runs before a client is authenticated. Of third-party classes, only
// Strimzi's handler for OAUTHBEARER is supported.
//
// Errors are *problem.Problem, joined with errors.Join if there are several. No error contains a secret.
package security

import "strings"

// Lookup returns the trimmed value of a setting, and its source for error messages. ok is false if the setting is not
// set; where is then the key that would set it for this listener alone, if there is one.
//
// The keys have no listener prefix: the Lookup of a listener tries the prefixed key first. As in Kafka, two kinds of
// keys count only with the prefix: those that end in .sasl.jaas.config, and ssl.client.auth on a SASL listener.
type Lookup func(key string) (value, where string, ok bool)

// A Lookup may also have these keys, which are not settings, and other environment variables.
const (
	KafkaOptsKey = "KAFKA_OPTS"    // the environment variable with the options of Kafka's JVM
	ListenerKey  = "listener.name" // on a node: the listener that the settings are for
)

// IsVariable reports whether the key of a Lookup is the name of an environment variable.
func IsVariable(key string) bool { return key == strings.ToUpper(key) }
