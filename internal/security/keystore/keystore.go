// Package keystore decodes Java's binary key stores and trust stores (JKS, JCEKS and PKCS12), and decrypts private keys
// in PKCS#8. It only reads: it opens no file, knows no setting, and encrypts nothing. Package security does the rest.
//
// The stores are in jks.go and pkcs12.go. pbe.go has the password-based encryption that both use, and rc2.go the one
// cipher that Go's standard library lacks.
package keystore

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
)

// The causes that a caller can tell apart. Their texts continue a message that has named the store.
var (
	ErrPassword    = errors.New("the password is missing or wrong")
	ErrKeyPassword = errors.New("the password of its key is missing or wrong")
	ErrCorrupt     = errors.New("it is corrupt")
)

// Entry is a key with its chain, or a trusted certificate.
type Entry struct {
	Alias     string   // of a key
	Key       []byte   // in PKCS#8; nil: none
	Encrypted bool     // whether Key needs a password
	Chain     [][]byte // the certificates in DER, that of the key first
}

// Read returns the entries of a store. As in Java, the contents decide between the types. With the password "", the
// integrity of the store is not checked. The keys stay encrypted: see Entry.Certificate.
func Read(data []byte, password string) ([]Entry, error) {
	if bytes.HasPrefix(data, []byte(jksMagic)) || bytes.HasPrefix(data, []byte(jceksMagic)) {
		return readJKS(data, password)
	}
	return readPKCS12(data, password)
}

// Certificate returns the key of an entry with its chain. It tries each password in turn.
func (e Entry) Certificate(passwords ...string) (c tls.Certificate, err error) {
	for _, password := range passwords {
		c.PrivateKey, err = e.PrivateKey(password)
		if !errors.Is(err, ErrKeyPassword) {
			break
		}
	}
	if err != nil {
		return c, err
	}
	if len(e.Chain) == 0 {
		return c, errors.New("it has no certificate for its key")
	}
	for i, der := range slices.Backward(e.Chain) {
		c.Leaf, err = x509.ParseCertificate(der)
		if err != nil {
			return c, fmt.Errorf("certificate %d: %w", i+1, err)
		}
	}
	c.Certificate = e.Chain
	return c, matches(c.PrivateKey, c.Leaf)
}

// PrivateKey returns the key of an entry. It returns ErrKeyPassword if the password does not decrypt it.
func (e Entry) PrivateKey(password string) (crypto.PrivateKey, error) {
	if !e.Encrypted {
		return x509.ParsePKCS8PrivateKey(e.Key)
	}
	var info struct { // RFC 5958
		Algorithm algorithm
		Data      []byte
	}
	if err := unmarshal(e.Key, &info); err != nil {
		return nil, err
	}
	plain, err := info.Algorithm.decrypt(info.Data, password)
	if err != nil && !errors.Is(err, ErrPassword) {
		return nil, err
	}
	if unmarshal(plain, new(struct {
		Version   int
		Algorithm asn1.RawValue
	})) != nil { // a wrong password can yield valid padding
		return nil, ErrKeyPassword
	}
	return x509.ParsePKCS8PrivateKey(plain)
}

// matches checks that the certificate is for the key.
func matches(key crypto.PrivateKey, certificate *x509.Certificate) error {
	signer, ok := key.(crypto.Signer)
	if !ok {
		return errors.New("its key cannot sign")
	}
	public, ok := signer.Public().(interface{ Equal(crypto.PublicKey) bool })
	if !ok || !public.Equal(certificate.PublicKey) {
		return errors.New("its first certificate does not match the key")
	}
	return nil
}
