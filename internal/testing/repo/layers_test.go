package repo

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// noLayer matches the packages that are no part of the programs.
var noLayer = regexp.MustCompile(`^(interop|bench|release|internal/testing)(/|$)`)

func design(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("docs/design.md")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// layers returns the layer of each package, as docs/design.md lists them. Layer 0 is the top.
func layers(t *testing.T) map[string]int {
	t.Helper()
	_, list, _ := strings.Cut(design(t), "```text layers\n")
	list, _, found := strings.Cut(list, "```")
	if !found {
		t.Fatal("docs/design.md has no list of layers")
	}
	layer := map[string]int{}
	for i, line := range strings.Split(strings.TrimSpace(list), "\n") {
		for _, p := range strings.Fields(line)[1:] {
			layer[p] = i
		}
	}
	return layer
}

// A package imports only packages of its own layer and of those below.
func TestLayers(t *testing.T) {
	inRoot(t)
	layer := layers(t)
	seen := map[string]bool{}
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		from := filepath.ToSlash(filepath.Dir(path))
		if noLayer.MatchString(from) {
			return nil
		}
		own, ok := layer[from]
		if !ok {
			t.Errorf("%s is in no layer of docs/design.md", from)
			return nil
		}
		seen[from] = true
		f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ImportsOnly)
		if err != nil {
			return err
		}
		for _, spec := range f.Imports {
			name, err := strconv.Unquote(spec.Path.Value)
			if err != nil {
				return err
			}
			if to, ok := strings.CutPrefix(name, "kstorage/"); ok && (layer[to] < own || noLayer.MatchString(to)) {
				t.Errorf("%s imports %s, which is above it", path, to)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for p := range layer {
		if !seen[p] {
			t.Errorf("docs/design.md names %s, which does not exist", p)
		}
	}
}

// docs/design.md lists each module that go.mod requires, and what it is for.
func TestDependencies(t *testing.T) {
	inRoot(t)
	text, err := os.ReadFile("go.mod")
	if err != nil {
		t.Fatal(err)
	}
	var required, listed []string
	for _, m := range regexp.MustCompile(`(?m)^\t(\S+) v\S+$`).FindAllStringSubmatch(string(text), -1) {
		required = append(required, m[1])
	}
	_, table, _ := strings.Cut(design(t), "| module | for |")
	table, _, _ = strings.Cut(table, "\n\n")
	for _, m := range regexp.MustCompile(`(?m)^\| (\S+\.\S+) \|`).FindAllStringSubmatch(table, -1) {
		listed = append(listed, m[1])
	}
	slices.Sort(required)
	slices.Sort(listed)
	if !slices.Equal(required, listed) {
		t.Errorf("go.mod requires\n%s\ndocs/design.md lists\n%s", strings.Join(required, "\n"), strings.Join(listed, "\n"))
	}
}
