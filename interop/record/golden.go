//go:build interop

package main

import (
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/rogpeppe/go-internal/txtar"
)

// golden is one run of a tool. testdata/golden/README.md describes the sections.
type golden struct {
	txtar.Archive
	path     string
	recorded *txtar.Archive // as the file has it
}

var (
	outputSection = regexp.MustCompile(`^(exit|stdout|stderr|tree|describe|post/.*)$`)
	setupSection  = regexp.MustCompile(`^(cmd|env|modes|cluster/.*)$`)
	outputComment = regexp.MustCompile(`(?m)^(Recorded with|Random:) .*\n`)
	stackFrames   = regexp.MustCompile(`(?m)(^\t+(at |\.\.\. \d+ more).*\n)+`)
	featureEpoch  = regexp.MustCompile(`Epoch: \d+`)
)

// readGoldens returns the cases of a directory, without their outputs.
func readGoldens(dir string) ([]*golden, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var all []*golden
	for _, e := range entries {
		g := &golden{path: filepath.Join(dir, e.Name())}
		g.recorded, err = txtar.ParseFile(g.path)
		if err != nil {
			return nil, err
		}
		g.Comment = outputComment.ReplaceAll(g.recorded.Comment, nil)
		for _, f := range g.recorded.Files {
			if !outputSection.MatchString(f.Name) {
				g.Files = append(g.Files, f)
			}
		}
		all = append(all, g)
	}
	return all, nil
}

func (g *golden) find(name string) (text string, ok bool) {
	i := slices.IndexFunc(g.Files, func(f txtar.File) bool { return f.Name == name })
	if i < 0 {
		return "", false
	}
	return string(g.Files[i].Data), true
}

// section returns a section with dir in the place of $WORK, or "" if there is none.
func (g *golden) section(name, dir string) string {
	text, _ := g.find(name)
	return strings.ReplaceAll(text, "$WORK", dir)
}

func (g *golden) add(name, text string) {
	g.Files = append(g.Files, txtar.File{Name: name, Data: []byte(text)})
}

func (g *golden) note(format string, args ...any) {
	g.Comment = fmt.Appendf(g.Comment, format+".\n", args...)
}

// input returns the content of a file before the run. name is its section, without the suffix of a binary file.
func (g *golden) input(name, dir string) (data []byte, ok bool) {
	if text, ok := g.find(name + ".hex"); ok {
		data, err := hex.DecodeString(strings.ReplaceAll(text, "\n", ""))
		return data, err == nil
	}
	_, ok = g.find(name)
	return []byte(g.section(name, dir)), ok
}

// setUp replaces the contents of dir with the input files.
func (g *golden) setUp(dir string) error {
	if err := emptyDirectory(dir); err != nil {
		return err
	}
	for _, f := range g.Files {
		if setupSection.MatchString(f.Name) {
			continue
		}
		if err := g.create(strings.TrimSuffix(f.Name, ".hex"), dir); err != nil {
			return err
		}
	}
	for _, line := range lines(g.section("modes", dir)) {
		octal, name, _ := strings.Cut(line, " ")
		mode, err := strconv.ParseUint(octal, 8, 32)
		if err != nil {
			return err
		}
		if err := os.Chmod(filepath.Join(dir, name), os.FileMode(mode)); err != nil {
			return err
		}
	}
	return nil
}

func (g *golden) create(name, dir string) error {
	path := filepath.Join(dir, strings.TrimPrefix(name, "pre/"))
	if strings.HasSuffix(name, "/") {
		return os.MkdirAll(path, 0o755)
	}
	data, ok := g.input(name, dir)
	if !ok {
		return fmt.Errorf("%s.hex is not hexadecimal", name)
	}
	return writeFile(path, data)
}

// run runs the command of the case, and adds its exit code and output.
func (g *golden) run(k *kafka, tool string) error {
	err := g.setUp(k.work)
	if err != nil {
		return err
	}
	jvm := k.tools
	env := lines(g.section("env", k.work))
	// A JVM cannot change its environment. It also numbers its clients, and the frames have that number.
	if len(env) > 0 || exists(g.wireFile()) {
		jvm, err = k.startHost(env...)
		if err != nil {
			return err
		}
		defer jvm.Kill()
	}
	r, err := jvm.run(tool, lines(g.section("cmd", k.work))...)
	if err != nil {
		return err
	}
	g.note("Recorded with Apache Kafka %s", k.version)
	g.add("exit", fmt.Sprintln(r.Exit))
	g.add("stdout", k.generalize(r.Stdout))
	g.add("stderr", k.generalize(r.Stderr))
	return nil
}

// generalize replaces the parts of a tool's output that belong to this run alone.
func (k *kafka) generalize(text string) string {
	text = strings.ReplaceAll(text, k.work, "$WORK")
	text = stackFrames.ReplaceAllString(text, "\tat ...\n")
	return featureEpoch.ReplaceAllLiteralString(text, "Epoch: $EPOCH")
}

// changed reports whether the case differs from its file in more than random values.
func (g *golden) changed() bool { return withoutRandom(&g.Archive) != withoutRandom(g.recorded) }

// save writes only a case that has changed, so that a diff shows what Kafka has changed.
func (g *golden) save() error {
	if !g.changed() {
		return nil
	}
	return writeFile(g.path, txtar.Format(&g.Archive))
}
