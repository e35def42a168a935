package security

import (
	"bytes"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"sync"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/textfile"
	"kstorage/internal/security/keystore"
)

// maxStoreBytes is far more than any store needs.
const maxStoreBytes = 1 << 24

// configuredStore is the undecoded key store or trust store that the settings name, with its password.
type configuredStore struct {
	prefix      string // ssl.truststore or ssl.keystore
	data        []byte
	pem         bool
	password    string // "": none
	passwordKey string // where to set it
	where       string
	source      string // the place of the setting that has the PEM text itself; "" for a file

	// cut is set if a setting ends inside its PEM text. It explains any failure better than the parser does.
	cut *problem.Problem
}

// openStore reads the store that the settings name, nil if there is none. inline is the key of the property that can
// have the PEM text itself.
func openStore(get Lookup, prefix, inline string) (*configuredStore, error) {
	s := &configuredStore{prefix: prefix, passwordKey: prefix + ".password"}
	kind, kindWhere, _ := get(prefix + ".type")
	s.password, _, _ = get(s.passwordKey)
	location, where, located := get(prefix + ".location")
	text, textWhere, inlined := get(inline)
	switch strings.ToUpper(kind) {
	case "", "JKS", "JCEKS", "PKCS12":
	case "PEM":
		s.pem = true
	default:
		return nil, &problem.Problem{
			What:  fmt.Sprintf("%s.type is %q, which is not supported", prefix, kind),
			Where: kindWhere,
			Fix:   "use one of JKS, PKCS12, PEM",
		}
	}
	switch {
	case location != "" && text != "":
		return nil, &problem.Problem{
			What:  fmt.Sprintf("%s.location and %s are both set", prefix, inline),
			Where: where + ", " + textWhere, Source: textWhere,
			Fix: "remove one of them",
		}
	case text != "" && !s.pem:
		return nil, &problem.Problem{
			What:  fmt.Sprintf("%s is set, but %s.type is not PEM", inline, prefix),
			Where: textWhere,
			Fix:   "set " + prefix + ".type=PEM",
		}
	case text != "":
		s.data, s.where, s.source = []byte(text), fmt.Sprintf("%s, %s", inline, textWhere), textWhere
		s.cut = cutPEM(get, inline)
		return s, nil
	case location == "" && (located || inlined): // perhaps from an unset variable; ignoring it could weaken security
		fix := "name the store, or remove the line"
		if !located {
			where = textWhere
			fix += "\n" + fixContinuation
		}
		return nil, &problem.Problem{
			What:  fmt.Sprintf("%s.location or %s is empty", prefix, inline),
			Where: where,
			Fix:   fix,
		}
	case location == "":
		return nil, nil
	}
	s.where = fmt.Sprintf("%s (%s.location, %s)", location, prefix, where)
	read := readStore
	if s.pem {
		read = readPEM
	}
	var err error
	s.data, err = read(location)
	if err != nil {
		return nil, &problem.Problem{
			What:  "cannot read " + prefix + ".location",
			Where: s.where + ": " + disk.Reason(err),
			Fix:   disk.FixRead(err, textfile.Fix(err, "")),
			Err:   err,
		}
	}
	return s, nil
}

func readStore(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxStoreBytes+1))
	if err == nil && len(b) > maxStoreBytes {
		err = fmt.Errorf("it has more than %d bytes", maxStoreBytes)
	}
	return b, err
}

// readPEM is readStore for a file that should be PEM text. A binary store passes, because it is not in a wrong
// encoding, but of a wrong type.
func readPEM(path string) ([]byte, error) {
	raw, err := readStore(path)
	if err != nil {
		return nil, err
	}
	isPEM := bytes.Contains(bytes.ReplaceAll(raw, []byte{0}, nil), []byte("-----BEGIN "))
	if !isPEM {
		return raw, nil
	}
	return textfile.Text(raw)
}

// failed returns an error about the contents of the store.
func (s *configuredStore) failed(err error) error {
	if s.cut != nil {
		return s.cut
	}
	e := &problem.Problem{What: fmt.Sprintf("cannot use %s: %v", s.prefix, err), Where: s.where, Source: s.source}
	switch {
	case errors.Is(err, keystore.ErrPassword) && s.password == "":
		e.Fix = "set " + s.passwordKey
	case errors.Is(err, keystore.ErrPassword):
		e.Fix = "check " + s.passwordKey
	case errors.Is(err, keystore.ErrKeyPassword):
		e.Fix = "check ssl.key.password, or ssl.keystore.password if that is not set"
	case s.pem && errors.As(err, new(keystore.UnsupportedAlgorithmError)):
		e.Fix = "encrypt it again with " + convertKey
	case s.prefix == trustStoreProperty:
		e.Fix = "name a JKS or PKCS12 store"
	case !s.pem && bytes.Contains(s.data, []byte("-----BEGIN ")):
		e.Fix = "it is a PEM file: set " + s.prefix + ".type=PEM"
	}
	return e
}

// fixContinuation is for a value that ends too early, as one does that was pasted over several lines.
const fixContinuation = "if the value has several lines in a properties file, end each but the last with a " +
	"backslash, and leave no blank after it"

// cutPEM returns the problem of a setting whose PEM text lacks its end, or nil.
func cutPEM(get Lookup, key string) *problem.Problem {
	text, where, isSet := get(key)
	isWhole := strings.TrimSpace(text) != "" && strings.Count(text, "-----BEGIN ") <= strings.Count(text, "-----END ")
	if !isSet || isWhole {
		return nil
	}
	return &problem.Problem{What: key + " ends before the line -----END of its PEM text", Where: where, Source: where,
		Fix: fixContinuation}
}

// convertKey writes a key that Kafka on Java 17 reads too, unlike one with AES.
const convertKey = "openssl pkcs8 -topk8 -v1 PBE-SHA1-3DES"

// entries reads the store; of PEM, only the certificates.
func (s *configuredStore) entries() (entries []keystore.Entry, err error) {
	if s.pem {
		for _, der := range pemCertificates(s.data) {
			entries = append(entries, keystore.Entry{Chain: [][]byte{der}})
		}
		return entries, nil
	}
	return keystore.Read(s.data, s.password)
}

// pemBlocks returns the blocks of PEM text. Package encoding/pem needs line breaks, but a property that continues over
// several lines has blanks instead, which Kafka accepts.
func pemBlocks(data []byte) []pem.Block {
	var out []pem.Block
	for _, parts := range pemBlock().FindAllSubmatch(data, -1) {
		text := bytes.Join(bytes.Fields(parts[2]), nil)
		der, _ := base64.StdEncoding.AppendDecode(nil, text) // truncated DER fails to parse later
		out = append(out, pem.Block{Type: string(parts[1]), Bytes: der})
	}
	return out
}

// pemBlock is compiled on first use, because most runs never need it.
var pemBlock = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?s)-----BEGIN ([A-Z0-9 ]+)-----(.*?)-----END `)
})

func pemCertificates(data []byte) (certificates [][]byte) {
	for _, block := range pemBlocks(data) {
		if block.Type == "CERTIFICATE" || block.Type == "X509 CERTIFICATE" {
			certificates = append(certificates, block.Bytes)
		}
	}
	return certificates
}

// pemKey returns the first key, if there is one, with all certificates. PKCS#8 is the only form that Kafka accepts.
func pemKey(data []byte) ([]keystore.Entry, error) {
	for _, block := range pemBlocks(data) {
		switch encrypted := block.Type == "ENCRYPTED PRIVATE KEY"; {
		case encrypted, block.Type == "PRIVATE KEY":
			return []keystore.Entry{{Key: block.Bytes, Encrypted: encrypted, Chain: pemCertificates(data)}}, nil
		case strings.HasSuffix(block.Type, "PRIVATE KEY"):
			return nil, fmt.Errorf("its key is a %s, not one in PKCS#8: convert it with %s", block.Type, convertKey)
		}
	}
	return nil, nil
}
