package security

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"math/big"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"

	"kstorage/internal/testing/pki"
)

// chainCase is what a peer sends, and what the other side trusts.
type chainCase struct {
	name         string
	chain, trust []*pki.Certificate
	host         string // that a client connects to
	anyName      bool   // ssl.endpoint.identification.algorithm is empty
}

const testHost = "node.example.com"

var forTestHost = pki.Hosts(testHost)

func list(certificates ...*pki.Certificate) []*pki.Certificate { return certificates }

func chainCases() []chainCase {
	cases := slices.Concat(linkCases(), constraintCases(), shapeCases(), hostCases())
	for i := range cases {
		if cases[i].host == "" {
			cases[i].host = testHost
		}
	}
	return cases
}

// trait is something special about one certificate.
type trait struct {
	name   string
	option pki.Option
}

func keyUsage(usage x509.KeyUsage) pki.Option { return func(d *pki.Draft) { d.KeyUsage = usage } }

func extendedUsage(usage x509.ExtKeyUsage) pki.Option {
	return func(d *pki.Draft) { d.ExtKeyUsage = []x509.ExtKeyUsage{usage} }
}

func pathLength(n int) pki.Option {
	return func(d *pki.Draft) {
		pki.AsCA(d)
		d.MaxPathLen, d.MaxPathLenZero = n, n == 0
	}
}

func netscapeType(bits byte) pki.Option {
	id := asn1.ObjectIdentifier{2, 16, 840, 1, 113730, 1, 1}
	return pki.Extension(id, false, asn1.BitString{Bytes: []byte{bits}, BitLength: 8})
}

func standardID(n int) asn1.ObjectIdentifier { return asn1.ObjectIdentifier{2, 5, 29, n} }

func tagged(tag int, compound bool, content ...[]byte) asn1.RawValue {
	return asn1.RawValue{
		Class: asn1.ClassContextSpecific, Tag: tag, IsCompound: compound, Bytes: slices.Concat(content...),
	}
}

func der(value any) []byte { return pki.Must(asn1.Marshal(value)) }

var (
	unknownID = asn1.ObjectIdentifier{1, 2, 3, 4}
	otherName = tagged(0, true, der(unknownID), der(tagged(0, true, der("x"))))
	rsaKey    = sync.OnceValue(func() *rsa.PrivateKey { return pki.Must(rsa.GenerateKey(rand.Reader, 1024)) })
)

func traits() []trait {
	uri := tagged(6, false, []byte("http://example.com/crl"))
	distributionPoints := [][]asn1.RawValue{{tagged(0, true, der(tagged(0, true, der(uri))))}}
	qualifiers := []any{[]any{asn1.ObjectIdentifier{1, 3, 6, 1, 5, 5, 7, 2, 1}, "x"}}
	anyPolicy := asn1.ObjectIdentifier{2, 5, 29, 32, 0}
	return []trait{
		{"nothing special", func(*pki.Draft) {}},
		{"expired", pki.Expired},
		{"not yet valid", pki.Future},
		{"version 1", func(d *pki.Draft) { d.Version1 = true }},
		{"version 1, expired", func(d *pki.Draft) { pki.Version1(d); pki.Expired(d) }},
		{"no basic constraints", func(d *pki.Draft) { d.BasicConstraintsValid, d.IsCA, d.MaxPathLen = false, false, 0 }},
		{"CA:FALSE", func(d *pki.Draft) { d.BasicConstraintsValid, d.IsCA, d.MaxPathLen = true, false, 0 }},
		{"path length 0", pathLength(0)},
		{"path length 1", pathLength(1)},
		{"digitalSignature", keyUsage(x509.KeyUsageDigitalSignature)},
		{"keyEncipherment", keyUsage(x509.KeyUsageKeyEncipherment)},
		{"keyCertSign", keyUsage(x509.KeyUsageCertSign)},
		{"empty key usage", pki.Extension(standardID(15), true, asn1.BitString{Bytes: []byte{0}, BitLength: 8})},
		{"serverAuth", extendedUsage(x509.ExtKeyUsageServerAuth)},
		{"clientAuth", extendedUsage(x509.ExtKeyUsageClientAuth)},
		{"codeSigning", extendedUsage(x509.ExtKeyUsageCodeSigning)},
		{"anyExtendedKeyUsage", extendedUsage(x509.ExtKeyUsageAny)},
		{"server gated crypto", extendedUsage(x509.ExtKeyUsageMicrosoftServerGatedCrypto)},
		{"nsCertType client", netscapeType(0x80)},
		{"nsCertType server", netscapeType(0x40)},
		{"unknown extension", pki.Extension(unknownID, false, 1)},
		{"unknown critical extension", pki.Extension(unknownID, true, 1)},
		{"critical CRL distribution points", pki.Extension(standardID(31), true, distributionPoints)},
		{"critical otherName", pki.Extension(standardID(17), true, []asn1.RawValue{otherName})},
		{"critical policy", pki.Extension(standardID(32), true, []any{[]any{unknownID}})},
		{"critical policy with qualifier", pki.Extension(standardID(32), true, []any{[]any{anyPolicy, qualifiers}})},
		{"policy with qualifier", pki.Extension(standardID(32), false, []any{[]any{anyPolicy, qualifiers}})},
		{"explicit policy required", pki.Extension(standardID(36), true, []any{tagged(0, false, []byte{0})})},
		{"SHA-1", func(d *pki.Draft) { d.SignatureAlgorithm = x509.ECDSAWithSHA1 }},
		{"SHA-512", func(d *pki.Draft) { d.SignatureAlgorithm = x509.ECDSAWithSHA512 }},
		{"RSA 1024", pki.WithKey(rsaKey())},
		{"P-224", pki.WithKey(pki.Must(ecdsa.GenerateKey(elliptic.P224(), rand.Reader)))},
		{"P-521", pki.WithKey(pki.Must(ecdsa.GenerateKey(elliptic.P521(), rand.Reader)))},
		{"Ed25519", pki.WithKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))},
		{"issuer in UTF8String", issuerName(asn1.TagUTF8String, func(name string) string { return name })},
		{"issuer in capitals", issuerName(asn1.TagPrintableString, strings.ToUpper)},
		{"issuer with blanks", issuerName(asn1.TagPrintableString, func(name string) string { return " " + name })},
		{"issuer in IA5String", issuerName(asn1.TagIA5String, func(name string) string { return name })},
		{"another authority key id", pki.Extension(standardID(35), false, []any{tagged(0, false, []byte{1})})},
		{"another authority serial", authoritySerial(func(*pki.Draft) *big.Int { return big.NewInt(7) })},
		{"the authority serial", authoritySerial(func(d *pki.Draft) *big.Int {
			d.SerialNumber = big.NewInt(8) // a self-signed draft is its own issuer
			return d.Issuer.SerialNumber
		})},
	}
}

// issuerName writes the common name of the issuer in another way than the issuer does.
func issuerName(tag int, change func(string) string) pki.Option {
	return func(d *pki.Draft) {
		value := asn1.RawValue{Tag: tag, Bytes: []byte(change(d.Issuer.Subject.CommonName))}
		d.Issuer = new(*d.Issuer)
		d.Issuer.RawSubject = der(pkix.RDNSequence{{{Type: asn1.ObjectIdentifier{2, 5, 4, 3}, Value: value}}})
	}
}

// authoritySerial names the certificate of the issuer by its serial number, as OpenSSL's issuer:always does.
func authoritySerial(serial func(*pki.Draft) *big.Int) pki.Option {
	return func(d *pki.Draft) {
		id := struct {
			Issuer asn1.RawValue
			Serial *big.Int `asn1:"tag:2"`
		}{tagged(1, true, der(directory("root"))), serial(d)}
		pki.Extension(standardID(35), false, id)(d)
	}
}

// linkCases gives each trait to each link of a chain, and to a certificate that is itself trusted.
func linkCases() (cases []chainCase) {
	for _, t := range traits() {
		add := func(link string, chain, trust []*pki.Certificate) {
			cases = append(cases, chainCase{name: link + ": " + t.name, chain: chain, trust: trust})
		}
		root := pki.Root("root")
		sub := root.IssueCA("sub")
		leaf := sub.Issue(testHost, forTestHost, t.option)
		add("leaf", list(leaf, sub), list(root))
		add("trusted leaf", list(leaf, sub), list(leaf))

		self := pki.SelfSigned(testHost, forTestHost, t.option)
		add("trusted self-signed", list(self), list(self))
		add("unknown self-signed", list(self), list(root))

		sub = root.IssueCA("sub", t.option)
		leaf = sub.Issue(testHost, forTestHost)
		add("intermediate", list(leaf, sub), list(root))
		add("intermediate out of order", list(leaf, root, sub), list(root))
		add("trusted intermediate", list(leaf, sub), list(sub))

		root = pki.Root("root", t.option)
		sub = root.IssueCA("sub")
		leaf = sub.Issue(testHost, forTestHost)
		add("root", list(leaf, sub), list(root))
		add("sent root", list(leaf, sub, root), list(root))
	}
	return cases
}

func directory(organization string) asn1.RawValue {
	return tagged(4, true, der(pkix.Name{Organization: []string{organization}}.ToRDNSequence()))
}

// subtrees returns name constraints with one permitted (0) or excluded (1) subtree.
func subtrees(critical bool, kind int, base asn1.RawValue) pki.Option {
	return pki.Extension(standardID(30), critical, []any{tagged(kind, true, der([]any{base}))})
}

// constraintCases combines name constraints of the root or the intermediate CA with names of the leaf.
func constraintCases() (cases []chainCase) {
	dns := func(name string) asn1.RawValue { return tagged(2, false, []byte(name)) }
	network := tagged(7, false, net.IP{10, 0, 0, 0}, net.IP{255, 0, 0, 0})
	constraints := []trait{
		{"permits example.com", subtrees(true, 0, dns("example.com"))},
		{"permits .example.com", subtrees(true, 0, dns(".example.com"))},
		{"permits example.org", subtrees(true, 0, dns("example.org"))},
		{"permits example.org, not critical", subtrees(false, 0, dns("example.org"))},
		{"excludes example.com", subtrees(true, 1, dns("example.com"))},
		{"permits 10/8", subtrees(true, 0, network)},
		{"excludes 10/8", subtrees(true, 1, network)},
		{"permits mail of example.org", subtrees(true, 0, tagged(1, false, []byte("example.org")))},
		{"permits O=ours", subtrees(true, 0, directory("ours"))},
		{"permits O=ours, not critical", subtrees(false, 0, directory("ours"))},
		{"excludes O=ours, not critical", subtrees(false, 1, directory("ours"))},
		{"permits an otherName", subtrees(true, 0, otherName)},
		{"permits an otherName, not critical", subtrees(false, 0, otherName)},
	}
	mail := pkix.AttributeTypeAndValue{Type: asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 1}, Value: "a@example.com"}
	secondName := tagged(0, true, der(unknownID), der(tagged(0, true, der("y"))))
	names := []trait{
		{"a DNS name", forTestHost},
		{"a common name", pki.Hosts()},
		{"10.0.0.1", pki.Hosts(testHost, "10.0.0.1")},
		{"::1", pki.Hosts(testHost, "::1")},
		{"that otherName", pki.Extension(standardID(17), false, []asn1.RawValue{dns(testHost), otherName})},
		{"another otherName", pki.Extension(standardID(17), false, []asn1.RawValue{dns(testHost), secondName})},
		{"O=Ours", func(d *pki.Draft) { d.Subject.Organization = []string{"Ours"} }},
		{"a mail address", func(d *pki.Draft) { d.Subject.ExtraNames = append(d.Subject.ExtraNames, mail) }},
	}
	for _, c := range constraints {
		for _, n := range names {
			root := pki.Root("root")
			sub := root.IssueCA("sub", c.option)
			cases = append(cases, chainCase{
				name:  fmt.Sprintf("intermediate %s: leaf with %s", c.name, n.name),
				chain: list(sub.Issue(testHost, n.option), sub), trust: list(root),
			})
		}
		root := pki.Root("root", c.option)
		cases = append(cases, chainCase{
			name: "root " + c.name, chain: list(root.Issue(testHost, forTestHost)), trust: list(root),
		})
	}
	return cases
}

// descend returns a leaf and the intermediate CAs between it and a root.
func descend(root *pki.Certificate, intermediates int) (chain []*pki.Certificate) {
	issuer := root
	for i := range intermediates {
		issuer = issuer.IssueCA(fmt.Sprint("sub ", i))
		chain = slices.Insert(chain, 0, issuer)
	}
	return slices.Insert(chain, 0, issuer.Issue(testHost, forTestHost))
}

// issueWithSalt signs a leaf with RSA-PSS. By default, OpenSSL 3.0 takes the longest salt that fits the key.
func issueWithSalt(ca *pki.Certificate, length int) *pki.Certificate {
	c := ca.Issue(testHost, forTestHost, func(d *pki.Draft) { d.SignatureAlgorithm = x509.SHA256WithRSAPSS })
	withSalt := func(b []byte) []byte {
		return bytes.ReplaceAll(b, der(tagged(2, true, der(sha256.Size))), der(tagged(2, true, der(length))))
	}
	digest := sha256.Sum256(withSalt(c.RawTBSCertificate))
	signature := pki.Must(ca.Key.Sign(rand.Reader, digest[:], &rsa.PSSOptions{SaltLength: length, Hash: crypto.SHA256}))
	c.Certificate = pki.Must(x509.ParseCertificate(bytes.Replace(withSalt(c.Raw), c.Signature, signature, 1)))
	return c
}

// shapeCases has chains in another order, and with missing, spare, renewed or cross-signed CAs.
func shapeCases() (cases []chainCase) {
	add := func(name string, chain []*pki.Certificate, trust ...*pki.Certificate) {
		cases = append(cases, chainCase{name: name, chain: chain, trust: trust})
	}
	root, other, old := pki.Root("root"), pki.Root("other"), pki.Root("old", pki.Expired)
	sub := root.IssueCA("sub")
	leaf, direct := sub.Issue(testHost, forTestHost), root.Issue(testHost, forTestHost)
	add("no intermediate", list(leaf), root)
	add("intermediate only in the trust store", list(leaf), root, sub)
	add("unknown root", list(leaf, sub, root), other)
	add("unknown expired root", list(old.Issue(testHost, forTestHost), old), root)
	add("leaf twice", list(leaf, leaf, sub), root)
	add("intermediate twice", list(leaf, sub, sub), root)
	add("spare CA in the middle", list(leaf, other, sub), root)
	add("spare CA at the end", list(leaf, sub, other), root)
	add("spare expired CA at the end", list(leaf, sub, old), root)
	add("spare expired CA in the trust store", list(leaf, sub), old, root)
	add("trusted certificate after an unknown leaf", list(other.Issue(testHost, forTestHost), root), root)
	add("signed by a trusted leaf", list(direct.Issue(testHost, forTestHost), direct), direct)
	add("signed by a leaf", list(direct.Issue(testHost, forTestHost), direct), root)

	namesake := pki.Root("root")
	add("namesake of the root in the trust store", list(leaf, sub), namesake)
	add("root and its namesake in the trust store", list(leaf, sub), namesake, root)
	add("namesake of the root at the end", list(leaf, sub, namesake), root)
	add("namesake of the intermediate first", list(leaf, root.IssueCA("sub"), sub), root)
	add("expired namesake trusted", list(leaf, sub), pki.Root("root", pki.Expired))

	oldRoot := pki.Root("root", pki.WithKey(root.Key), pki.Expired)
	oldSub := root.IssueCA("sub", pki.WithKey(sub.Key), pki.Expired)
	add("renewed root, the old one sent", list(leaf, sub, oldRoot), root)
	add("renewed root, the old one trusted", list(leaf, sub, root), oldRoot)
	add("renewed root, both trusted", list(leaf, sub), oldRoot, root)
	add("renewed intermediate, the old one first", list(leaf, oldSub, sub), root)
	add("renewed intermediate, the old one last", list(leaf, sub, oldSub), root)
	add("renewed intermediate trusted, the old one sent", list(leaf, oldSub), sub)
	for name, option := range map[string]pki.Option{"CA": pki.AsCA, "leaf": forTestHost} {
		first := pki.SelfSigned(testHost, forTestHost, option)
		again := pki.SelfSigned(testHost, forTestHost, option, pki.WithKey(first.Key))
		add("renewed self-signed "+name+", the old one trusted", list(again), first)
	}

	resigned := pki.Root("root", pki.WithKey(root.Key))
	bound := root.Issue(testHost, forTestHost, pki.IssuerAlways)
	add("re-signed root, the new one trusted", list(bound), resigned)
	add("re-signed root, the old one sent", list(bound, root), resigned)
	add("re-signed root, both trusted", list(bound), resigned, root)

	rsaRoot := pki.Root("root", pki.WithKey(rsaKey()))
	add("RSA-PSS, a salt as long as the hash", list(issueWithSalt(rsaRoot, sha256.Size)), rsaRoot)
	add("RSA-PSS, the longest salt", list(issueWithSalt(rsaRoot, rsaKey().Size()-sha256.Size-2)), rsaRoot)

	constrained := root.IssueCA("sub", func(d *pki.Draft) { d.PermittedDNSDomains = []string{"example.com"} })
	urn := func(d *pki.Draft) { d.URIs = []*url.URL{{Scheme: "urn", Opaque: "example:node"}} }
	withURN := list(constrained.Issue(testHost, forTestHost, urn), constrained)
	add("URN below a constrained intermediate", withURN, root)
	add("URN below a constrained intermediate that is trusted", withURN, root, constrained)

	cross := other.IssueCA("root", pki.WithKey(root.Key))
	oldCross := other.IssueCA("root", pki.WithKey(root.Key), pki.Expired)
	add("cross-signed, the signer trusted", list(leaf, sub, cross), other)
	add("cross-signed, the root trusted", list(leaf, sub, cross), root)
	add("cross-signed after the root, the signer trusted", list(leaf, sub, root, cross), other)
	add("expired cross-signed, the signer trusted", list(leaf, sub, oldCross), other)
	add("expired cross-signed, both trusted", list(leaf, sub, oldCross), other, root)
	add("cross-signed by an expired root", list(leaf, sub, old.IssueCA("root", pki.WithKey(root.Key))), old)

	short := root.IssueCA("short", pathLength(0))
	below, newKey := short.IssueCA("below"), short.IssueCA("short")
	add("path too long", list(below.Issue(testHost, forTestHost), below, short), root)
	add("new key of a CA with path length 0", list(newKey.Issue(testHost, forTestHost), newKey, short), root)
	for _, n := range []int{5, 6, 7, 9, 10} {
		chain := descend(root, n)
		add(fmt.Sprint(n, " intermediates"), chain, root)
		chain = slices.Clone(chain)
		slices.Reverse(chain[1:])
		add(fmt.Sprint(n, " intermediates in reverse"), chain, root)
	}
	return cases
}

// hostCases combines the hosts that a client connects to with the names in a certificate.
func hostCases() (cases []chainCase) {
	root := pki.Root("root")
	add := func(host, name string, options ...pki.Option) {
		cases = append(cases, chainCase{
			name: fmt.Sprintf("host %s: %s", host, name), host: host,
			chain: list(root.Issue("node", options...)), trust: list(root),
		})
	}
	commonName := func(name string) pki.Option { return func(d *pki.Draft) { d.Subject.CommonName = name } }
	for _, host := range []string{
		"kafka", "kafka.", "kafka.example", "kafka.example.", "KAFKA.Example", "kafka-1.example", "1.example", "a.1",
		"kafka_1", "kafka_1.example", "-kafka.example", "kafka-.example", "a..example", "xn--bcher-kva.example",
		strings.Repeat("a", 63) + ".example", strings.Repeat("a", 64) + ".example", "10.0.0.1", "::1",
	} {
		add(host, "its alternative name", pki.Hosts(host))
		add(host, "its common name", commonName(host))
		add(host, "another name", forTestHost)
		add(host, "another name, any is accepted", forTestHost)
		cases[len(cases)-1].anyName = true
	}
	for _, pattern := range []string{
		"kafka-1.a.example", "KAFKA-1.A.example", "*.a.example", "*.example", "*.*.example", "kafka-1.*.example",
		"kafka-*.a.example", "*-1.a.example", "k*a*.a.example", "broker-*.a.example", "kafka-1*.a.example", "*",
	} {
		add("kafka-1.a.example", "alternative name "+pattern, pki.Hosts(pattern))
		add("kafka-1.a.example", "common name "+pattern, commonName(pattern))
	}
	add("kafka", "alternative name *", pki.Hosts("*"))
	add("kafka", "alternative name kafka*", pki.Hosts("kafka*"))
	add("a.example", "alternative name *.a.example", pki.Hosts("*.a.example"))
	add("kafka.example.", "alternative name without the dot", pki.Hosts("kafka.example"))
	add("kafka", "common name beside a DNS name", commonName("kafka"), forTestHost)
	add("kafka", "common name beside an address", commonName("kafka"), pki.Hosts("10.0.0.1"))
	add("10.0.0.1", "the address as a DNS name", func(d *pki.Draft) { d.DNSNames = []string{"10.0.0.1"} })
	for _, host := range []string{"first", "last"} {
		add(host, "two common names", func(d *pki.Draft) {
			id := asn1.ObjectIdentifier{2, 5, 4, 3}
			d.Subject.ExtraNames = []pkix.AttributeTypeAndValue{{Type: id, Value: "first"}, {Type: id, Value: "last"}}
		})
	}
	return cases
}
