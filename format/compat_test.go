package format

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestHazardsNameTheDirectory(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "lost+found"), 0o755); err != nil {
		t.Fatal(err)
	}
	if got := Hazards([]string{t.TempDir(), dir}); len(got) != 1 || !strings.Contains(got[0], dir) {
		t.Errorf("got %q", got)
	}
}

func TestVoterErrorNamesTheEntry(t *testing.T) {
	_, err := ParseInitialControllers("1@a:9093:"+idA+", 2@b ", "CONTROLLER")
	if e, ok := errors.AsType[*VoterError](err); !ok || *e != (VoterError{"2@b", "there is no port after the host"}) {
		t.Errorf("got %v", err)
	}
}
