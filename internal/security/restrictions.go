package security

import (
	"errors"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"kstorage/internal/base/problem"
	"kstorage/internal/base/textfile"
	"kstorage/internal/config/javaprops"
)

// ErrNotEnforced is the cause of a warning about a restriction that Kafka enforces, and kstorage cannot. A command only
// shows such a warning. A node must not start with it.
var ErrNotEnforced = errors.New("the restriction is not enforced")

// checkTLSProperties warns of the system properties with which Java refuses connections that kstorage accepts.
func checkTLSProperties(get Lookup, w *warnings) {
	properties := propertiesOf(get, javaToolOptions, "JDK_JAVA_OPTIONS", "KAFKA_HEAP_OPTS",
		"KAFKA_JVM_PERFORMANCE_OPTS", "KAFKA_JMX_OPTS", "KAFKA_LOG4J_OPTS", KafkaOptsKey, "_JAVA_OPTIONS")
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		if instead := replacementOf(name, properties[name].value, get); instead != "" {
			*w = append(*w, &problem.Problem{
				What:  "-D" + name + " has no effect on kstorage, which would accept connections that Kafka refuses",
				Where: properties[name].variable,
				Fix:   "use Apache Kafka, or remove the option and " + instead,
				Err:   ErrNotEnforced,
			})
		}
	}
}

// replacementOf returns what comes closest to a system property that restricts TLS, and "" for any other property.
// Kafka sets the versions of TLS itself, so jdk.tls.client.protocols and its like restrict nothing.
func replacementOf(name, value string, get Lookup) string {
	const bySettings = "restrict TLS with ssl.enabled.protocols and ssl.cipher.suites"
	restricts := false
	switch name {
	case "com.sun.net.ssl.checkRevocation":
		if strings.EqualFold(value, "true") {
			return "replace the CA of the revoked certificates"
		}
	case "jdk.tls.client.cipherSuites", "jdk.tls.server.cipherSuites":
		suites, _, _ := get("ssl.cipher.suites")
		restricts = value != "" && suites == ""
	case "jdk.tls.namedGroups", "jdk.tls.client.SignatureSchemes", "jdk.tls.server.SignatureSchemes":
		restricts = value != ""
	case "jdk.tls.allowLegacyMasterSecret":
		restricts = strings.EqualFold(value, "false")
	case "jdk.tls.maxCertificateChainLength", "jdk.tls.client.maxInboundCertificateChainLength",
		"jdk.tls.server.maxInboundCertificateChainLength":
		length, err := strconv.Atoi(value)
		restricts = err == nil && length < 8 // the lowest of Java's defaults
	case "java.security.properties":
		restricts = disablesAlgorithms(strings.TrimPrefix(strings.TrimPrefix(value, "="), "file:"))
	}
	if restricts {
		return bySettings
	}
	return ""
}

// disablesAlgorithms reports whether a file of security properties disables more than Java 17 and kstorage do anyway.
// Many such files only tune the cache of host names.
func disablesAlgorithms(path string) bool {
	neverUsed := regexp.MustCompile(`^(|SSLv3|TLSv1|TLSv1\.1|DTLSv1\.0|RC4|DES|3DES_EDE_CBC|anon|NULL|ECDH|MD[25]\w*|` +
		`(DH|DSA)( .*)?|SHA1 (jdkCA|usage) .*|EC keySize < 224|RSA keySize < 1024|include jdk\.disabled\.namedCurves)$`)
	text, _ := textfile.Read(path) // Java ignores a file that it cannot read
	lines, _ := javaprops.Parse(text)
	for _, line := range lines {
		if line.Key != "jdk.tls.disabledAlgorithms" && line.Key != "jdk.certpath.disabledAlgorithms" {
			continue
		}
		for entry := range strings.SplitSeq(line.Value, ",") {
			if !neverUsed.MatchString(strings.TrimSpace(entry)) {
				return true
			}
		}
	}
	return false
}
