// Package api compares the public packages with those of each release, as recorded in testdata/released.
package api

import (
	"flag"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
)

const (
	root     = "../.."
	released = root + "/testdata/released"
)

var record = flag.String("record", "", "record the API of this `checkout`, which is named after its version")

// public are the public packages. Each imports only earlier ones.
var public = []string{"features", "metaprops", "checkpoint", "format"}

// superseded are the names to which a later release gave another form, which its own recording guards.
// testdata/released/UPGRADING.md has the upgrade steps.
var superseded = map[string][]string{
	"0.1.0/features":   {"LatestProduction"},
	"0.1.0/metaprops":  {"DirectoryIDError.ID", "Properties.DirectoryID"},
	"0.1.0/checkpoint": {"Voter.DirectoryID", "Bootstrap.Features", "Feature"},
	"0.1.0/format": {
		"(*Plan).Apply", "(*UnusableError).Unwrap", "Directory.DirectoryID", "DirError.Err", "DirError.Op", "DirError.Path",
		"ScramUnsupported", "BadCredential", "ClusterIDRequired", "EmptyClusterID", "BadClusterID", "ClusterIDNotStored",
		"EmptyProperties", "OneDirectory", "LostProperties", "LostMetadata", "DirectoryIDTaken", "ReplacedMeanwhile",
		"ServerNeedsClusterID",
	},
}

func TestCompatible(t *testing.T) {
	if *record != "" {
		recordAPI(t, *record)
	}
	current := load(t, root)
	dirs, err := filepath.Glob(released + "/*/api")
	if err != nil || len(dirs) == 0 {
		t.Fatalf("no recordings: %v", err)
	}
	for _, dir := range dirs {
		old := recording{current, map[string]*types.Package{}}
		for _, name := range public {
			key := filepath.Base(filepath.Dir(dir)) + "/" + name
			for _, c := range apidiff.Changes(old.read(t, dir, name), current.pkg(t, name)).Changes {
				symbol, change, _ := strings.Cut(c.Message, ": ")
				gone := change == "removed" && !strings.Contains(symbol, ".")
				followsKafka := symbol == "LatestKafka" && strings.HasPrefix(change, "value changed")
				if !c.Compatible && !followsKafka && (gone || !slices.Contains(superseded[key], symbol)) {
					t.Errorf("%s: %s", key, c.Message)
				}
			}
		}
	}
}

// module has the compiled public packages of a checkout, and their dependencies.
type module struct {
	types.Importer
	path string
}

func load(t *testing.T, dir string) module {
	args := []string{"-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}"}
	for _, name := range public {
		args = append(args, "./"+name)
	}
	exports := map[string]string{}
	for _, line := range goList(t, dir, args...) {
		path, file, _ := strings.Cut(line, " ")
		exports[path] = file
	}
	open := func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) }
	return module{importer.ForCompiler(token.NewFileSet(), "gc", open), goList(t, dir, "-m")[0]}
}

func goList(t *testing.T, dir string, args ...string) []string {
	cmd := exec.Command("go", append([]string{"list"}, args...)...)
	cmd.Dir, cmd.Stderr = dir, t.Output()
	out, err := cmd.Output()
	must(t, err)
	return strings.Split(strings.TrimSpace(string(out)), "\n")
}

func (m module) pkg(t *testing.T, name string) *types.Package {
	p, err := m.Import(m.path + "/" + name)
	must(t, err)
	return p
}

// recording has the packages of a release. They get the current module path.
type recording struct {
	current  module
	packages map[string]*types.Package // by recorded import path
}

func (r recording) Import(path string) (*types.Package, error) {
	if p := r.packages[path]; p != nil {
		return p, nil
	}
	return r.current.Import(strings.Replace(path, placeholder, r.current.path, 1))
}

func (r recording) read(t *testing.T, dir, name string) *types.Package {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, filepath.Join(dir, name+".txt"), nil, 0)
	must(t, err)
	config := types.Config{Importer: r, IgnoreFuncBodies: true}
	p, err := config.Check(r.current.path+"/"+name, files, []*ast.File{file}, nil)
	must(t, err)
	r.packages[placeholder+"/"+name] = p
	return p
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
