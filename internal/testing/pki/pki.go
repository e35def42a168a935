// Package pki issues certificates for tests, also those that package x509 would not create. Their dates are relative to
// time.Now, so they work on fake time too.
package pki

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"math/big"
	"net"
	"slices"
	"time"
)

// Year is how long a certificate is valid before and after it is issued.
const Year = 365 * 24 * time.Hour

// Certificate is a certificate with its private key.
type Certificate struct {
	*x509.Certificate
	Key crypto.Signer
}

// Draft is a certificate before it is signed.
type Draft struct {
	x509.Certificate
	Key      crypto.Signer     // nil: a new one on P-256
	Issuer   *x509.Certificate // a copy of the issuer's certificate, which gives the name and the key identifier
	Version1 bool              // drop all extensions; the issuer's key must be on P-256
}

// Option changes a draft.
type Option func(*Draft)

// Expired ends the certificate a day ago.
func Expired(d *Draft) { d.NotAfter = time.Now().Add(-24 * time.Hour) }

// Future begins the certificate in a day.
func Future(d *Draft) { d.NotBefore = time.Now().Add(24 * time.Hour) }

// Until ends the certificate at a time.
func Until(end time.Time) Option { return func(d *Draft) { d.NotAfter = end } }

// Version1 makes a certificate of version 1.
func Version1(d *Draft) { d.Version1 = true }

// WithKey certifies an existing key.
func WithKey(key crypto.Signer) Option { return func(d *Draft) { d.Key = key } }

// AsCA makes a CA without a limit on the path length.
func AsCA(d *Draft) {
	d.BasicConstraintsValid = true
	d.IsCA = true
	d.MaxPathLen = -1
}

// OnlyServer limits the extended key usage to serverAuth.
func OnlyServer(d *Draft) { d.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth} }

// OnlyClient limits the extended key usage to clientAuth.
func OnlyClient(d *Draft) { d.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth} }

// OnlyEncipherment sets a key usage without digitalSignature.
func OnlyEncipherment(d *Draft) {
	d.KeyUsage = x509.KeyUsageKeyEncipherment | x509.KeyUsageDataEncipherment
}

// IssuerAlways names the serial number of the issuer, as OpenSSL's authorityKeyIdentifier=keyid,issuer:always does.
func IssuerAlways(d *Draft) {
	name := asn1.RawValue{Class: asn1.ClassContextSpecific, Tag: 4, IsCompound: true, Bytes: d.Issuer.RawIssuer}
	id := struct {
		Key    []byte          `asn1:"tag:0"`
		Issuer []asn1.RawValue `asn1:"tag:1"`
		Serial *big.Int        `asn1:"tag:2"`
	}{d.Issuer.SubjectKeyId, []asn1.RawValue{name}, d.Issuer.SerialNumber}
	Extension(asn1.ObjectIdentifier{2, 5, 29, 35}, false, id)(d)
}

// Hosts replaces the alternative names by host names and addresses.
func Hosts(hosts ...string) Option {
	return func(d *Draft) {
		d.DNSNames, d.IPAddresses = nil, nil
		for _, host := range hosts {
			if address := net.ParseIP(host); address != nil {
				d.IPAddresses = append(d.IPAddresses, address)
			} else {
				d.DNSNames = append(d.DNSNames, host)
			}
		}
	}
}

// Extension adds an extension, whose value package asn1 encodes.
func Extension(id asn1.ObjectIdentifier, critical bool, value any) Option {
	return func(d *Draft) {
		e := pkix.Extension{Id: id, Critical: critical, Value: Must(asn1.Marshal(value))}
		d.ExtraExtensions = append(d.ExtraExtensions, e)
	}
}

// SelfSigned returns a self-signed certificate with a common name.
func SelfSigned(name string, options ...Option) *Certificate {
	return (*Certificate)(nil).Issue(name, options...)
}

// Root returns a self-signed CA.
func Root(name string, options ...Option) *Certificate {
	return SelfSigned(name, append([]Option{AsCA}, options...)...)
}

// IssueCA returns an intermediate CA.
func (ca *Certificate) IssueCA(name string, options ...Option) *Certificate {
	return ca.Issue(name, append([]Option{AsCA}, options...)...)
}

// Issue returns a certificate with a common name. If ca is nil, it is self-signed.
func (ca *Certificate) Issue(name string, options ...Option) *Certificate {
	d := &Draft{}
	d.Subject.CommonName = name
	d.NotBefore, d.NotAfter = time.Now().Add(-Year), time.Now().Add(Year)
	d.Issuer = &d.Certificate
	if ca != nil {
		d.Issuer = new(*ca.Certificate)
	}
	for _, option := range options {
		option(d)
	}
	if d.Key == nil {
		d.Key = Must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	}
	signer := d.Key
	if ca != nil {
		signer = ca.Key
	}
	der := Must(x509.CreateCertificate(rand.Reader, &d.Certificate, d.Issuer, d.Key.Public(), signer))
	if d.Version1 {
		der = asVersion1(der, signer)
	}
	return &Certificate{Must(x509.ParseCertificate(der)), d.Key}
}

// asVersion1 removes the first and the last field of a certificate, its version and its extensions, and signs it again.
func asVersion1(der []byte, signer crypto.Signer) []byte {
	var c struct {
		Fields    []asn1.RawValue
		Algorithm asn1.RawValue
		Signature asn1.BitString
	}
	Must(asn1.Unmarshal(der, &c))
	c.Fields = slices.DeleteFunc(c.Fields, func(f asn1.RawValue) bool { return f.Class == asn1.ClassContextSpecific })
	digest := sha256.Sum256(Must(asn1.Marshal(c.Fields)))
	signature := Must(signer.Sign(rand.Reader, digest[:], crypto.SHA256))
	c.Signature = asn1.BitString{Bytes: signature, BitLength: 8 * len(signature)}
	return Must(asn1.Marshal(c))
}

// PEM returns certificates as a trust store.
func PEM(certificates ...*Certificate) string {
	var text []byte
	for _, c := range certificates {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	return string(text)
}

// KeyStore returns the key of the first certificate, and all certificates, in PEM.
func KeyStore(chain ...*Certificate) string {
	key := &pem.Block{Type: "PRIVATE KEY", Bytes: Must(x509.MarshalPKCS8PrivateKey(chain[0].Key))}
	return string(pem.EncodeToMemory(key)) + PEM(chain...)
}

// TLS returns the key of the first certificate, and all certificates, for package tls.
func TLS(chain ...*Certificate) tls.Certificate {
	own := tls.Certificate{PrivateKey: chain[0].Key}
	for _, c := range chain {
		own.Certificate = append(own.Certificate, c.Raw)
	}
	return own
}

// Must panics at an error, which is a mistake in the test.
func Must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
