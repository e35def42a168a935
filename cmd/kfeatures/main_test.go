package main

import (
	"bytes"
	"flag"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"kstorage/internal/cli"
	"kstorage/internal/testing/nodetest"
	"kstorage/internal/testing/programs"
)

func TestMain(m *testing.M) {
	nodetest.DropPowerOverFiles()
	flag.Set("test.parallel", "8") // they wait for timeouts, most of the time
	testscript.Main(m, map[string]func(){program: main, kafkaName: main})
}

// kstorage returns the path of that program, which is alone in its directory.
func kstorage(t *testing.T) string {
	t.Helper()
	path, err := programs.Build(t.TempDir(), "kstorage")
	must(t, err)
	return path
}

// waiting matches what the program also prints when the machine is busy.
var waiting = regexp.MustCompile(`(?m)^waiting (for|up to) .*\n`)

// outcome is the result of a call, without the lines that say that it takes long.
type outcome struct {
	exit           int
	stdout, stderr string
	took           time.Duration
}

// call runs the program in this process.
func call(env map[string]string, args ...string) outcome {
	w := cli.Machine()
	w.CalledAs = program
	return callIn(w, env, args...)
}

// callIn is call in another world.
func callIn(w cli.World, env map[string]string, args ...string) outcome {
	var stdout, stderr bytes.Buffer
	w.Stdout, w.Stderr = &stdout, &stderr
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
