// Package programs builds kstorage and kfeatures for the tests that run them as processes.
//
// The programs come from Go's build cache, where `go run` keeps each executable under a hash of all its inputs. So all
// test processes share one build, a changed source or flag leads to a new one, and Go removes the unused ones.
package programs

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"

	_ "kstorage/internal/testing/isolated" // a program inherits the variables and the umask of its test
)

// Build puts the program kstorage or kfeatures into dir, and returns its path. The program has the build tags of the
// running test, and the race detector if the test has it. It has the root directory of package isolated. flags are more
// options of go build.
//
// Call it during a test: only then does go test run the test again when the program has changed. A package that calls
// it in TestMain, as interop does, needs -count=1.
func Build(dir, name string, flags ...string) (string, error) {
	b := builder{flags: append(inherited("-tags", "-trimpath", "-race"), flags...)}
	return b.buildIsolated(dir, name, nil)
}

// BuildPatched is Build with other texts for some Go files. patches has these texts by the paths of the files.
func BuildPatched(dir, name string, patches map[string]string) (string, error) {
	b := builder{flags: inherited("-tags", "-trimpath", "-race")}
	return b.buildIsolated(dir, name, patches)
}

// BuildStatic is Build without cgo, and without the race detector, which needs several times the memory.
func BuildStatic(dir, name string) (string, error) { return static().buildIsolated(dir, name, nil) }

// BuildShipped is BuildStatic with the real root directory. It is for a test that gives the program a machine of its
// own, such as a container.
func BuildShipped(dir, name string) (string, error) { return static().build(dir, name) }

// Test runs one test of a program, with one more variable in its environment.
func Test(name, test, variable string) error {
	b := builder{flags: inherited("-tags", "-trimpath"), env: []string{"CGO_ENABLED=0", variable}}
	_, err := b.goCommand("test", "-vet=off", "-count=1", "-run=^"+test+"$", "kstorage/cmd/"+name)
	return err
}

// inherited returns these flags with the values of the running test, whose packages then need no second compilation.
func inherited(names ...string) []string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return nil
	}
	var flags []string
	for _, s := range info.Settings {
		if slices.Contains(names, s.Key) {
			flags = append(flags, s.Key+"="+s.Value)
		}
	}
	return flags
}

// builder has what go needs beside the environment of the test.
type builder struct{ flags, env []string }

func static() builder {
	return builder{flags: append(inherited("-tags", "-trimpath"), "-race=false"), env: []string{"CGO_ENABLED=0"}}
}

func (b builder) buildIsolated(dir, name string, patches map[string]string) (string, error) {
	mainDir, err := b.goCommand("list", "-find", "-f", "{{.Dir}}", "kstorage/cmd/"+name)
	if err != nil {
		return "", err
	}
	sources := map[string]string{filepath.Join(strings.TrimSpace(mainDir), "isolation.go"): isolation}
	maps.Copy(sources, patches)
	scratch, err := os.MkdirTemp("", "kstorage-overlay-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(scratch)
	overlay, err := writeOverlay(scratch, sources)
	if err != nil {
		return "", err
	}
	return b.build(dir, name, overlay)
}

func (b builder) build(dir, name string, flags ...string) (string, error) {
	pkg := "kstorage/cmd/" + name
	if err := b.dependOn(pkg); err != nil {
		return "", err
	}
	// Instead of the program, go runs `cp EXECUTABLE path`.
	path := filepath.Join(dir, name)
	_, err := b.goCommand("run", append(flags, "-exec=cp", pkg, path)...)
	return path, err
}

// dependOn looks at each source of a program. go test keeps the result of a test until a file changes that the test
// process has looked at, and it does not see what other processes read.
func (b builder) dependOn(pkg string) error {
	paths, err := b.sources(pkg)
	if err != nil {
		return err
	}
	for _, path := range paths {
		if _, err := os.Stat(path); err != nil {
			return err
		}
	}
	return nil
}

// sources returns the files of this module from which a program is built, and their directories, whose times show a new
// file.
func (b builder) sources(pkg string) ([]string, error) {
	const template = `{{if and .Module .Module.Main}}{{println .Module.GoMod}}{{println .Dir}}
{{- range .GoFiles}}{{printf "%s/%s\n" $.Dir .}}{{end}}
{{- range .EmbedFiles}}{{printf "%s/%s\n" $.Dir .}}{{end}}{{end}}`
	list, err := b.goCommand("list", "-deps", "-f", template, pkg)
	return strings.FieldsFunc(list, func(r rune) bool { return r == '\n' }), err
}

// goCommand runs a command of go, and returns its standard output.
func (b builder) goCommand(verb string, args ...string) (string, error) {
	cmd := exec.Command("go", slices.Concat([]string{verb, "-buildvcs=false"}, b.flags, args)...)
	cmd.Env = append(os.Environ(), b.env...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s%s", cmd, err, out, &stderr)
	}
	return string(out), nil
}
