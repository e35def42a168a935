package pki

import (
	"crypto/sha1"
	"crypto/subtle"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/binary"
	"slices"
)

// Password protects the stores of JKS.
const Password = "changeit"

// JKS returns a key store with the key of each certificate. Java tries up to 15 keys of one type in this order.
func JKS(keys ...*Certificate) string {
	var password []byte // in UTF-16
	for _, letter := range []byte(Password) {
		password = append(password, 0, letter)
	}
	number := func(n int) []byte { return binary.BigEndian.AppendUint32(nil, uint32(n)) }
	const version, keyTag = 2, 1
	store := slices.Concat([]byte("\xfe\xed\xfe\xed"), number(version), number(len(keys)))
	for i, c := range keys {
		alias := []byte{0, 1, 'a' + byte(i)}
		date := make([]byte, 8)
		key := encryptJKS(Must(x509.MarshalPKCS8PrivateKey(c.Key)), password)
		chain := slices.Concat(number(1), []byte("\x00\x05X.509"), number(len(c.Raw)), c.Raw)
		store = slices.Concat(store, number(keyTag), alias, date, number(len(key)), key, chain)
	}
	return string(store) + string(hash(password, []byte("Mighty Aphrodite"), store))
}

func encryptJKS(key, password []byte) []byte {
	salt := make([]byte, sha1.Size)
	masked := slices.Clone(key)
	mask := salt
	for block := range slices.Chunk(masked, sha1.Size) {
		mask = hash(password, mask)
		subtle.XORBytes(block, block, mask)
	}
	algorithm := pkix.AlgorithmIdentifier{Algorithm: asn1.ObjectIdentifier{1, 3, 6, 1, 4, 1, 42, 2, 17, 1, 1}}
	return Must(asn1.Marshal([]any{algorithm, slices.Concat(salt, masked, hash(password, key))}))
}

func hash(parts ...[]byte) []byte {
	sum := sha1.Sum(slices.Concat(parts...))
	return sum[:]
}
