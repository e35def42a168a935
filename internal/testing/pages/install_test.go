package pages

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// checkInstalled checks what make install writes: the manual is complete, and all users can read each file. Not every
// shell expands the ~ in an argument of make.
func checkInstalled(t *testing.T, programs string) {
	home := t.TempDir()
	install := exec.Command("sh", "-c", `umask 077; exec make "$@"`, "sh",
		"-C", root, "install", "GO=false", "BIN="+programs, "PREFIX=~/Ann's programs")
	install.Env = append(os.Environ(), "HOME="+home)
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	prefix := filepath.Join(home, "Ann's programs")
	checkLinks(t, filepath.Join(prefix, "share/doc/kstorage"))
	check(t, filepath.Walk(prefix, func(path string, info fs.FileInfo, err error) error {
		if err == nil && info.Mode()&0o044 != 0o044 {
			t.Errorf("%s has the mode %v", path, info.Mode())
		}
		return err
	}))
}
