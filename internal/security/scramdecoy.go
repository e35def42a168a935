package security

import (
	"bytes"
	"cmp"
	"crypto/hmac"
	cryptorand "crypto/rand"
	"crypto/sha256"
	"math/big"
	"math/rand/v2"
	"slices"
	"sync"
)

// A SCRAM server sends a user's salt and iterations before the client has proved anything. Unlike Kafka 4.4.0, which
// refuses an unknown name at that step, a listener sends a decoy, so that a client cannot find out which users exist.

// SaltShape is what a challenge shows about the tool that has created a credential.
type SaltShape struct {
	iterations int
	saltBytes  int // of a binary salt, or textSalt
}

// textSalt stands for the salts of Kafka's tools, which are a random number of textSaltBits in base 36.
const (
	textSalt     = -1
	textSaltBits = 130
)

// ShapeOf returns the shape of a credential.
func ShapeOf(salt []byte, iterations int) SaltShape {
	isNoDigit := func(r rune) bool { return (r < '0' || r > '9') && (r < 'a' || r > 'z') }
	if len(salt) >= 20 && len(salt) <= 26 && !bytes.ContainsFunc(salt, isNoDigit) { // the number has no leading zeros
		return SaltShape{iterations, textSalt}
	}
	return SaltShape{iterations, len(salt)}
}

// MaxShapes is how many users a caller of Decoy needs to look at. It bounds the work for an unauthenticated client.
const MaxShapes = 100

// processSecret stands in for a secret that the cluster's nodes share.
var processSecret = sync.OnceValue(func() []byte { return []byte(cryptorand.Text()) })

// Decoy returns the salt and the iterations for a name that has no credential. The same arguments give the same result.
//
// shapes are those of real users of the mechanism, in any order. Each is as frequent among the decoys as in that list.
// Without any, a decoy looks like a credential from Kafka's tools.
//
// No client may know the secret, or it could compute the decoys. Nor may the secret come from a password, which a
// client could then guess offline. If it is nil, the decoys last as long as the process.
func Decoy(secret []byte, mechanism, user string, shapes []SaltShape) Credential {
	if secret == nil {
		secret = processSecret()
	}
	mac := hmac.New(sha256.New, secret)
	mac.Write([]byte(mechanism + "\x00" + user))
	random := rand.NewChaCha8([32]byte(mac.Sum(nil)))

	shape := shapeAt(shapes, uint32(random.Uint64()))
	if shape.saltBytes != textSalt {
		salt := make([]byte, shape.saltBytes)
		random.Read(salt)
		return Credential{Salt: salt, Iterations: shape.iterations}
	}
	var bits [32]byte
	random.Read(bits[:])
	number := new(big.Int).SetBytes(bits[:])
	number.Rsh(number, uint(8*len(bits)-textSaltBits))
	return Credential{Salt: number.Append(nil, 36), Iterations: shape.iterations}
}

// shapeAt returns the shape at the fraction position/2^32 of the sorted list. A real user keeps its shape when another
// user is added, and in this way most decoys do too.
func shapeAt(shapes []SaltShape, position uint32) SaltShape {
	if len(shapes) == 0 {
		return SaltShape{4096, textSalt}
	}
	shapes = slices.Clone(shapes)
	slices.SortFunc(shapes, func(a, b SaltShape) int {
		return cmp.Or(cmp.Compare(a.iterations, b.iterations), cmp.Compare(a.saltBytes, b.saltBytes))
	})
	return shapes[uint64(position)*uint64(len(shapes))>>32]
}
