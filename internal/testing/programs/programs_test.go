package programs

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"kstorage/internal/testing/tier"
)

// inModule makes a small module the working directory. Its program kstorage prints a word from another package.
func inModule(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "go.mod", "module kstorage\n\ngo 1.27\n")
	write(t, "cmd/kstorage/main.go", `package main; import "kstorage/word"; func main() { print(word.Word) }`)
	write(t, "word/word.go", `package word; const Word = "old"`)
	write(t, "internal/testing/isolated/isolated.go", `package isolated; func init() { print("isolated ") }`)
}

func write(t *testing.T, name, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// checkPrints builds the program and runs it. With -trimpath, each run of the test reuses the same cache entries.
func checkPrints(t *testing.T, want string) {
	t.Helper()
	path, err := Build(t.TempDir(), "kstorage", "-trimpath")
	if err != nil {
		t.Error(err)
		return
	}
	if got, err := exec.Command(path).CombinedOutput(); err != nil || string(got) != want {
		t.Errorf("the program prints %q, want %q; %v", got, want, err)
	}
}

func TestBuildFollowsTheSource(t *testing.T) {
	tier.Long(t)
	inModule(t)
	checkPrints(t, "isolated old")

	write(t, "word/word.go", `package word; const Word = "new"`)
	var builds sync.WaitGroup
	for range 3 {
		builds.Go(func() { checkPrints(t, "isolated new") })
	}
	builds.Wait()

	write(t, "word/word.go", `package word; const Word = missing`)
	if _, err := Build(t.TempDir(), "kstorage", "-trimpath"); err == nil || !strings.Contains(err.Error(), "missing") {
		t.Errorf("the error is %v, want that of the compiler", err)
	}
}

func TestSources(t *testing.T) {
	inModule(t)
	write(t, "unused/unused.go", "package unused")
	paths, err := builder{}.sources("kstorage/cmd/kstorage")
	if err != nil {
		t.Fatal(err)
	}
	root, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, path := range paths {
		got = append(got, strings.TrimPrefix(path, root+"/"))
	}
	slices.Sort(got)
	want := []string{"cmd/kstorage", "cmd/kstorage/main.go", "go.mod", "word", "word/word.go"}
	if !slices.Equal(slices.Compact(got), want) {
		t.Errorf("the sources are %q, want %q", got, want)
	}
}
