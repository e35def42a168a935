package main

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"kstorage/internal/cli"
	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/nodetest"
)

func TestMain(m *testing.M) {
	os.Setenv("GORACE", "atexit_sleep_ms=0") // else a program with the race detector sleeps a second before it ends
	nodetest.DropPowerOverFiles()
	flag.Set("test.parallel", "16") // they wait for timeouts, most of the time
	testscript.Main(programs{m}, map[string]func(){program: main})
}

// programs runs the tests, and then removes the program that they have built.
type programs struct{ tests *testing.M }

func (p programs) Run() int {
	defer func() { os.RemoveAll(built) }()
	return p.tests.Run()
}

// built is the directory of the kstorage program, once it has been built.
var built string

// kstorage builds that program and returns its path.
var kstorage = sync.OnceValues(func() (string, error) {
	var err error
	if built, err = os.MkdirTemp("", "kfeatures-test-"); err != nil {
		return "", err
	}
	return cluster.Build(built)
})

// waiting matches what the program also prints when the machine is busy.
var waiting = regexp.MustCompile(`(?m)^waiting (for|up to) .*\n`)

// outcome is the result of a call, without the lines that say that it takes long.
type outcome struct {
	exit           int
	stdout, stderr string
	took           time.Duration
}

// call runs the program in this process.
func call(env map[string]string, args ...string) outcome { return callAs(program, env, args...) }

// callAs is call by another name.
func callAs(name string, env map[string]string, args ...string) outcome {
	var stdout, stderr bytes.Buffer
	w := cli.Machine()
	w.CalledAs, w.Stdout, w.Stderr = name, &stdout, &stderr
	w.Env = func(name string) (string, bool) { v, ok := env[name]; return v, ok }
	start := time.Now()
	exit := run(args, w)
	return outcome{exit, stdout.String(), waiting.ReplaceAllString(stderr.String(), ""), time.Since(start)}
}

// line is call with all arguments in one string.
func line(format string, args ...any) outcome {
	return call(nil, strings.Fields(fmt.Sprintf(format, args...))...)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
