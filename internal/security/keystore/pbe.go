package keystore

import (
	"bytes"
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"crypto/des"
	"crypto/md5"
	"crypto/pbkdf2"
	"crypto/rc4"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/asn1"
	"fmt"
	"hash"
	"slices"
)

// Password-based encryption, as keytool and openssl use it for keys and stores. Most of it is weak, and only read here.
const (
	pbeMD5DES   = "1.2.840.113549.1.5.3" // RFC 8018
	pbkdf2OID   = "1.2.840.113549.1.5.12"
	pbes2       = "1.2.840.113549.1.5.13"
	pbmac1      = "1.2.840.113549.1.5.14"
	pbeRC4      = "1.2.840.113549.1.12.1.1" // RFC 7292, appendix C
	pbeShortRC4 = "1.2.840.113549.1.12.1.2"
	pbe3DES     = "1.2.840.113549.1.12.1.3"
	pbeRC2      = "1.2.840.113549.1.12.1.5"
	pbeShortRC2 = "1.2.840.113549.1.12.1.6"
	pbeJKS      = "1.3.6.1.4.1.42.2.17.1.1"
	pbeJCEKS    = "1.3.6.1.4.1.42.2.19.1"
)

// maxIterations limits the time that a corrupt key can take to some seconds.
const maxIterations = 1 << 24

// algorithm is an AlgorithmIdentifier.
type algorithm struct {
	ID         asn1.ObjectIdentifier
	Parameters asn1.RawValue `asn1:"optional"`
}

// UnsupportedAlgorithmError has the object identifier of an algorithm that this package lacks.
type UnsupportedAlgorithmError string

func (u UnsupportedAlgorithmError) Error() string {
	return fmt.Sprintf("it is protected with algorithm %s, which is not supported", string(u))
}

// hash returns the hash function of a digest or an HMAC. The default is SHA-1.
func (a algorithm) hash() (func() hash.Hash, error) {
	switch a.ID.String() {
	case "", "1.3.14.3.2.26", "1.2.840.113549.2.7":
		return sha1.New, nil
	case "2.16.840.1.101.3.4.2.4", "1.2.840.113549.2.8":
		return sha256.New224, nil
	case "2.16.840.1.101.3.4.2.1", "1.2.840.113549.2.9":
		return sha256.New, nil
	case "2.16.840.1.101.3.4.2.2", "1.2.840.113549.2.10":
		return sha512.New384, nil
	case "2.16.840.1.101.3.4.2.3", "1.2.840.113549.2.11":
		return sha512.New, nil
	case "2.16.840.1.101.3.4.2.5", "1.2.840.113549.2.12":
		return sha512.New512_224, nil
	case "2.16.840.1.101.3.4.2.6", "1.2.840.113549.2.13":
		return sha512.New512_256, nil
	}
	return nil, UnsupportedAlgorithmError(a.ID.String())
}

// unmarshal hides the errors of package asn1, which are about Go's types.
func unmarshal[T any](der []byte, target *T) error {
	if _, err := asn1.Unmarshal(der, target); err != nil {
		return ErrCorrupt
	}
	return nil
}

// decrypt returns ErrPassword if it detects a wrong password.
func (a algorithm) decrypt(data []byte, password string) ([]byte, error) {
	id := a.ID.String()
	switch id {
	case pbes2:
		return a.decryptPBES2(data, password)
	case pbeJKS:
		return decryptJKS(data, password)
	}
	var s salting
	if unmarshal(a.Parameters.FullBytes, &s) != nil || s.Iterations < 1 || s.Iterations > maxIterations {
		return nil, ErrCorrupt
	}
	sizeBytes := map[string]int{pbeRC4: 16, pbeShortRC4: 5, pbe3DES: 24, pbeRC2: 16, pbeShortRC2: 5}[id]
	key := s.pkcs12Key(sha1.New, password, forKey, sizeBytes)
	switch id {
	case pbe3DES:
		return decryptCBC(des.NewTripleDESCipher, key, s.pkcs12Key(sha1.New, password, forIV, 8), data)
	case pbeRC2, pbeShortRC2:
		return decryptCBC(newRC2, key, s.pkcs12Key(sha1.New, password, forIV, 8), data)
	case pbeRC4, pbeShortRC4:
		return decryptRC4(key, data)
	case pbeMD5DES:
		key = s.repeat(md5.New(), append([]byte(password), s.Salt...), nil)
		return decryptCBC(des.NewCipher, key[:8], key[8:], data)
	case pbeJCEKS:
		half, secret := len(s.Salt)/2, []byte(password)
		key = append(s.repeat(md5.New(), s.Salt[:half], secret), s.repeat(md5.New(), s.Salt[half:], secret)...)
		return decryptCBC(des.NewTripleDESCipher, key[:24], key[24:], data)
	}
	return nil, UnsupportedAlgorithmError(id)
}

func (a algorithm) decryptPBES2(data []byte, password string) ([]byte, error) {
	var scheme struct{ Derivation, Encryption algorithm }
	if err := unmarshal(a.Parameters.FullBytes, &scheme); err != nil {
		return nil, err
	}
	const aesCBC = "2.16.840.1.101.3.4.1."
	sizeBytes, ok := map[string]int{aesCBC + "2": 16, aesCBC + "22": 24, aesCBC + "42": 32}[scheme.Encryption.ID.String()]
	if !ok {
		return nil, UnsupportedAlgorithmError(scheme.Encryption.ID.String())
	}
	key, err := scheme.Derivation.pbkdf2(password, sizeBytes)
	if err != nil {
		return nil, err
	}
	return decryptCBC(aes.NewCipher, key, scheme.Encryption.Parameters.Bytes, data)
}

// pbkdf2 derives a key. If sizeBytes is 0, the parameters have its size.
func (a algorithm) pbkdf2(password string, sizeBytes int) ([]byte, error) {
	if a.ID.String() != pbkdf2OID {
		return nil, UnsupportedAlgorithmError(a.ID.String())
	}
	var p struct {
		Salt       []byte
		Iterations int
		SizeBytes  int       `asn1:"optional"`
		HMAC       algorithm `asn1:"optional"`
	}
	err := unmarshal(a.Parameters.FullBytes, &p)
	sizeBytes = cmp.Or(sizeBytes, p.SizeBytes)
	if err != nil || p.Iterations < 1 || p.Iterations > maxIterations || sizeBytes < 16 || sizeBytes > sha512.Size {
		return nil, ErrCorrupt
	}
	newHash, err := p.HMAC.hash()
	if err != nil {
		return nil, err
	}
	return pbkdf2.Key(newHash, password, p.Salt, p.Iterations, sizeBytes)
}

func decryptCBC(newCipher func([]byte) (cipher.Block, error), key, iv, data []byte) ([]byte, error) {
	block, err := newCipher(key)
	if err != nil || len(iv) != block.BlockSize() || len(data) == 0 || len(data)%len(iv) != 0 {
		return nil, ErrCorrupt
	}
	plain := make([]byte, len(data))
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(plain, data)
	padding := plain[len(plain)-1]
	plain, ok := bytes.CutSuffix(plain, bytes.Repeat([]byte{padding}, int(padding)))
	if !ok || padding == 0 {
		return nil, ErrPassword
	}
	return plain, nil
}

func decryptRC4(key, data []byte) ([]byte, error) {
	stream, err := rc4.NewCipher(key)
	if err != nil {
		return nil, err
	}
	plain := make([]byte, len(data))
	stream.XORKeyStream(plain, data)
	return plain, nil
}

// salting has the parameters of the key derivations before PBKDF2.
type salting struct {
	Salt       []byte
	Iterations int
}

// repeat hashes start, and then each result. suffix follows each of them.
func (s salting) repeat(h hash.Hash, start, suffix []byte) []byte {
	sum := bytes.Clone(start)
	for range s.Iterations {
		h.Reset()
		h.Write(sum)
		h.Write(suffix)
		sum = h.Sum(sum[:0])
	}
	return sum
}

// The purposes of pkcs12Key.
const (
	forKey byte = iota + 1
	forIV
	forMAC
)

// NullPassword stands for the empty password of those tools that encode it without a terminator.
const NullPassword = "\x00"

// pkcs12Key is the key derivation of RFC 7292, appendix B.2.
func (s salting) pkcs12Key(newHash func() hash.Hash, password string, purpose byte, sizeBytes int) []byte {
	h := newHash()
	width := h.BlockSize()
	fill := func(b []byte) []byte { // repeats b up to the end of a block
		blocks := make([]byte, (len(b)+width-1)/width*width)
		for i := range blocks {
			blocks[i] = b[i%len(b)]
		}
		return blocks
	}
	input := slices.Concat(fill([]byte{purpose}), fill(s.Salt))
	if password != NullPassword {
		input = append(input, fill(utf16Bytes(password+"\x00"))...)
	}
	var key []byte
	for len(key) < sizeBytes {
		sum := s.repeat(h, input, nil)
		key = append(key, sum...)
		for block := range slices.Chunk(input[width:], width) {
			carry := 1
			for i, b := range slices.Backward(fill(sum)) {
				carry += int(block[i]) + int(b)
				block[i], carry = byte(carry), carry>>8
			}
		}
	}
	return key[:sizeBytes]
}
