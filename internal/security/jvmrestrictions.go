package security

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"kstorage/internal/base/problem"
)

// ErrNotEnforced is the cause of a warning about a restriction that Kafka enforces, and kstorage cannot. A command only
// shows such a warning. A node must not start with it.
var ErrNotEnforced = errors.New("the restriction is not enforced")

// checkTLSProperties warns of the system properties with which Java refuses connections that kstorage accepts.
func checkTLSProperties(get Lookup, w *warnings) {
	properties := propertiesOf(get, javaToolOptions, "JDK_JAVA_OPTIONS", "KAFKA_HEAP_OPTS",
		"KAFKA_JVM_PERFORMANCE_OPTS", "KAFKA_JMX_OPTS", "KAFKA_LOG4J_OPTS", KafkaOptsKey, "_JAVA_OPTIONS")
	suites, _, _ := get("ssl.cipher.suites")
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		if !restrictsTLS(name, properties[name].value, suites) {
			continue
		}
		instead := restrictInstead
		if name == revocationProperty {
			instead = "replace the CA of the revoked certificates"
		}
		w.addUnenforced(problem.Problem{
			What:  "-D" + name + " has no effect on kstorage, which would accept connections that Kafka refuses",
			Where: properties[name].variable,
			Fix:   "use Apache Kafka, or remove the option and " + instead,
		})
	}
	if _, isSet := properties[securityFileProperty]; isSet {
		checkSecurityFile(get, properties, suites, w)
	}
}

const restrictInstead = "restrict TLS with ssl.enabled.protocols and ssl.cipher.suites"

const revocationProperty = "com.sun.net.ssl.checkRevocation"

// restrictsTLS reports whether a system property makes Java stricter. suites is ssl.cipher.suites. Kafka sets the
// versions of TLS itself, so jdk.tls.client.protocols and its like restrict nothing.
func restrictsTLS(name, value, suites string) bool {
	switch name {
	case revocationProperty:
		return strings.EqualFold(value, "true")
	case "jdk.tls.client.cipherSuites", "jdk.tls.server.cipherSuites":
		return value != "" && suites == ""
	case "jdk.tls.namedGroups", "jdk.tls.client.SignatureSchemes", "jdk.tls.server.SignatureSchemes":
		return value != ""
	case "jdk.tls.allowLegacyMasterSecret":
		return strings.EqualFold(value, "false")
	case "jdk.tls.maxCertificateChainLength", "jdk.tls.client.maxInboundCertificateChainLength",
		"jdk.tls.server.maxInboundCertificateChainLength":
		length, err := strconv.Atoi(value)
		return err == nil && length < 8 // the lowest of Java's defaults
	}
	return false
}

// checkSecurityFile warns of a file of security properties that may disable something that kstorage uses. Many such
// files are copies of the JDK's own, or only tune the cache of host names.
func checkSecurityFile(get Lookup, properties map[string]systemProperty, suites string, w *warnings) {
	inEffect, unread := readSecurityFile(get, properties)
	if unread != nil {
		w.addUnenforced(*unread)
		return
	}
	isUnused := unusedAlgorithms(suites).MatchString
	for _, key := range []string{"jdk.tls.disabledAlgorithms", "jdk.certpath.disabledAlgorithms"} {
		line := inEffect[key]
		if used := slices.DeleteFunc(strings.Split(line.value, ","), isUnused); len(used) > 0 {
			w.addUnenforced(problem.Problem{
				What: fmt.Sprintf("%q in %s has no effect on kstorage, which may accept connections that Kafka refuses",
					strings.TrimSpace(used[0]), key),
				Where: line.where,
				Fix:   "use Apache Kafka, or remove the option and " + restrictInstead,
			})
		}
	}
}

// unusedAlgorithms matches the entries of a list of disabled algorithms that kstorage never uses. An unknown entry does
// not match, because its name need not show what it disables: HmacSHA1 disables suites that kstorage offers.
func unusedAlgorithms(suites string) *regexp.Regexp {
	unused := []string{
		``, `SSLv2(Hello)?`, `SSLv3`, `TLSv1`, `TLSv1\.1`, `DTLSv1\.0`,
		// A cipher or a key exchange, alone or in the name of a suite. ECDH does not include ECDHE.
		`(\w+_)?(RC[24]|3?DES(40|ede)?|DHE?|ECDH|DSS|KRB5|EXPORT|anon|NULL)(_[\w*]+)?`,
		`MD[25]\w*`, `(DH|DiffieHellman|DSA)( .*)?`, `SHA1 (jdkCA|usage) .*`, `\w+_sha1 usage HandshakeSignature`,
		`EC keySize < 224`, `RSA keySize < 1024`, `include jdk\.disabled\.namedCurves`,
	}
	if !strings.Contains(suites, "TLS_RSA_") { // Go's defaults have no such suite
		unused = append(unused, `TLS_RSA_.*`)
	}
	return regexp.MustCompile(`(?i)^\s*(` + strings.Join(unused, "|") + `)\s*$`)
}
