package repo

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// outsideProduct matches the paths that are no part of the programs.
var outsideProduct = regexp.MustCompile(`^(interop|bench|release|internal/testing)(/|$)`)

func design(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("docs/design.md")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// group is a directory, with all below it, in the picture of docs/design.md.
type group struct {
	dir  string
	row  int // 0 is the top
	side int // the number of bars to its left
}

func (g group) contains(pkg string) bool { return strings.HasPrefix(pkg+"/", g.dir+"/") }

func (g group) mayImport(other group) bool {
	isBeside := other.row == g.row && other.side == g.side
	return isBeside || other.row > g.row
}

// groups reads the picture. Three spaces separate the groups of a row from its description.
func groups(t *testing.T) (all []group) {
	t.Helper()
	_, picture, _ := strings.Cut(design(t), "```text layers\n")
	picture, _, found := strings.Cut(picture, "```")
	if !found {
		t.Fatal("docs/design.md has no picture of the groups")
	}
	for row, line := range slices.Collect(strings.Lines(picture)) {
		dirs, _, _ := strings.Cut(line, "   ")
		for side, text := range strings.Split(dirs, "|") {
			for _, dir := range strings.Fields(text) {
				all = append(all, group{dir: dir, row: row, side: side})
			}
		}
	}
	return all
}

func groupOf(all []group, pkg string) (group, bool) {
	i := slices.IndexFunc(all, func(g group) bool { return g.contains(pkg) })
	if i < 0 {
		return group{}, false
	}
	return all[i], true
}

// isProductCode reports whether a file is part of the programs or the library.
func isProductCode(path string) bool {
	isTest := strings.HasSuffix(path, "_test.go") || strings.Contains(path, "testdata/")
	return strings.HasSuffix(path, ".go") && !isTest && !outsideProduct.MatchString(path)
}

// ownImports returns the packages of this module that a file imports.
func ownImports(t *testing.T, path string) (packages []string) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ImportsOnly)
	must(t, err)
	for _, spec := range file.Imports {
		name, err := strconv.Unquote(spec.Path.Value)
		must(t, err)
		if pkg, ok := strings.CutPrefix(name, "kstorage/"); ok {
			packages = append(packages, pkg)
		}
	}
	return packages
}

// TestLayers checks each import of the product against the picture.
func TestLayers(t *testing.T) {
	paths := allFiles(t)
	all := groups(t)
	for _, g := range all {
		if !slices.ContainsFunc(paths, g.contains) {
			t.Errorf("docs/design.md names %s, which does not exist", g.dir)
		}
	}
	for _, path := range paths {
		if !isProductCode(path) {
			continue
		}
		from, ok := groupOf(all, path)
		if !ok {
			t.Errorf("%s is in no group of docs/design.md", path)
			continue
		}
		for _, pkg := range ownImports(t, path) {
			if to, ok := groupOf(all, pkg); !ok || !from.mayImport(to) {
				t.Errorf("%s imports %s, which the picture in docs/design.md forbids", path, pkg)
			}
		}
	}
}

// withoutNetwork are the packages of format --auto that only look at disks. A broker whose files are intact must start
// while all controllers are down, so each request belongs in package autoformat, which knows when it may wait.
var withoutNetwork = []string{
	"internal/tools/autoformat/inventory",
	"internal/tools/autoformat/lostreplicas",
	"internal/tools/autoformat/mounts",
	"internal/tools/autoformat/unclosed",
}

// reachesNetwork matches the names of the standard library and of franz-go that connect or listen. It leaves out
// the lookups of package net, because package config has one for the name of this machine.
var reachesNetwork = regexp.MustCompile(
	`^(net\.(Dial|Listen)|tls\.(Dial|Listen)|syscall\.Socket$|(http|kgo|kadm)\.)`)

// networkUse returns the first name in a file that reachesNetwork, or "".
func networkUse(t *testing.T, path string) string {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
	must(t, err)
	for node := range ast.Preorder(file) {
		if selector, ok := node.(*ast.SelectorExpr); ok {
			if name := types.ExprString(selector); reachesNetwork.MatchString(name) {
				return name
			}
		}
	}
	return ""
}

// routeToNetwork returns a chain of imports that leads from a package to a networkUse, or "". It skips the packages in
// seen, and adds those that it reads.
func routeToNetwork(t *testing.T, pkg string, seen map[string]bool) string {
	t.Helper()
	if seen[pkg] {
		return ""
	}
	seen[pkg] = true
	paths, err := filepath.Glob(pkg + "/*.go")
	must(t, err)
	if len(paths) == 0 {
		t.Fatalf("%s is no package", pkg)
	}
	for _, path := range slices.DeleteFunc(paths, func(path string) bool { return !isProductCode(path) }) {
		if name := networkUse(t, path); name != "" {
			return path + " uses " + name
		}
		for _, imported := range ownImports(t, path) {
			if route := routeToNetwork(t, imported, seen); route != "" {
				return path + " imports " + imported + "\n" + route
			}
		}
	}
	return ""
}

// TestLayersWithoutNetwork checks that these packages cannot open a connection, not even through another package.
func TestLayersWithoutNetwork(t *testing.T) {
	inRoot(t)
	for _, pkg := range withoutNetwork {
		if route := routeToNetwork(t, pkg, map[string]bool{}); route != "" {
			t.Errorf("%s must open no connections, but:\n%s", pkg, route)
		}
	}
	for _, pkg := range []string{"internal/tools/autoformat", "internal/tools/remote", "internal/kraft/wire"} {
		if routeToNetwork(t, pkg, map[string]bool{}) == "" {
			t.Errorf("the test does not see that %s opens connections", pkg)
		}
	}
}

func TestMayImport(t *testing.T) {
	inRoot(t)
	all := groups(t)
	for _, test := range []struct {
		from, to string
		want     bool
	}{
		{"internal/tools/listener", "internal/server/apis", false},
		{"internal/server/node", "internal/tools/health", false},
		{"internal/kraft/wire", "internal/storage/raftlog", false},
		{"internal/tools/recovery", "internal/tools/client", true},
		{"internal/server/node", "internal/kraft/raft", true},
		{"internal/security", "internal/config/javaprops", true},
		{"cmd/kstorage", "internal/server/node", true},
	} {
		from, _ := groupOf(all, test.from)
		to, _ := groupOf(all, test.to)
		if got := from.mayImport(to); got != test.want {
			t.Errorf("%s may import %s: %v, want %v", test.from, test.to, got, test.want)
		}
	}
}

// TestPackagesOfCommands checks that the table in docs/design.md names only packages that exist.
func TestPackagesOfCommands(t *testing.T) {
	inRoot(t)
	_, table, _ := strings.Cut(design(t), "| command | packages |\n| --- | --- |\n")
	table, _, found := strings.Cut(table, "\n\n")
	if !found {
		t.Fatal("docs/design.md has no table of commands")
	}
	for row := range strings.Lines(table) {
		cell := strings.ReplaceAll(strings.Split(row, "|")[2], "`", "")
		for pkg := range strings.SplitSeq(strings.TrimSpace(cell), ", ") {
			if strings.Contains(pkg, "/") {
				pkg = "internal/" + pkg
			}
			if _, err := os.Stat(pkg); err != nil {
				t.Error(err)
			}
		}
	}
}

// TestFilesOfKafkaClasses checks that the map in CONTRIBUTING.md names only packages and files that exist.
func TestFilesOfKafkaClasses(t *testing.T) {
	inRoot(t)
	text, err := os.ReadFile("CONTRIBUTING.md")
	must(t, err)
	_, table, _ := strings.Cut(string(text), "| our package | main files |\n| --- | --- | --- |\n")
	table, _, found := strings.Cut(table, "\n\n")
	if !found {
		t.Fatal("CONTRIBUTING.md has no map of Kafka's classes")
	}
	for row := range strings.Lines(table) {
		cells := strings.Split(row, "|")
		pkg := strings.Trim(cells[2], " `")
		// An empty cell gives one empty name, and so checks the package itself.
		for file := range strings.SplitSeq(strings.TrimSpace(cells[3]), ", ") {
			if _, err := os.Stat(pkg + "/" + file); err != nil {
				t.Error(err)
			}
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
