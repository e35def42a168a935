//go:build interop

package main

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/rogpeppe/go-internal/txtar"

	"kstorage/features"
)

const storageCases = "testdata/golden/storage"

// recordStorageTool records the runs of kafka-storage.
func recordStorageTool(k *kafka) error {
	dir := storageCases
	if k.older {
		dir += "-" + k.release
	}
	all, err := readGoldens(dir)
	if err != nil {
		return err
	}
	for _, g := range all {
		if err := g.runStorageTool(k); err != nil {
			return fmt.Errorf("%s: %w", g.path, err)
		}
		if err := g.keepForItsRelease(k); err != nil {
			return err
		}
		if err := g.save(); err != nil {
			return err
		}
	}
	return nil
}

var recordedRelease = regexp.MustCompile(`Recorded with Apache Kafka (\d+\.\d+)`)

// keepForItsRelease saves a recording that a new release is about to replace. Plain format stays as in the release
// of features.Baseline, so that release keeps all its cases. Any other keeps those that an older release has.
func (g *golden) keepForItsRelease(k *kafka) error {
	match := recordedRelease.FindStringSubmatch(string(g.recorded.Comment))
	if k.older || match == nil || match[1] == k.release {
		return nil
	}
	name := filepath.Base(g.path)
	ofOlderReleases, err := filepath.Glob(filepath.Join(storageCases+"-*", name))
	if len(ofOlderReleases) == 0 && match[1] != features.Baseline.Release() {
		return err
	}
	return writeFile(filepath.Join(storageCases+"-"+match[1], name), txtar.Format(g.recorded))
}

func (g *golden) runStorageTool(k *kafka) error {
	if err := g.run(k, storageTool); err != nil {
		return err
	}
	tree, files, err := g.readTree(k.work)
	if err != nil {
		return err
	}
	g.add("tree", tree)
	for _, f := range files {
		if isBinary(f) {
			g.add("post/"+f.Name+".hex", hexLines(f.Data))
			continue
		}
		g.add("post/"+f.Name, k.generalize(string(f.Data)))
		if _, existed := g.find("pre/" + f.Name); !existed && strings.HasSuffix(f.Name, "meta.properties") {
			g.note("Random: the date line and (unless given with --initial-controllers) directory.id in %s", f.Name)
		}
	}
	return g.noteRandomBytes(files, k.work)
}

// readTree lists dir and reads its files, except for the unchanged inputs that are not in pre/.
func (g *golden) readTree(dir string) (tree string, files []txtar.File, err error) {
	err = fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		path := filepath.Join(dir, name)
		if err := os.Chmod(path, 0o700); err != nil { // the case may have made it unreadable
			return err
		}
		if d.IsDir() {
			tree += fmt.Sprintf("d%04o - %s/\n", info.Mode().Perm(), name)
			return nil
		}
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if before, isInput := g.input(name, dir); !isInput || !bytes.Equal(data, before) {
			tree += fmt.Sprintf("-%04o %d %s\n", info.Mode().Perm(), len(data), name)
			files = append(files, txtar.File{Name: name, Data: data})
		}
		return nil
	})
	return tree, files, err
}

func (g *golden) noteRandomBytes(files []txtar.File, dir string) error {
	for _, f := range files {
		before, _ := g.input("pre/"+f.Name, dir)
		if !isBinary(f) || bytes.Equal(f.Data, before) {
			continue
		}
		ranges, err := randomBytes(f.Data, g.section("cmd", dir))
		if err != nil {
			return err
		}
		g.note("Random: in %s bytes %s", f.Name, strings.Join(ranges, ", "))
	}
	return nil
}

func isBinary(f txtar.File) bool {
	return strings.HasSuffix(f.Name, ".checkpoint") || slices.Contains(f.Data, 0)
}

func hexLines(data []byte) string {
	var text strings.Builder
	for line := range slices.Chunk(data, 30) {
		fmt.Fprintf(&text, "%x\n", line)
	}
	return text.String()
}
