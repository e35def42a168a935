package keystore

import (
	"bytes"
	"crypto/sha1"
	"encoding/binary"
	"errors"
	"unicode/utf16"

	"github.com/twmb/franz-go/pkg/kbin"
)

// The format of JKS and JCEKS. Numbers are big-endian. A text follows its length in two bytes, other data in four.
//
//	magic  version  number of entries
//	1  alias  time  encrypted key  number of certificates  certificates      a key
//	2  alias  time  certificate                                             a trusted certificate
//	SHA-1 of the password, "Mighty Aphrodite" and everything before
//
// A certificate is the text X.509 (in version 2) and its bytes.
const (
	jksMagic   = "\xfe\xed\xfe\xed"
	jceksMagic = "\xce\xce\xce\xce"
	jksKeyTag  = 1
	jksCertTag = 2
)

var errJKS = errors.New("the JKS store is corrupt")

// readJKS reads a store. Without a password it cannot check the integrity of the store.
func readJKS(data []byte, password string) ([]Entry, error) {
	if len(data) < sha1.Size {
		return nil, errJKS
	}
	body, sum := data[:len(data)-sha1.Size], data[len(data)-sha1.Size:]
	r := kbin.Reader{Src: body}
	text := func() string { return string(r.Span(int(r.Uint16()))) }
	field := func() []byte { return r.Span(int(r.Int32())) }
	r.Span(len(jksMagic))
	version := r.Uint32()
	var entries []Entry
	for count := r.Uint32(); count > 0 && r.Ok(); count-- {
		tag := r.Uint32()
		e := Entry{Alias: text()}
		r.Int64() // the time
		certificates := uint32(1)
		switch tag {
		case jksKeyTag:
			e.Key, e.Encrypted = field(), true
			certificates = r.Uint32()
		case jksCertTag:
		default:
			return nil, errors.New("it is corrupt, or it is a JCEKS store with a secret key, which is not supported")
		}
		for ; certificates > 0 && r.Ok(); certificates-- {
			if version > 1 {
				text()
			}
			e.Chain = append(e.Chain, field())
		}
		entries = append(entries, e)
	}
	if !r.Ok() || len(r.Src) > 0 {
		return nil, errJKS
	}
	want := sha1.Sum(append(append(utf16Bytes(password), "Mighty Aphrodite"...), body...))
	if password != "" && !bytes.Equal(want[:], sum) {
		return nil, ErrPassword
	}
	return entries, nil
}

// decryptJKS decrypts a key. Its data is 20 bytes of salt, the key XOR a chain of hashes, each the SHA-1 of the
// password and the hash before, and the SHA-1 of the password and the key.
func decryptJKS(encrypted []byte, password string) ([]byte, error) {
	if len(encrypted) < 2*sha1.Size {
		return nil, errJKS
	}
	secret := utf16Bytes(password)
	end := len(encrypted) - sha1.Size
	hash, masked, sum := encrypted[:sha1.Size], encrypted[sha1.Size:end], encrypted[end:]
	plain := make([]byte, len(masked))
	for i := range masked {
		if i%sha1.Size == 0 {
			next := sha1.Sum(append(bytes.Clone(secret), hash...))
			hash = next[:]
		}
		plain[i] = masked[i] ^ hash[i%sha1.Size]
	}
	if want := sha1.Sum(append(bytes.Clone(secret), plain...)); !bytes.Equal(want[:], sum) {
		return nil, ErrPassword
	}
	return plain, nil
}

// utf16Bytes returns a password in UTF-16.
func utf16Bytes(password string) []byte {
	out, _ := binary.Append(nil, binary.BigEndian, utf16.Encode([]rune(password))) // the type has a fixed size
	return out
}
