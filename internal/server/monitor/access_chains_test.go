package monitor

import (
	"crypto/tls"
	"crypto/x509/pkix"
	"encoding/asn1"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/testing/pki"
)

func TestScraperCertificates(t *testing.T) {
	ca := pki.Root("ca")
	url := serveStatus(t, keyStore+"ssl.client.auth=required\nssl.truststore.type=PEM\n"+
		"ssl.truststore.certificates="+strings.ReplaceAll(pki.PEM(ca), "\n", " "), io.Discard)
	nameParts := func(n int) pki.Option {
		part := pkix.AttributeTypeAndValue{Type: asn1.ObjectIdentifier{1, 2}, Value: "x"}
		return func(d *pki.Draft) { d.Subject.ExtraNames = slices.Repeat([]pkix.AttributeTypeAndValue{part}, n) }
	}
	for name, test := range map[string]struct {
		own      *pki.Certificate
		accepted bool
	}{
		"no digitalSignature":          {ca.Issue("scraper", pki.OnlyEncipherment), true},
		"no clientAuth":                {ca.Issue("scraper", pki.OnlyServer), false},
		"just below 40 KiB":            {ca.Issue("scraper", nameParts(4000)), true},
		"just above 40 KiB":            {ca.Issue("scraper", nameParts(4100)), false},
		"untrusted, 20,000 name parts": {pki.Root("ca").Issue("scraper", nameParts(20_000)), false},
	} {
		client := browser(t, false)
		client.Transport.(*http.Transport).TLSClientConfig.Certificates = []tls.Certificate{pki.TLS(test.own)}
		response, err := client.Get(url + "metrics")
		if err == nil {
			response.Body.Close()
		}
		if (err == nil) != test.accepted || (err == nil && response.StatusCode != http.StatusOK) {
			t.Errorf("%s: %v, %v", name, response, err)
		}
	}
}
