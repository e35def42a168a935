package keystore

import (
	"bytes"
	"crypto/hmac"
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"slices"
)

// A PKCS12 store (RFC 7292) is a list of bags with keys and certificates. Their attributes say which certificate
// belongs to which key, and which ones Java trusts. go-pkcs12 shows neither for a store with both, and takes one key.
const (
	plainContent     = "1.2.840.113549.1.7.1"
	keyBag           = "1.2.840.113549.1.12.10.1.1"
	encryptedKeyBag  = "1.2.840.113549.1.12.10.1.2"
	certificateBag   = "1.2.840.113549.1.12.10.1.3"
	aliasAttribute   = "1.2.840.113549.1.9.20"
	keyIDAttribute   = "1.2.840.113549.1.9.21"
	trustedAttribute = "2.16.840.1.113894.746875.1.1"
)

// bag is a SafeBag. A ContentInfo and a CertBag have the same form, without attributes.
type bag struct {
	Type       asn1.ObjectIdentifier
	Value      asn1.RawValue `asn1:"tag:0,explicit"`
	Attributes []struct {
		Type   asn1.ObjectIdentifier
		Values []asn1.RawValue `asn1:"set"`
	} `asn1:"set,optional"`
}

// attribute returns the DER of an attribute, nil if the bag lacks it.
func (b bag) attribute(id string) []byte {
	for _, a := range b.Attributes {
		if a.Type.String() == id && len(a.Values) > 0 {
			return a.Values[0].FullBytes
		}
	}
	return nil
}

type macData struct {
	Digest struct {
		Algorithm algorithm
		Sum       []byte
	}
	Salt       []byte
	Iterations int `asn1:"optional,default:1"`
}

// readPKCS12 reads a store. As in Java, its integrity is checked if it has a MAC and there is a password.
func readPKCS12(data []byte, password string) ([]Entry, error) {
	var file struct {
		Version int
		Content bag
		MAC     macData `asn1:"optional"`
	}
	var body []byte
	var parts, bags []bag
	if unmarshal(data, &file) != nil || unmarshal(file.Content.Value.Bytes, &body) != nil {
		return nil, errors.New("it is neither a JKS nor a PKCS12 store")
	}
	switch {
	case file.MAC.Digest.Sum == nil:
	case password != "":
		if err := file.MAC.verify(body, password); err != nil {
			return nil, err
		}
	case file.MAC.verify(body, NullPassword) == nil:
		password = NullPassword
	}
	if err := unmarshal(body, &parts); err != nil {
		return nil, err
	}
	for _, part := range parts {
		more, err := part.open(password)
		if err != nil {
			return nil, err
		}
		bags = append(bags, more...)
	}
	return entriesOf(bags)
}

func (m macData) verify(body []byte, password string) error {
	var scheme struct{ Derivation, HMAC algorithm } // RFC 9579
	if a := m.Digest.Algorithm; a.ID.String() != pbmac1 {
		scheme.HMAC = a
	} else if err := unmarshal(a.Parameters.FullBytes, &scheme); err != nil {
		return err
	}
	newHash, err := scheme.HMAC.hash()
	var key []byte
	switch {
	case err != nil:
	case scheme.Derivation.ID != nil:
		key, err = scheme.Derivation.pbkdf2(password, 0)
	case m.Iterations < 1 || m.Iterations > maxIterations:
		err = ErrCorrupt
	default:
		key = salting{m.Salt, m.Iterations}.pkcs12Key(newHash, password, forMAC, newHash().Size())
	}
	if err != nil {
		return err
	}
	mac := hmac.New(newHash, key)
	mac.Write(body)
	if !hmac.Equal(mac.Sum(nil), m.Digest.Sum) {
		return ErrPassword
	}
	return nil
}

// open returns the bags in a ContentInfo.
func (b bag) open(password string) (bags []bag, err error) {
	var plain []byte
	var encrypted struct {
		Version int
		Content struct {
			Type      asn1.ObjectIdentifier
			Algorithm algorithm
			Data      []byte `asn1:"tag:0"`
		}
	}
	if b.Type.String() == plainContent {
		err = unmarshal(b.Value.Bytes, &plain)
	} else {
		err = unmarshal(b.Value.Bytes, &encrypted)
		if err == nil {
			plain, err = encrypted.Content.Algorithm.decrypt(encrypted.Content.Data, password)
		}
	}
	if err == nil {
		err = unmarshal(plain, &bags)
	}
	return bags, err
}

// baggedCertificate is a certificate with its attributes.
type baggedCertificate struct {
	bag
	der []byte
}

// entriesOf returns the entries that keytool lists, without secret keys.
func entriesOf(bags []bag) (entries []Entry, err error) {
	var certificates []baggedCertificate
	for _, b := range bags {
		if b.Type.String() != certificateBag {
			continue
		}
		var inner bag
		var der []byte
		if unmarshal(b.Value.Bytes, &inner) != nil || unmarshal(inner.Value.Bytes, &der) != nil {
			return nil, ErrCorrupt
		}
		certificates = append(certificates, baggedCertificate{b, der})
		if b.attribute(trustedAttribute) != nil {
			entries = append(entries, Entry{Chain: [][]byte{der}})
		}
	}
	for _, b := range bags {
		if kind := b.Type.String(); kind == keyBag || kind == encryptedKeyBag {
			e := Entry{Key: b.Value.Bytes, Encrypted: kind == encryptedKeyBag, Chain: chainOf(b, certificates)}
			unmarshal(b.attribute(aliasAttribute), &e.Alias) // it may have none
			entries = append(entries, e)
		}
	}
	return entries, nil
}

// chainOf returns the certificate of a key, and then its issuers, wherever they are in the store.
func chainOf(key bag, certificates []baggedCertificate) (chain [][]byte) {
	link := keyIDAttribute
	if key.attribute(link) == nil {
		link = aliasAttribute
	}
	i := slices.IndexFunc(certificates, func(c baggedCertificate) bool {
		return bytes.Equal(c.attribute(link), key.attribute(link))
	})
	if i < 0 && len(certificates) > 0 { // tools that link nothing write the certificate of the key first
		i = 0
	}
	for rest := slices.Clone(certificates); i >= 0; {
		chain = append(chain, rest[i].der)
		last, err := x509.ParseCertificate(rest[i].der)
		if err != nil || issued(last, last) {
			break
		}
		rest = slices.Delete(rest, i, i+1)
		i = slices.IndexFunc(rest, func(c baggedCertificate) bool {
			issuer, err := x509.ParseCertificate(c.der)
			return err == nil && issued(issuer, last)
		})
	}
	return chain
}

// issued compares names and key ids. It verifies no signature.
func issued(issuer, c *x509.Certificate) bool {
	return issuer.Subject.String() == c.Issuer.String() &&
		(issuer.SubjectKeyId == nil || c.AuthorityKeyId == nil || bytes.Equal(issuer.SubjectKeyId, c.AuthorityKeyId))
}
