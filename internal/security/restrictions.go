package security

import (
	"errors"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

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
	suites, _, _ := get("ssl.cipher.suites")
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		if !restrictsTLS(name, properties[name].value, suites) {
			continue
		}
		instead := "restrict TLS with ssl.enabled.protocols and ssl.cipher.suites"
		if name == revocationProperty {
			instead = "replace the CA of the revoked certificates"
		}
		w.addUnenforced("-D"+name+" has no effect on kstorage, which would accept connections that Kafka refuses",
			properties[name].variable, "use Apache Kafka, or remove the option and "+instead)
	}
}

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
	case "java.security.properties":
		return disablesAlgorithms(strings.TrimPrefix(strings.TrimPrefix(value, "="), "file:"), suites)
	}
	return false
}

// disablesAlgorithms reports whether a file of security properties disables something that kstorage would use. Many
// such files are copies of the JDK's own, or only tune the cache of host names.
func disablesAlgorithms(path, suites string) bool {
	unused := `|SSLv3|TLSv1|TLSv1\.1|DTLSv1\.0|RC4|DES|3DES_EDE_CBC|anon|NULL|ECDH|MD[25]\w*|` +
		`(DH|DiffieHellman|DSA)( .*)?|SHA1 (jdkCA|usage) .*|\w+_sha1 usage HandshakeSignature|` +
		`EC keySize < 224|RSA keySize < 1024|include jdk\.disabled\.namedCurves`
	if !strings.Contains(suites, "TLS_RSA_") { // Go's defaults have no such suite
		unused += `|TLS_RSA_.*`
	}
	isUnused := regexp.MustCompile(`^\s*(` + unused + `)\s*$`).MatchString
	isUsed := func(entry string) bool { return !isUnused(entry) }
	text, _ := textfile.Read(path) // Java ignores a file that it cannot read
	lines, _ := javaprops.Parse(text)
	return slices.ContainsFunc(lines, func(line javaprops.Property) bool {
		disables := line.Key == "jdk.tls.disabledAlgorithms" || line.Key == "jdk.certpath.disabledAlgorithms"
		return disables && slices.ContainsFunc(strings.Split(line.Value, ","), isUsed)
	})
}
