package pages

import (
	"crypto/tls"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/testing/tier"
)

// TestCertificates runs examples/secured/certificates.sh as people may run it by mistake.
func TestCertificates(t *testing.T) {
	tier.Long(t)
	script, err := filepath.Abs(root + "examples/secured/certificates.sh")
	check(t, err)
	dir := t.TempDir()
	for _, test := range []struct{ args, problem string }{
		{"", "usage: "},
		{"node kafka1 localhost", "there is no authority.key"},
		{"authority", ""},
		{"authority", "authority.key exists"},
		{"node kafka1", "at which names or addresses"},
		{"node kafka1 kafka1,localhost", "neither a name nor an address"},
		{"user a/b", "NAME may have"},
		{"user authority", "NAME may have"},
		{"client alice", "is none of authority, node and user"},
		{"node kafka1 kafka1.example.com 10.0.0.1 ::1", ""},
		{"node kafka1 kafka1.example.com 10.0.0.1 ::1", ""}, // renewed
		{"user alice", ""},
	} {
		cmd := exec.Command(script, strings.Fields(test.args)...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		if (err != nil) != (test.problem != "") || !strings.Contains(string(out), test.problem) {
			t.Errorf("certificates.sh %s: %v\n%s", test.args, err, out)
		}
	}
	files, err := os.ReadDir(dir)
	check(t, err)
	var names []string
	for _, f := range files {
		names = append(names, f.Name())
		info, err := f.Info()
		check(t, err)
		if f.Name() != "authority.pem" && info.Mode() != 0o600 {
			t.Errorf("%s has mode %v", f.Name(), info.Mode())
		}
	}
	if want := []string{"alice.pem", "authority.key", "authority.pem", "kafka1.pem"}; !slices.Equal(names, want) {
		t.Errorf("the files are %q, not %q", names, want)
	}
	file := filepath.Join(dir, "kafka1.pem")
	pair, err := tls.LoadX509KeyPair(file, file)
	check(t, err)
	for _, host := range []string{"kafka1.example.com", "10.0.0.1", "::1"} {
		if err := pair.Leaf.VerifyHostname(host); err != nil {
			t.Error(err)
		}
	}
}
