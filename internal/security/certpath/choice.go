package certpath

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/asn1"
	"fmt"
	"math/big"
	"slices"
	"time"
)

// maxSearched is how many intermediate CAs a path may have that Java has to search for.
const maxSearched = 5

// checkChoice refuses a path that Java would not find. If a chain is in order, Java validates just that chain, and
// picks the anchor by its key identifier. Otherwise it searches, and picks the intermediate CAs by theirs.
func (a *Anchors) checkChoice(p path, now time.Time) error {
	if a == nil { // the system's CAs cannot be listed
		return nil
	}
	last := len(p.links) - 1
	if sent := a.inOrder(p.chain); sent != nil {
		return p.checkAsSent(sent, now)
	}
	if last > maxSearched {
		return &Error{
			Reason: fmt.Sprintf("the chain is not in order, and has more than %d intermediate CAs", maxSearched),
			Fix:    fixChain,
		}
	}
	for link := range last {
		if err := p.checkKeyID(link); err != nil {
			return err
		}
	}
	return nil
}

// checkAsSent refuses a path that leaves out a part of a chain in order. It may leave out a valid root that is followed
// by its cross-signed certificate.
func (p path) checkAsSent(sent []*x509.Certificate, now time.Time) error {
	whole := path{chain: p.chain, links: sent, anchor: p.anchor}
	for i, c := range sent {
		isLeftOut := !slices.ContainsFunc(p.links, c.Equal)
		if !mayHaveSigned(whole.issuer(i), c) || (isLeftOut && !isSelfIssued(c)) {
			return p.fault(c, "is not signed by the CA that follows it on the way to the trust store", fixChain)
		}
	}
	return cmp.Or(whole.checkLinks(now), whole.checkKeyID(len(sent)-1))
}

// inOrder returns the beginning of a chain, if its names lead to an anchor without a gap. Else it returns nil.
func (a *Anchors) inOrder(chain []*x509.Certificate) []*x509.Certificate {
	for i := 1; i < len(chain); i++ {
		if !sameName(chain[i].RawSubject, chain[i-1].RawIssuer) {
			return nil
		}
		if a.hasKeyOf(chain[i]) {
			return chain[:i]
		}
	}
	if a.named(chain[len(chain)-1].RawIssuer) == nil {
		return nil
	}
	return chain
}

// checkKeyID compares the authority key identifier of a link with its issuer. They may differ although the signature
// is valid, if the CA's certificate was issued again for the same key.
func (p path) checkKeyID(link int) error {
	const fix = "use the CA's original certificate, or have the certificate signed again"
	c, issuer := p.links[link], p.issuer(link)
	var id struct { // RFC 5280, 4.2.1.1
		Key    []byte        `asn1:"optional,tag:0"`
		Issuer asn1.RawValue `asn1:"optional,tag:1"`
		Serial *big.Int      `asn1:"optional,tag:2"`
	}
	if !decodeExtension(c, oidAuthorityKeyID, &id) {
		return nil
	}
	switch {
	case id.Key != nil && issuer.SubjectKeyId != nil && !bytes.Equal(id.Key, issuer.SubjectKeyId):
		return p.fault(c, "names another key identifier than its CA has, which Java refuses", fix)
	case id.Serial != nil && issuer.Version >= 3 && id.Serial.Cmp(issuer.SerialNumber) != 0:
		return p.fault(c, "names another serial number than its CA has, which Java refuses", fix)
	}
	return nil
}
