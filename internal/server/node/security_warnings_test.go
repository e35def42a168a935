package node

import (
	"strings"
	"testing"
)

func TestSecurityWarnings(t *testing.T) {
	tls, plain := tlsLines("peer.pem", "ca.pem"), saslLines("PLAIN", plainModule)
	const vault = "config.providers=vault\nconfig.providers.vault.class=com.example.Vault\n"
	const broker = "process.roles=broker\nlisteners=PLAINTEXT://localhost:9092\n" +
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT\n"
	for _, test := range []struct{ protocol, lines, want string }{
		{"SASL_SSL", tls + plain + mutualTLS + "ssl.client.auth=required", ""},
		{"PLAINTEXT", vault + "ssl.key.password=${vault:key}", ""},
		{"PLAINTEXT", "delegation.token.secret.key=", ""},
		{"PLAINTEXT", ofController + "sasl.enabled.mechanisms=none", "ignores: " + ofController + "sasl.enabled.mechanisms"},
		{"PLAINTEXT", broker + "create.topic.policy.class.name=a.B", "ignores: create.topic.policy.class.name"},
		{"PLAINTEXT", broker + ofController + "max.connections=9", "ignores: " + ofController + "max.connections"},
		{"SASL_PLAINTEXT", plain + "ssl.client.auth=required", "ssl.client.auth has no effect without TLS"},
		{"SASL_SSL", tls + plain + "ssl.client.auth=required", "set " + ofController + "ssl.client.auth"},
		{"SASL_PLAINTEXT", strings.Replace(plain, "username=node", "", 1), "has no username"},
		{"SSL", tls + "listener.name.CONTROLLER.ssl.client.auth=required", "in lower case"},
		{"SSL", storeLines("ssl.keystore", "peer.pem") + mutualTLS, "every public CA"},
		{"SSL", tls + "ssl.enabled.protocols=TLSv1.2,TLSv1.1,TLSv1", `"TLSv1.1" "TLSv1", disabled`},
		{"SSL", tls + "ssl.cipher.suites=TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_OTHER", `not used: "TLS_OTHER"`},
		{"SSL", tlsLines("two-keys.p12", "ca.pem"), `prefers "CN=peer"`},
		{"SSL", tlsLines("sha1.pem", "ca.pem"), "(certificate 1 of the chain) is signed with ECDSA-SHA1"},
		{"SSL", tlsLines("openssl.p12", "openssl.p12"), "a CA only in the chain of a key"},
		{"SSL", tlsLines("peer.pem", "ca-brainpool.pem"), "not used: certificate 1"},
	} {
		_, s, err := securityCase{protocol: test.protocol, lines: test.lines}.settings(t)
		got := strings.Join(s.Warnings, "\n")
		if err != nil || strings.Count(got, test.want) != 1 || strings.Contains(got, "secret") {
			t.Errorf("expected %q once: error %v, warnings %q", test.want, err, got)
		}
	}
}
