// Package tokenserver is an OAuth token server for tests. It listens on loopback.
//
//	POST /token   client_credentials with a secret or an assertion, and jwt-bearer
//	GET  /keys    the key that signs the tokens, as a JWKS
//
// A token is for Audience, unless the request has a field audience.
package tokenserver

import (
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math/big"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

const (
	Issuer   = "https://issuer.test"
	Audience = "kafka"
	// Secret is that of every client, with or without URL encoding. It has characters that the encoding changes.
	Secret = "s3cr3t+/="
	// ShortLived is a client whose tokens last only ShortLifetime.
	ShortLived    = "short-lived"
	ShortLifetime = 3 * time.Second
)

// Server serves the same endpoints with and without TLS.
type Server struct {
	URL, TLSURL string // without a path

	key        *rsa.PrivateKey
	clientKeys []crypto.PublicKey // that may sign assertions

	mu       sync.Mutex
	requests []string
}

// Start starts a server, which ends with the test.
func Start(t testing.TB, certificate tls.Certificate, clientKeys ...crypto.PublicKey) *Server {
	key, err := rsa.GenerateKey(nil, 2048)
	if err != nil {
		t.Fatal(err)
	}
	s := &Server{key: key, clientKeys: clientKeys}
	routes := http.NewServeMux()
	routes.HandleFunc("POST /token", s.serveToken)
	routes.HandleFunc("GET /keys", s.serveKeys)
	plain := httptest.NewServer(routes)
	t.Cleanup(plain.Close)
	encrypted := httptest.NewUnstartedServer(routes)
	encrypted.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	encrypted.Config.ErrorLog = log.New(io.Discard, "", 0) // some clients do not trust the certificate
	encrypted.StartTLS()
	t.Cleanup(encrypted.Close)
	s.URL = plain.URL
	s.TLSURL = encrypted.URL
	return s
}

// Requests returns the requests for tokens so far. Equal requests at different times have the same text.
func (s *Server) Requests() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.requests)
}

var encode = base64.RawURLEncoding.EncodeToString

// Token returns a signed token. A negative lifetime makes one that has expired.
func (s *Server) Token(subject, audience string, lifetime time.Duration) string {
	end := time.Now().Add(lifetime)
	claims, _ := json.Marshal(map[string]any{
		"iss": Issuer, "aud": audience, "sub": subject, "exp": end.Unix(), "iat": end.Add(-lifetime.Abs()).Unix(),
	})
	content := encode([]byte(`{"alg":"RS256","kid":"1"}`)) + "." + encode(claims)
	digest := sha256.Sum256([]byte(content))
	signature, _ := s.key.Sign(rand.Reader, digest[:], crypto.SHA256)
	return content + "." + encode(signature)
}

func (s *Server) serveKeys(w http.ResponseWriter, _ *http.Request) {
	fmt.Fprintf(w, `{"keys":[{"kty":"RSA","kid":"1","alg":"RS256","use":"sig","e":"AQAB","n":%q}]}`,
		encode(s.key.N.Bytes()))
}

func (s *Server) serveToken(w http.ResponseWriter, r *http.Request) {
	r.ParseForm()
	form := r.PostForm
	client, secret, _ := r.BasicAuth()
	valid := secret == Secret || secret == url.QueryEscape(Secret)
	for _, field := range []string{"assertion", "client_assertion"} {
		if form.Has(field) {
			var content string
			content, valid = s.verify(form.Get(field))
			form.Set(field, content)
		}
	}
	s.mu.Lock()
	s.requests = append(s.requests, fmt.Sprintf("%s:%s %v", client, secret, form))
	s.mu.Unlock()
	if !valid {
		w.WriteHeader(http.StatusUnauthorized)
		fmt.Fprintf(w, `{"error":"invalid_client","error_description":"%s is wrong"}`, secret) // as some servers do
		return
	}
	lifetime := time.Hour
	if client == ShortLived {
		lifetime = ShortLifetime
	}
	token := s.Token(cmp.Or(client, "asserted"), cmp.Or(form.Get("audience"), Audience), lifetime)
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprintf(w, `{"access_token":%q,"token_type":"Bearer","expires_in":%d}`, token, int(lifetime.Seconds()))
}

// verify checks the signature of an assertion. content has its fields, with the times counted from its creation.
func (s *Server) verify(assertion string) (content string, valid bool) {
	parts := strings.Split(assertion, ".")
	if len(parts) != 3 {
		return "not a JWT", false
	}
	var header, claims map[string]any
	for i, fields := range []*map[string]any{&header, &claims} {
		text, _ := base64.RawURLEncoding.DecodeString(parts[i])
		json.Unmarshal(text, fields)
	}
	created, _ := claims["iat"].(float64)
	for _, name := range []string{"iat", "nbf", "exp"} {
		if at, ok := claims[name].(float64); ok {
			claims[name] = at - created
		}
	}
	if claims["jti"] != nil {
		claims["jti"] = "random"
	}
	digest := sha256.Sum256([]byte(parts[0] + "." + parts[1]))
	signature, _ := base64.RawURLEncoding.DecodeString(parts[2])
	signed := func(key crypto.PublicKey) bool { return isSignature(key, digest[:], signature) }
	return fmt.Sprint(header, claims), slices.ContainsFunc(s.clientKeys, signed)
}

func isSignature(key crypto.PublicKey, digest, signature []byte) bool {
	switch key := key.(type) {
	case *rsa.PublicKey:
		return rsa.VerifyPKCS1v15(key, crypto.SHA256, digest, signature) == nil
	case *ecdsa.PublicKey:
		return len(signature) == 64 &&
			ecdsa.Verify(key, digest, new(big.Int).SetBytes(signature[:32]), new(big.Int).SetBytes(signature[32:]))
	}
	return false
}
