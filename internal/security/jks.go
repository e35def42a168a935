package security

import (
	"bytes"
	"crypto/sha1"
	"encoding/binary"
	"errors"
	"unicode/utf16"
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
func readJKS(data []byte, password string) ([]entry, error) {
	if len(data) < sha1.Size {
		return nil, errJKS
	}
	body, sum := data[:len(data)-sha1.Size], data[len(data)-sha1.Size:]
	c := jksCursor{rest: body}
	c.number(4) // the magic
	version := c.number(4)
	count := c.number(4)
	var entries []entry
	for i := uint64(0); i < count && c.err == nil; i++ {
		tag := c.number(4)
		e := entry{alias: string(c.bytes(2))}
		c.number(8)
		certificates := uint64(1)
		switch tag {
		case jksKeyTag:
			e.key, e.encrypted = c.bytes(4), true
			certificates = c.number(4)
		case jksCertTag:
		default:
			return nil, errors.New("it is corrupt, or it is a JCEKS store with a secret key, which is not supported")
		}
		for j := uint64(0); j < certificates && c.err == nil; j++ {
			if version > 1 {
				c.bytes(2)
			}
			e.chain = append(e.chain, c.bytes(4))
		}
		entries = append(entries, e)
	}
	if c.err != nil || len(c.rest) > 0 {
		return nil, errJKS
	}
	want := sha1.Sum(append(append(utf16Bytes(password), "Mighty Aphrodite"...), body...))
	if password != "" && !bytes.Equal(want[:], sum) {
		return nil, errPassword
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
		return nil, errPassword
	}
	return plain, nil
}

// utf16Bytes returns a password in UTF-16.
func utf16Bytes(password string) []byte {
	var out []byte
	for _, unit := range utf16.Encode([]rune(password)) {
		out = binary.BigEndian.AppendUint16(out, unit)
	}
	return out
}

// jksCursor reads a store, and remembers if it ended too early.
type jksCursor struct {
	rest []byte
	err  error
}

func (c *jksCursor) take(n uint64) []byte {
	if c.err != nil || n > uint64(len(c.rest)) {
		c.err, c.rest = errJKS, nil
		return nil
	}
	b := c.rest[:n]
	c.rest = c.rest[n:]
	return b
}

func (c *jksCursor) number(size uint64) uint64 {
	var n uint64
	for _, b := range c.take(size) {
		n = n<<8 | uint64(b)
	}
	return n
}

// bytes reads a length and as many bytes.
func (c *jksCursor) bytes(lengthSize uint64) []byte { return c.take(c.number(lengthSize)) }
