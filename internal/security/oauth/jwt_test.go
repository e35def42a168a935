package oauth

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"math/big"
	"testing"
)

// Each half of a signature begins with a zero once in 256 times. The test signs until it has seen both.
func TestES256KeepsLeadingZeros(t *testing.T) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	digest := sha256.Sum256(nil)
	for shortR, shortS := false, false; !shortR || !shortS; {
		signature, err := sign(key, digest)
		if err != nil || len(signature) != 64 {
			t.Fatalf("%x, %v", signature, err)
		}
		r := new(big.Int).SetBytes(signature[:32])
		s := new(big.Int).SetBytes(signature[32:])
		if !ecdsa.Verify(&key.PublicKey, digest[:], r, s) {
			t.Fatalf("%x is not valid", signature)
		}
		shortR = shortR || signature[0] == 0
		shortS = shortS || signature[32] == 0
	}
}
