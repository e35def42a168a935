package oauth

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/google/uuid"
)

// claims are the parts of a JWT (RFC 7519) that say why a node may reject it. They are not verified.
type claims struct {
	Audience any     `json:"aud"` // a string or a list
	Issuer   string  `json:"iss"`
	Expiry   float64 `json:"exp"` // seconds since the Unix epoch; 0: not known
	signed   bool
}

// readClaims returns no claims for a token that is not a JWT.
func readClaims(token string) (c claims) {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return claims{}
	}
	payload, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(parts[1], "="))
	if err != nil || json.Unmarshal(payload, &c) != nil {
		return claims{}
	}
	c.signed = parts[2] != ""
	return c
}

func (c claims) end() time.Time { return time.Unix(int64(c.Expiry), 0) }

func (c claims) audience() string {
	if c.Audience == nil {
		return ""
	}
	return strings.Trim(fmt.Sprint(c.Audience), "[]")
}

// encode returns the part of a JWT that is signed.
func encode(header, payload map[string]any) (string, error) {
	var parts []string
	for _, part := range []map[string]any{header, payload} {
		text, err := json.Marshal(part)
		if err != nil {
			return "", err
		}
		parts = append(parts, base64.RawURLEncoding.EncodeToString(text))
	}
	return strings.Join(parts, "."), nil
}

// Unsecured returns a source of tokens that have these claims, and no signature.
func Unsecured(given map[string]any, lifetime time.Duration) Source {
	return func(context.Context) (string, error) {
		now := time.Now()
		payload := map[string]any{"iat": now.Unix(), "exp": now.Add(lifetime).Unix()}
		maps.Copy(payload, given)
		token, err := encode(map[string]any{"alg": "none"}, payload)
		return token + ".", err
	}
}

// Assertion describes the JWTs with which a client proves its identity to a token server (RFC 7523).
type Assertion struct {
	Key             crypto.PrivateKey // one for which Algorithm has a result
	Header, Payload map[string]any    // the algorithm, the type, the times and the id are added
	Before, After   time.Duration     // it is valid from that long before its creation, until that long after it
	HasID           bool
}

// Algorithm returns the signature algorithm for a key: RS256, ES256, or "" if the key fits neither.
func Algorithm(key crypto.PrivateKey) string {
	switch key := key.(type) {
	case *rsa.PrivateKey:
		return "RS256"
	case *ecdsa.PrivateKey:
		if key.Curve == elliptic.P256() {
			return "ES256"
		}
	}
	return ""
}

// Sign is a Source of new assertions.
func (a Assertion) Sign(context.Context) (string, error) {
	header := map[string]any{}
	maps.Copy(header, a.Header)
	header["alg"] = Algorithm(a.Key)
	header["typ"] = "JWT"

	now := time.Now()
	payload := map[string]any{}
	maps.Copy(payload, a.Payload)
	payload["iat"] = now.Unix()
	payload["nbf"] = now.Add(-a.Before).Unix()
	payload["exp"] = now.Add(a.After).Unix()
	if a.HasID {
		payload["jti"] = uuid.NewString()
	}

	content, err := encode(header, payload)
	if err != nil {
		return "", err
	}
	signature, err := sign(a.Key, sha256.Sum256([]byte(content)))
	return content + "." + base64.RawURLEncoding.EncodeToString(signature), err
}

func sign(key crypto.PrivateKey, digest [sha256.Size]byte) ([]byte, error) {
	if key, ok := key.(*rsa.PrivateKey); ok {
		return rsa.SignPKCS1v15(nil, key, crypto.SHA256, digest[:])
	}
	r, s, err := ecdsa.Sign(rand.Reader, key.(*ecdsa.PrivateKey), digest[:])
	if err != nil {
		return nil, err
	}
	signature := make([]byte, 64) // a JWT has both numbers side by side, not in DER
	r.FillBytes(signature[:32])
	s.FillBytes(signature[32:])
	return signature, nil
}
