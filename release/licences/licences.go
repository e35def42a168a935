// Package licences collects the licences of all that is linked into the programs. It needs only the standard library,
// so that its test takes a second, and a new module without a licence is found before the release.
package licences

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Files are the files that Write writes.
var Files = []string{"LICENSE", "THIRD-PARTY-NOTICES"}

// Write writes our own licence and those of others into dir, for programs with the build tags. The working directory
// must be the root of the repository.
func Write(dir, tags string) error {
	notices, err := notices(tags)
	if err != nil {
		return err
	}
	own, err := os.ReadFile("LICENSE")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, Files[0]), own, 0o644); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, Files[1]), []byte(notices), 0o644)
}

var licence = regexp.MustCompile(`(?i)^(licen[cs]e|copying|copyright|notice|patents)([.-].*)?$`)

// notices returns the licences of others. Some packages have a licence of their own, so it looks into the directory of
// each package and into those above, up to the root of the module.
func notices(tags string) (string, error) {
	// Not .Root: for packages that Go has from a module that is also required here, it is that module's directory.
	goRoot, err := goOutput("env", "GOROOT")
	if err != nil {
		return "", err
	}
	packages, err := goOutput("list", "-deps", "-tags", tags, "-f",
		`{{if .Standard}}{{.Dir}}|`+goRoot+`|Go{{else if not .Module.Main}}`+
			`{{.Dir}}|{{.Module.Dir}}|{{.Module.Path}} {{.Module.Version}}{{end}}`, "./cmd/...")
	if err != nil {
		return "", err
	}
	texts := map[string]string{} // by their titles
	for _, line := range strings.Split(packages, "\n") {
		fields := strings.Split(line, "|")
		dir, root, module := fields[0], fields[1], fields[2]
		found := false
		for ; strings.HasPrefix(dir, root); dir = filepath.Dir(dir) {
			files, err := os.ReadDir(dir)
			if err != nil {
				return "", err
			}
			for _, f := range files {
				if f.IsDir() || !licence.MatchString(f.Name()) {
					continue
				}
				file := filepath.Join(dir, f.Name())
				text, err := os.ReadFile(file)
				if err != nil {
					return "", err
				}
				found = true
				texts[module+": "+filepath.ToSlash(strings.TrimPrefix(file, root)[1:])] = strings.TrimSpace(string(text))
			}
		}
		if !found {
			return "", fmt.Errorf("%s has no licence", module)
		}
	}
	var b strings.Builder
	b.WriteString("kstorage and kfeatures contain the software below, under these licences.\n")
	for _, title := range slices.Sorted(maps.Keys(texts)) {
		fmt.Fprintf(&b, "\n%s\n%s\n\n%s\n", title, strings.Repeat("=", len(title)), texts[title])
	}
	return b.String(), nil
}

// goOutput returns what the go command prints.
func goOutput(args ...string) (string, error) {
	cmd := exec.Command("go", args...)
	cmd.Stderr = os.Stderr
	text, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("go %s: %w", args[0], err)
	}
	return strings.TrimSpace(string(text)), nil
}
