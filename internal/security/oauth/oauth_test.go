package oauth

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Kubernetes replaces a token file while a command waits.
func TestFileIsReadForEachConnection(t *testing.T) {
	path := filepath.Join(t.TempDir(), "token")
	mechanism := Mechanism(File("token", path), map[string]string{"cluster": "a"})
	for text, want := range map[string]string{
		"first\r\n":           "n,,\x01auth=Bearer first\x01cluster=a\x01\x01",
		"second==":            "n,,\x01auth=Bearer second==\x01cluster=a\x01\x01",
		`{"token": "s3cr3t"}`: "the file " + path + " has no token, or has other text too",
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, first, err := mechanism.Authenticate(t.Context(), "node:1")
		if err != nil {
			first = []byte(err.Error())
		}
		if string(first) != want {
			t.Errorf("%q: %q", text, first)
		}
	}
}

func FuzzRejectedToken(f *testing.F) {
	f.Add("e30.eyJhdWQiOlsiYSIsImIiXSwiZXhwIjo5OTk5OTk5OTk5fQ.c2lnbmF0dXJl")
	f.Fuzz(func(t *testing.T, token string) {
		what, fix := session{claims: readClaims(token)}.ExplainRejection()
		if !strings.HasPrefix(what, "the token ") || fix == "" {
			t.Errorf("%q, %q", what, fix)
		}
	})
}
