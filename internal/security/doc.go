// Package security reads those of Kafka's settings that secure connections. A Server is how a listener lets clients in,
// a Client is how this program connects to others. The package opens no connection: it has the configuration of TLS,
// and takes and returns the messages of SASL.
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
//	-Djava.security.auth.login.config, -Djavax.net.ssl.trustStore[Password]        in KAFKA_OPTS, as defaults
//
// Where Go's TLS cannot do what a setting says, connections get less: they don't use TLS 1.3 if
// ssl.cipher.suites has only some of its suites, because Go would use all. Only if TLS 1.2 is no choice do they get
// all, with a warning.
//
// A store is read again when its file has changed, and counts from the next connection on. There are no session
// tickets, so each connection is checked against the newest trust store; those that are open stay open. A new file that
// cannot be used changes nothing.
//
// # Principals
//
//	PLAINTEXT, or no certificate     User:ANONYMOUS
//	a certificate                    its name as Java writes it, User:CN=node,O=Example, changed by the mapping rules
//	SASL                             the user, also if there is a certificate
//
// # SASL
//
// The mechanisms are PLAIN (RFC 4616), whose users are in the login module of the listener (user_alice="PASSWORD"), and
// SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802), whose users are in the cluster's metadata. What clients are told is what
// Kafka tells them. There are no GSSAPI, no OAUTHBEARER, no delegation tokens, and no third-party classes.
//
// Errors are *problem.Problem, joined with errors.Join if there are several. No error contains a secret.
package security

// Lookup returns the value of a setting without leading and trailing blanks, and its place, for errors. ok is false if
// it is not set; where is then the key to set for this listener alone, if there is one.
//
// The keys have no prefix of a listener: the Lookup of a listener first looks for the key with its prefix. Two kinds of
// keys only count with it, as in Kafka: those that end in .sasl.jaas.config, and ssl.client.auth where clients log in
// with SASL.
type Lookup func(key string) (value, where string, ok bool)

// A Lookup may also have these keys, which are no settings.
const (
	KafkaOptsKey = "KAFKA_OPTS"    // the environment variable with the options of Kafka's JVM
	ListenerKey  = "listener.name" // on a node: the listener that the settings are for
)
