//go:build parts

package kafkatests

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"kstorage/internal/testing/programs"
	"kstorage/interop/kafkajars"
)

// A jvm runs each class in a process of its own, so that a failed test cannot spoil the other classes.
type jvm struct {
	java    kafkajars.JVM
	options []string
}

func newJVM(t *testing.T, tested controller, jars string) jvm {
	resources, err := filepath.Abs("java/resources")
	if err != nil {
		t.Fatal(err)
	}
	libraries, err := kafkajars.NewJVM(jars, filepath.Join(resources, "log4j2.properties"))
	if err != nil {
		t.Fatal(err)
	}
	options := []string{"-Xmx2g"} // one JVM runs all brokers of a test
	classPath := []string{compile(t, "java/runner", libraries), resources}
	if tested == kstorage {
		program, err := programs.Build(t.TempDir(), "kstorage")
		if err != nil {
			t.Fatal(err)
		}
		options = append(options, "-Dkstorage.program="+program)
		classPath = append(classPath, compile(t, "java/controller", libraries))
	}
	return jvm{libraries.WithOverrides(classPath...), options}
}

// compile returns a directory with the classes of the sources in dir.
func compile(t *testing.T, dir string, libraries kafkajars.JVM) string {
	sources, err := filepath.Glob(filepath.Join(dir, "*.java"))
	if err != nil {
		t.Fatal(err)
	}
	classes := t.TempDir()
	if err := libraries.Compile(classes, sources...); err != nil {
		t.Fatal(err)
	}
	return classes
}

// run runs the cluster tests of a class whose names match methods, and replaces dir with their results and logs.
func (j jvm) run(class, methods, dir, scratch string) error {
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	log, err := os.Create(filepath.Join(dir, "jvm.log"))
	if err != nil {
		return err
	}
	defer log.Close()
	args := slices.Concat(j.options, []string{"-Djava.io.tmpdir=" + scratch, "runner.RunClass", class, methods, dir})
	cmd := j.java.Command("warn", args...)
	cmd.Dir = scratch
	cmd.Stdout = log
	cmd.Stderr = log
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("java: %w, see %s", err, log.Name())
	}
	return nil
}

// readResults returns an fs.ErrNotExist unless a run into dir has ended.
func readResults(dir string) ([]result, error) {
	text, err := os.ReadFile(filepath.Join(dir, "results.json"))
	if err != nil {
		return nil, err
	}
	var results []result
	for line := range bytes.Lines(text) {
		var r result
		if err := json.Unmarshal(line, &r); err != nil {
			return nil, fmt.Errorf("decode the results in %s: %w", dir, err)
		}
		results = append(results, r)
	}
	if len(results) == 0 {
		return nil, fmt.Errorf("JUnit has found no test, see %s", dir)
	}
	return results, nil
}
