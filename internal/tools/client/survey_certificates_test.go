package client

import (
	"cmp"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kstorage/internal/testing/pki"
)

func netscapeType(bits byte) pki.Option {
	id := asn1.ObjectIdentifier{2, 16, 840, 1, 113730, 1, 1}
	return pki.Extension(id, false, asn1.BitString{Bytes: []byte{bits}, BitLength: 8})
}

// validOnFakeTime makes a certificate valid in the year 2000, in which the clock of synctest starts.
func validOnFakeTime(d *pki.Draft) { d.NotBefore = time.Unix(0, 0) }

// TestCertificateOfOtherVoter gives voter 2 a certificate, and asks whether voter 1 can stop.
func TestCertificateOfOtherVoter(t *testing.T) {
	const rsaExchange = "ssl.cipher.suites=TLS_RSA_WITH_AES_128_GCM_SHA256"
	const noSignature = "Kafka refuses the certificate of voter 2 at c2:1, because CN=node (certificate 1 of the chain) " +
		"is not a server certificate: its key usage lacks digitalSignature (renew that certificate first"
	ca := pki.Root("ca", validOnFakeTime)
	key := pki.WithKey(pki.Must(rsa.GenerateKey(rand.Reader, 2048)))
	hosts := pki.Hosts("b4", "b5", "b6", "c1", "c2", "c3")
	issue := func(option pki.Option) *pki.Certificate { return ca.Issue("node", key, hosts, validOnFakeTime, option) }
	good := issue(func(d *pki.Draft) { d.KeyUsage = x509.KeyUsageDigitalSignature })
	unsigning := issue(pki.OnlyEncipherment)
	signedAgain := pki.Root("ca", validOnFakeTime, pki.WithKey(ca.Key))
	otherSerial := signedAgain.Issue("node", key, hosts, validOnFakeTime, pki.IssuerAlways)

	for name, test := range map[string]struct {
		certificate *pki.Certificate
		trusted     *pki.Certificate // besides the CA
		setting     string
		no          string
	}{
		"a good renewal":                  {certificate: good},
		"no digitalSignature":             {certificate: unsigning, no: noSignature},
		"the same with TLS 1.2":           {certificate: unsigning, setting: "ssl.protocol=TLSv1.2", no: noSignature},
		"nsCertType client":               {certificate: issue(netscapeType(0x80)), no: "its nsCertType lacks server"},
		"nsCertType server":               {certificate: issue(netscapeType(0x40))},
		"a trusted leaf":                  {certificate: unsigning, trusted: unsigning},
		"RSA key exchange":                {certificate: unsigning, setting: rsaExchange},
		"another serial number of the CA": {certificate: otherSerial},
		"RSA key exchange that is not chosen": {certificate: unsigning, no: noSignature,
			setting: rsaExchange + ",TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"},
	} {
		trustStore := strings.ReplaceAll(pki.PEM(ca, cmp.Or(test.trusted, ca)), "\n", `\n`)
		settings, _, err := parseSettings("client.properties", []byte("security.protocol=SSL\nssl.truststore.type=PEM\n"+
			"ssl.truststore.certificates="+trustStore+"\n"+test.setting))
		if err != nil {
			t.Fatal(err)
		}
		certificates := map[string]tls.Certificate{"c2:1": pki.TLS(test.certificate)}
		for _, address := range []string{"b4:1", "b5:1", "b6:1", "c1:1", "c3:1"} {
			certificates[address] = pki.TLS(good)
		}
		for _, bootstrap := range []string{"c1:1", "b4:1"} {
			t.Run(name+" at "+bootstrap, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					m := newModel(t)
					c := m.client(nil, bootstrap)
					c.options.Settings = settings
					c.options.Dial = dialWithTLS(m.network(), certificates)
					v, _ := StopQuestion{NodeID: 1}.Ask(t.Context(), c)
					checkVerdict(t, name, v, test.no)
					if v.Status != nil && !v.Status.Healthy {
						t.Errorf("unhealthy: %s", v.Status.Reason)
					}
				})
			})
		}
	}
}
