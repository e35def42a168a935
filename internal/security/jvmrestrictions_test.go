package security

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// ofJava25 has the lines of the JDK's own java.security.
const ofJava25 = `jdk.certpath.disabledAlgorithms=MD2, MD5, SHA1 jdkCA & usage TLSServer, \
    RSA keySize < 1024, DSA keySize < 1024, EC keySize < 224, \
    SHA1 usage SignedJAR & denyAfter 2019-01-01
jdk.tls.disabledAlgorithms=SSLv3, TLSv1, TLSv1.1, DTLSv1.0, RC4, DES, \
    MD5withRSA, DSA,DiffieHellman, EC keySize < 224, 3DES_EDE_CBC, anon, NULL, \
    ECDH, TLS_RSA_*, rsa_pkcs1_sha1 usage HandshakeSignature, \
    ecdsa_sha1 usage HandshakeSignature, dsa_sha1 usage HandshakeSignature`

func TestRestrictingProperties(t *testing.T) {
	file := func(text string) string {
		path := filepath.Join(t.TempDir(), "java.security")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return `JDK_JAVA_OPTIONS="-Djava.security.properties==` + path + `"`
	}
	const disabled = "jdk.tls.disabledAlgorithms="
	const suites = "KAFKA_OPTS=-Djdk.tls.server.cipherSuites=TLS_AES_256_GCM_SHA384"
	for _, test := range []struct {
		lines     []string
		restricts bool
	}{
		{[]string{"KAFKA_OPTS=-Xmx1g -Da=b -Dcom.sun.net.ssl.checkRevocation=true"}, true},
		{[]string{"KAFKA_JVM_PERFORMANCE_OPTS=-Dcom.sun.net.ssl.checkRevocation=TRUE"}, true},
		{[]string{"KAFKA_OPTS=-Dcom.sun.net.ssl.checkRevocation=false"}, false},
		{[]string{suites}, true},
		{[]string{suites, "ssl.cipher.suites=TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"}, false},
		{[]string{"JAVA_TOOL_OPTIONS=-Djdk.tls.namedGroups=secp384r1"}, true},
		{[]string{"_JAVA_OPTIONS=-Djdk.tls.allowLegacyMasterSecret=false"}, true},
		{[]string{"KAFKA_OPTS=-Djdk.tls.maxCertificateChainLength=2"}, true},
		{[]string{"KAFKA_OPTS=-Djdk.tls.maxCertificateChainLength=15"}, false},
		{[]string{"KAFKA_OPTS=-Djdk.tls.ephemeralDHKeySize=2048 -Djdk.tls.rejectClientInitiatedRenegotiation=true"}, false},
		{[]string{"KAFKA_OPTS=-Djava.security.properties=no-such-file"}, false},
		{[]string{file("networkaddress.cache.ttl=30")}, false},
		{[]string{file("jdk.tls.disabledAlgorithms=SSLv3, TLSv1.1, RC4, \\\n DH keySize < 2048")}, false},
		{[]string{file(ofJava25)}, false},
		{[]string{file(strings.Replace(ofJava25, "SSLv3, TLSv1,", "sslv3, TLSV1,", 1))}, false},
		{[]string{file(disabled + "SSLv2Hello")}, false},
		{[]string{file(disabled + "RC4_40, RC4_128, DES40_CBC")}, false},
		{[]string{file(disabled + "DESede")}, false},
		{[]string{file(disabled + "TLS_DHE_RSA_WITH_AES_128_GCM_SHA256, DHE, DHE_DSS, TLS_DHE_*")}, false},
		{[]string{file(disabled + "TLS_ECDH_RSA_WITH_AES_128_CBC_SHA, DH_anon, RSA_EXPORT")}, false},
		{[]string{file(disabled + "TLSv1.2\n" + disabled + "SSLv3")}, false},
		{[]string{file(disabled + "SSLv3\n" + disabled + "tlsv1.2")}, true},
		{[]string{file(disabled + "DESede, HmacSHA1")}, true},
		{[]string{file(disabled + "ECDHE")}, true},
		{[]string{file(disabled + "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA")}, true},
		{[]string{file(disabled + "SSLv3\n# a\x00b")}, true},
		{[]string{file(disabled + "TLSv1.2\na=\\u")}, true},
		{[]string{file(ofJava25), "ssl.cipher.suites=TLS_RSA_WITH_AES_256_GCM_SHA384"}, true},
		{[]string{file("jdk.tls.disabledAlgorithms=SSLv3, TLSv1.2")}, true},
		{[]string{file("jdk.certpath.disabledAlgorithms=MD2, RSA keySize < 3072")}, true},
	} {
		warning := newClient(t, test.lines...).Warnings()
		if errors.Is(warning, ErrNotEnforced) != test.restricts || (warning != nil) != test.restricts {
			t.Errorf("%q: %v", test.lines, warning)
		}
	}
}
