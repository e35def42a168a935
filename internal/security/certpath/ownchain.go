package certpath

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"math/big"
	"time"
)

// Peer is the program that verifies a chain.
type Peer string

// The peers.
const (
	Kstorage Peer = "kstorage"
	Kafka    Peer = "Kafka" // also checks the leaf's key usage and Netscape type, and which anchor the chain names
)

// CheckOwn returns the first fault of a chain of the own key store, as Verify does. For Kafka, it adds what only Kafka
// refuses. An unknown CA is no fault, because the trust store is for the CAs of the peers, which may be others.
func (a *Anchors) CheckOwn(chain []*x509.Certificate, use Use, peer Peer, now time.Time) error {
	anchor, err := a.Verify(chain, use, now)
	if errors.As(err, new(*Error)) || errors.As(err, new(x509.CertificateInvalidError)) {
		return err
	}
	// Peers check nothing of a leaf that they trust itself, and have no other way to accept an unknown self-signed one.
	if chain[0].Equal(anchor) || (anchor == nil && isSelfIssued(chain[0])) {
		return nil
	}
	p := path{chain: chain}
	if peer == Kstorage {
		return p.checkRole(use)
	}
	return cmp.Or(p.checkRole(use), p.checkKeyUse(use), a.checkAnchorID(p))
}

// CheckKeyUse returns the fault of a peer's key usage or Netscape type that only Kafka refuses. Verify must have
// accepted the chain.
func (a *Anchors) CheckKeyUse(chain []*x509.Certificate, use Use) error {
	if a.has(chain[0]) { // Java checks nothing of a leaf that it trusts itself
		return nil
	}
	return path{chain: chain}.checkKeyUse(use)
}

// checkKeyUse checks what Java's EndEntityChecker asks of a leaf besides its extended key usage.
func (p path) checkKeyUse(use Use) error {
	switch leaf := p.chain[0]; {
	case use == Any:
		return nil
	case !allowsKeyUsage(leaf, use.key):
		return p.lacks(use, "key usage", use.keyName)
	case !allowsNetscapeType(leaf, use.netscapeBit):
		return p.lacks(use, "nsCertType", use.role)
	}
	return nil
}

func allowsNetscapeType(c *x509.Certificate, bit int) bool {
	var types asn1.BitString
	decodeExtension(c, oidNetscapeType, &types)
	return !hasExtension(c, oidNetscapeType) || types.At(bit) == 1
}

// checkAnchorID looks for the anchor that the authority key identifier names, as Java does if a chain is in order. It
// may be missing although the signature is valid, if the CA's certificate was issued again for the same key.
func (a *Anchors) checkAnchorID(p path) (err error) {
	sent := a.inOrder(p.chain)
	if sent == nil {
		return nil
	}
	top := sent[len(sent)-1]
	for _, anchor := range a.named(top.RawIssuer) {
		if !mayHaveSigned(anchor, top) {
			continue
		}
		part := differingID(top, anchor)
		if part == "" {
			return nil
		}
		err = p.fault(top, "names another "+part+" than its CA has in the trust store",
			"if the CA was signed again, put both of its certificates into all trust stores")
	}
	return err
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

// differingID names the part of a certificate's authority key identifier that its issuer does not have, or returns "".
func differingID(c, issuer *x509.Certificate) string {
	var id struct { // RFC 5280, 4.2.1.1
		Key    []byte        `asn1:"optional,tag:0"`
		Issuer asn1.RawValue `asn1:"optional,tag:1"`
		Serial *big.Int      `asn1:"optional,tag:2"`
	}
	if !decodeExtension(c, oidAuthorityKeyID, &id) {
		return ""
	}
	switch {
	case id.Key != nil && issuer.SubjectKeyId != nil && !bytes.Equal(id.Key, issuer.SubjectKeyId):
		return "key identifier"
	case id.Serial != nil && issuer.Version >= 3 && id.Serial.Cmp(issuer.SerialNumber) != 0:
		return "serial number"
	}
	return ""
}
