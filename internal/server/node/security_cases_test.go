package node

import (
	"fmt"
	"path"
	"strings"

	"kstorage/internal/config"
)

// securityCase is the security of a controller.
type securityCase struct {
	name, protocol, lines, kafkaOpts string
}

const (
	testStores   = "../../security/testdata/stores/"
	ofController = "listener.name.controller."
	plainModule  = "org.apache.kafka.common.security.plain.PlainLoginModule required "
	scramModule  = "org.apache.kafka.common.security.scram.ScramLoginModule required "
	mutualTLS    = ofController + "ssl.client.auth=required\n"
)

// storeLines returns the settings of a key store or trust store.
func storeLines(prefix, file string) string {
	kind := map[string]string{".pem": "PEM", ".p12": "PKCS12", ".jks": "JKS", ".jceks": "JCEKS"}[path.Ext(file)]
	lines := fmt.Sprintf("%s.location=%s\n%[1]s.type=%[3]s\n", prefix, testStores+file, kind)
	if kind != "PEM" {
		return lines + prefix + ".password=changeit\n"
	} else if strings.HasPrefix(file, "peer-") {
		return lines + "ssl.key.password=changeit\n"
	}
	return lines
}

func tlsLines(keys, trust string) string {
	return storeLines("ssl.keystore", keys) + storeLines("ssl.truststore", trust)
}

func mechanismLines(mechanism string) string {
	return fmt.Sprintf("sasl.enabled.mechanisms=%s\nsasl.mechanism.controller.protocol=%[1]s\n", mechanism)
}

func saslLines(mechanism, module string) string {
	return mechanismLines(mechanism) + ofController + strings.ToLower(mechanism) + ".sasl.jaas.config=" + module +
		"username=node password=secret user_node=secret;\n"
}

// settingCases combines each protocol with each setting, for all listeners and for single ones. java.lang.Object
// stands for a third-party class: Kafka fails exactly where it uses the class.
func settingCases() (cases []securityCase) {
	for _, protocol := range config.SecurityProtocols {
		base := tlsLines("peer.pem", "ca.pem") + saslLines("PLAIN", plainModule)
		for _, prefix := range []string{"", ofController, "listener.name.CONTROLLER.", "listener.name.unused."} {
			for _, line := range []string{
				"sasl.enabled.mechanisms=none", "sasl.mechanism.controller.protocol=GSSAPI", "sasl.jaas.config=x",
				"ssl.client.auth=required", "ssl.client.auth=requested", "ssl.client.auth=Required",
				"ssl.truststore.location=", "ssl.keystore.location=missing",
				"ssl.trustmanager.algorithm=SunX509", "ssl.trustmanager.algorithm=Other",
				"ssl.provider=SunJSSE", "ssl.provider=Other", "ssl.provider=", "security.providers=",
				"ssl.principal.mapping.rules=RULE:(?=CN)(.*)/$1/", "ssl.endpoint.identification.algorithm=LDAPS",
				"connections.max.reauth.ms=2592000000", "connections.max.reauth.ms=-1", "connections.max.idle.ms=900000",
				"ssl.engine.factory.class=java.lang.Object", "principal.builder.class=java.lang.Object",
				"ssl.engine.factory.class=org.apache.kafka.common.security.ssl.DefaultSslEngineFactory",
				"sasl.login.class=java.lang.Object", "sasl.login.callback.handler.class=java.lang.Object",
				"sasl.server.callback.handler.class=java.lang.Object", "sasl.client.callback.handler.class=java.lang.Object",
			} {
				cases = append(cases, securityCase{protocol + " " + prefix + line, protocol, base + prefix + line, ""})
			}
		}
		for _, line := range []string{
			"plain.sasl.login.class=java.lang.Object", "plain.sasl.server.callback.handler.class=java.lang.Object",
			"oauthbearer.sasl.server.callback.handler.class=java.lang.Object",
			"plain.sasl.server.callback.handler.class=" +
				"org.apache.kafka.common.security.plain.internals.PlainServerCallbackHandler",
		} {
			line = ofController + line
			cases = append(cases, securityCase{protocol + " " + line, protocol, base + line, ""})
		}
	}
	return cases
}

// storeCases combines key stores with trust stores.
func storeCases() (cases []securityCase) {
	add := func(keys, trust string) {
		cases = append(cases, securityCase{keys + " trusts " + trust, "SSL", tlsLines(keys, trust) + mutualTLS, ""})
	}
	for _, file := range []string{
		"openssl.p12", "legacy.p12", "unencrypted.p12", "sha512.p12", "ca-first.p12", "ca-last.p12", "secret.p12",
		"two-keys.p12", "foreign-key.p12", "both.jks", "both.jceks", "ca.p12", "peer+negative.p12", "negative+peer.p12",
	} {
		add(file, "ca.pem")
		add(file, file)
		add("peer.pem", file)
	}
	for _, keys := range []string{
		"node", "sha1", "negative", "peer-SHA1-3DES", "peer-SHA1-RC2-128", "peer-SHA1-RC4-128", "peer-MD5-DES", "peer-AES",
	} {
		add(keys+".pem", "ca.pem")
	}
	add("peer.pem", "ca-brainpool.pem")
	return cases
}

// tlsCases combines versions of TLS with cipher suites.
func tlsCases() (cases []securityCase) {
	add := func(lines ...string) {
		text := tlsLines("node.pem", "ca.pem") + mutualTLS + strings.Join(lines, "\n")
		cases = append(cases, securityCase{strings.Join(lines, " "), "SSL", text, ""})
	}
	const tls12, tls13 = "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", "TLS_AES_256_GCM_SHA384"
	for _, versions := range []string{
		"TLSv1.2,TLSv1.3", "TLSv1.2,TLSv1.1,TLSv1", "TLSv1.3,TLSv1.1", "TLSv1.1,TLSv1", "TLSv1.2,SSLv3",
	} {
		for _, suites := range []string{
			"", tls12, tls13, tls13 + "," + tls12, "TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA384," + tls12,
			"TLS_DHE_RSA_WITH_AES_256_GCM_SHA384," + tls13, "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384," + tls13,
			"TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA", "TLS_ECDHE_RSA_WITH_RC4_128_SHA",
		} {
			add("ssl.enabled.protocols="+versions, "ssl.cipher.suites="+suites)
		}
		for _, protocol := range []string{"TLSv1.2", "tlsv1.3", "TLSv1", "SSLv3"} {
			add("ssl.enabled.protocols="+versions, "ssl.protocol="+protocol)
		}
	}
	add("ssl.cipher.suites=TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA384")
	add("ssl.principal.mapping.rules=RULE:(?i)^cn=(.*)$/$1/U")
	return cases
}

// saslCases combines mechanisms with the sources of JAAS entries, and has the other uses of KAFKA_OPTS.
func saslCases() (cases []securityCase) {
	const jaas = "-Xmx1g -Dnode.password=secret -Djava.security.auth.login.config="
	const file, forListener = "../../security/testdata/jaas.conf", "../../security/testdata/jaas-listener.conf"
	for _, protocol := range []string{"SASL_PLAINTEXT", "SASL_SSL"} {
		for _, mechanism := range []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"} {
			add := func(name, lines, opts string) {
				name = fmt.Sprintf("%s %s %s", protocol, mechanism, name)
				cases = append(cases, securityCase{name, protocol, tlsLines("peer.pem", "ca.pem") + lines, opts})
			}
			add("PlainLoginModule", saslLines(mechanism, plainModule), "")
			add("ScramLoginModule", saslLines(mechanism, scramModule), "")
			add("no module", mechanismLines(mechanism), "")
			add("JAAS file", mechanismLines(mechanism), jaas+file)
			add("JAAS file as URL", mechanismLines(mechanism), jaas+"=file:"+file)
			add("JAAS file with the listener", mechanismLines(mechanism), jaas+forListener)
			add("JAAS file is missing", mechanismLines(mechanism), jaas+"missing")
			add("JAAS file is not needed", saslLines(mechanism, plainModule), jaas+"missing")
			add("JAAS file, unknown mechanism", mechanismLines(mechanism)+"sasl.enabled.mechanisms=none,"+mechanism, jaas+file)
		}
	}
	const trust = "-Djavax.net.ssl.trustStorePassword=changeit -Djavax.net.ssl.trustStore=" + testStores
	keys := storeLines("ssl.keystore", "peer.pem") + mutualTLS
	return append(cases,
		securityCase{"no trust store", "SSL", keys, ""},
		securityCase{"trust store of the JVM", "SSL", keys, trust + "ca.p12"},
		securityCase{"trust store of the JVM, JKS", "SSL", keys, trust + "both.jks -Djavax.net.ssl.trustStoreType=jks"},
		securityCase{"trust store of the JVM is missing", "SSL", keys, trust + "missing"},
		securityCase{"trust store of the JVM is overridden", "SSL", tlsLines("peer.pem", "node.pem"), trust + "ca.p12"},
	)
}
