package logdir

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"kstorage/internal/base/problem"
)

func TestChownAdviceWorksBeforeTheDirectoryExists(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new volume/log")
	fix := Directory(dir).Failed("write", AutoPendingName, fs.ErrPermission).(*problem.Problem).Fix
	_, command, _ := strings.Cut(fix, "run as root: ")
	for range 2 {
		if out, err := exec.Command("sh", "-c", command).CombinedOutput(); err != nil {
			t.Fatalf("%s\n%v: %s", fix, err, out)
		}
		if _, err := os.Stat(dir); err != nil {
			t.Fatalf("%s\n%v", fix, err)
		}
	}
}

func TestForbiddenFileNeedsAnotherOwner(t *testing.T) {
	dir := t.TempDir() + "/a b"
	must(t, os.MkdirAll(dir+"/__cluster_metadata-0", 0o755))
	err := Unreadable("it", dir, &fs.PathError{Op: "open", Path: dir + "/file", Err: fs.ErrPermission})
	want := regexp.MustCompile(fmt.Sprintf(`(?s)run as root: chown -R %d '.*/a b/'$`, os.Geteuid()))
	if fix := err.(*problem.Problem).Fix; !want.MatchString(fix) {
		t.Errorf("got:\n%s\nwant: %s", fix, want)
	}
}
