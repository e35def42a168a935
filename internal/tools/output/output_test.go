package output

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"kstorage/internal/config"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fileIn returns a file named kstorage in dir.
func fileIn(dir string, content func(io.Writer) error) File {
	f := Program(filepath.Join(dir, "kstorage"), "--write-program")
	f.content = content
	return f
}

func writeWhole(w io.Writer) error {
	_, err := io.WriteString(w, "whole")
	return err
}

func wantNames(t *testing.T, dir string, want ...string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	must(t, err)
	var got []string
	for _, e := range entries {
		got = append(got, e.Name())
	}
	if !slices.Equal(got, want) {
		t.Errorf("the directory has %q, want %q", got, want)
	}
}

// The caller formats the node only after Prepare, so Prepare must already find that the file does not fit.
func TestPrepareFindsAFullDisk(t *testing.T) {
	dir := t.TempDir()
	f := fileIn(dir, func(io.Writer) error { return syscall.ENOSPC })
	_, err := Prepare([]File{f}, "", &config.Config{MetadataLogDir: t.TempDir()})
	if err == nil || !strings.Contains(err.Error(), syscall.ENOSPC.Error()) {
		t.Errorf("got %v, want the error of the full disk", err)
	}
	wantNames(t, dir)
}

// Two nodes share a volume. The second one runs while the first has written half of its copy.
func TestSimultaneousRuns(t *testing.T) {
	dir := t.TempDir()
	second := fileIn(dir, writeWhole)
	wantWhole := func() {
		t.Helper()
		if got, err := os.ReadFile(second.path); string(got) != "whole" {
			t.Errorf("the file has %q, %v", got, err)
		}
	}
	first := fileIn(dir, func(w io.Writer) error {
		_, err := io.WriteString(w, "wh")
		must(t, err)
		write, err := Prepare([]File{second}, "", &config.Config{MetadataLogDir: t.TempDir()})
		must(t, err)
		must(t, write())
		wantWhole()
		_, err = io.WriteString(w, "ole")
		return err
	})
	must(t, first.replace())
	wantWhole()
	wantNames(t, dir, "kstorage")
}

// A killed run leaves its temporary file. A container that is killed again and again must not fill its volume.
func TestPrepareRemovesAbandonedFiles(t *testing.T) {
	dir := t.TempDir()
	longAgo := time.Now().Add(-24 * time.Hour)
	for _, name := range []string{".kstorage.kstorage", ".kstorage.kstorage-KILLED", ".other.kstorage-KILLED"} {
		must(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
		must(t, os.Chtimes(filepath.Join(dir, name), longAgo, longAgo))
	}
	_, err := Prepare([]File{fileIn(dir, writeWhole)}, "", &config.Config{MetadataLogDir: t.TempDir()})
	must(t, err)
	wantNames(t, dir, ".other.kstorage-KILLED")
}
