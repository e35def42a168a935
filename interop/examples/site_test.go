//go:build interop && linux

package examples

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"kstorage/interop/examples/recipes"
)

// site is where the user of one test works. It takes the whole network of the process: see ranInNamespaces.
type site struct {
	*testing.T
	dir string   // a copy of examples/, in which scripts run
	env []string // all variables of the scripts

	page recipes.Page // the page of the manual that the user follows

	prepare func(script string) // runs before each script
}

func newSite(t *testing.T) *site {
	if !inNamespaces() {
		t.Fatal("the test would change this machine: begin it with ranInNamespaces or ranOnEngine")
	}
	s := &site{T: t, dir: newDir(), prepare: func(string) {}}
	s.must(os.CopyFS(s.dir, os.DirFS("../../examples")))
	return s
}

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// newDir returns an empty directory, which the outer process removes.
func newDir() string {
	dir, err := os.MkdirTemp(scratch, "")
	if err != nil {
		panic(err)
	}
	return dir
}

func shell(script string, args ...string) error {
	out, err := exec.Command("sh", append([]string{"-euc", script, "sh"}, args...)...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s %q: %w: %s", script, args, err, out)
	}
	return nil
}

// sh runs a script. It returns the output, and fails the test if any call of docker or kubectl has failed.
func (s *site) sh(script string) string {
	s.Helper()
	out, failed := s.try(script)
	if failed || s.Failed() {
		s.Fatalf("the script has failed:\n%s", out)
	}
	return out
}

// try is sh for a script that may fail.
//
// It follows the advice of recover to run again if the brokers still use the address of an earlier container. Whether
// they call in time depends on Java's cache and on their backoff.
func (s *site) try(script string) (printed string, failed bool) {
	s.Helper()
	const attempts = 4
	for range attempts {
		printed, failed = s.tryOnce(script)
		if !failed || !strings.Contains(printed, "may still use the old one") {
			break
		}
		s.Log(printed)
	}
	return printed, failed
}

// prelude notes each failed call in the file $0, because bash -e misses a failure before && or |. It also ends a call
// that hangs, so that the test can still show the logs.
//
// tar exits with 1 if the running broker deletes an old segment meanwhile. recover checks the copy that it gets.
const prelude = `call() {
  timeout 20m "$@" && return || status=$?
  [[ $status = 1 && " $* " = *" tar "* ]] || : >"$0"
  return $status
}
docker() { call docker "$@"; }
kubectl() { call kubectl "$@"; }
sudo() { "$@"; }
`

func (s *site) tryOnce(script string) (printed string, failed bool) {
	s.Helper()
	s.prepare(script)
	s.Log(time.Now().Format(time.TimeOnly), script)
	failure := newDir() + "/failure"
	cmd := exec.Command("bash", "-ec", prelude+script, failure)
	cmd.Dir = s.dir
	cmd.Env = s.env
	out, err := cmd.CombinedOutput()
	_, noFailure := os.Stat(failure)
	return string(out), err != nil || noFailure == nil
}

func (s *site) readPage(name string) string {
	text, err := os.ReadFile("../../docs/" + name)
	s.must(err)
	return string(text)
}

// blocks returns the indented blocks of a section of the page. There must be at least one.
func (s *site) blocks(heading string) []string {
	s.Helper()
	blocks := s.page.Blocks(heading)
	if len(blocks) == 0 {
		s.Fatalf("the page has no commands under %q", heading)
	}
	return blocks
}

func (s *site) read(name string) string {
	text, err := os.ReadFile(s.dir + "/" + name)
	s.must(err)
	return string(text)
}

// edit replaces the first occurrence of old in the copy of an example.
func (s *site) edit(name, old, new string) {
	s.Helper()
	text := s.read(name)
	if !strings.Contains(text, old) {
		s.Fatalf("%s lacks %q", name, old)
	}
	s.write(name, strings.Replace(text, old, new, 1))
}

func (s *site) write(name, text string) {
	s.must(os.WriteFile(s.dir+"/"+name, []byte(text), 0o644))
}
