package security

import (
	"errors"
	"slices"
	"strings"

	"kstorage/internal/base/problem"
)

// kafkaPackage has Kafka's own classes for SASL.
const kafkaPackage = "org.apache.kafka.common.security."

const handlerKey = "sasl.login.callback.handler.class"

// useKafkaTool returns the way out for a setting whose code exists only in Java.
func useKafkaTool(get Lookup) string {
	if isSet(get, ListenerKey) {
		return "format this node with --cluster-id and without --auto, or with Kafka's kafka-storage.sh"
	}
	return "use Kafka's kafka-features.sh or kafka-metadata-quorum.sh with this file"
}

// javaClass returns the error for a setting that names a class which exists only in Java.
func javaClass(key, where string, get Lookup) error {
	return &problem.Problem{What: key + " names a Java class that is not supported", Where: where, Fix: useKafkaTool(get)}
}

// class returns a setting that a node has once for each mechanism, like its LoginModule.
func (l jaasLine) class(key string, get Lookup) (value, where string) {
	value, where, _ = get(strings.TrimSuffix(l.key, "sasl.jaas.config") + key)
	return value, where
}

// refuseClasses refuses the plugins for GSSAPI and OAUTHBEARER, except for those that Kafka uses anyway. The handler of
// OAUTHBEARER is left to the caller.
func refuseClasses(l jaasLine, get Lookup) error {
	var errs []error
	check := func(key, value, where string, builtIn ...string) {
		if value != "" && !slices.Contains(builtIn, strings.TrimPrefix(value, kafkaPackage)) {
			errs = append(errs, javaClass(key, where, get))
		}
	}
	const classKey, clientKey = "sasl.login.class", "sasl.client.callback.handler.class"
	value, where := l.class(classKey, get)
	check(classKey, value, where,
		"authenticator.DefaultLogin", "kerberos.KerberosLogin", "oauthbearer.internals.OAuthBearerRefreshingLogin")
	value, where, _ = get(clientKey)
	check(clientKey, value, where,
		"kerberos.KerberosClientCallbackHandler", "oauthbearer.internals.OAuthBearerSaslClientCallbackHandler")
	if l.mechanism == gssapi {
		value, where = l.class(handlerKey, get)
		check(handlerKey, value, where)
	}
	return errors.Join(errs...)
}
