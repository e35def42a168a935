package main

import (
	"encoding/pem"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

const certificatesNotice = "# The root certificates of Mozilla's NSS, from golang.org/x/crypto/x509roots/fallback.\n" +
	"# Their licence is the Mozilla Public License 2.0: https://mozilla.org/MPL/2.0/\n"

// rootCertificates returns the public CAs as PEM. They come from a module, because those of the machine would make the
// build irreproducible. A CA that is trusted only for older certificates is left out, because PEM cannot say that.
func rootCertificates() []byte {
	text := []byte(certificatesNotice)
	for root := range bundle.Roots() {
		if root.Constraint == nil {
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
		}
	}
	return text
}
