package kerberos

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestProfileLosesNoLineInUTF16(t *testing.T) {
	wide := strings.Join(strings.Split("permitted_enctypes = aes256-cts", ""), "\x00")
	path := filepath.Join(t.TempDir(), "krb5.conf")
	if err := os.WriteFile(path, []byte("[libdefaults]\n# a"+wide), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := readRealms(&Config{Profile: path}); err == nil || !strings.Contains(err.Error(), "line 2 ") {
		t.Errorf("got %v, want a refusal of line 2", err)
	}
}
