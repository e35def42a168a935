package main

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"kstorage/internal/cli"
	"kstorage/internal/testing/manual"
	"kstorage/internal/testing/nodetest"
)

// kafkaSnapshot is a snapshot that Kafka 4.4 has written.
const kafkaSnapshot = "../../internal/kraft/metadata/testdata/kafka-4.4/00000000000000000211-0000000002.checkpoint"

var update = flag.Bool("update", false, "rewrite the texts that scripts compare with, and docs/cli.md")

// TestScript runs the scenarios in testdata/script, which are the specification of the command. Beside the
// commands of testscript they have:
//
//	exits N kstorage ARG...      run it, and demand the exit code N, no stack trace, and no words that entrypoints would
//	                             misunderstand; stdout and stderr are compared as after exec
//	unchanged N kstorage ARG...  the same, and no file or directory has changed
//	refuses kstorage ARG...      the same with the exit code 1; stdout is empty, and stderr has a reason that does not
//	                             read as if the directories were formatted
//	lock FILE...                 hold the locks of a running node until the end of the script
//
// and those of nodetest. CID is a cluster id, SNAPSHOT a file that Kafka 4.4.0 wrote, and KAFKA32 a directory with
// the files of a cluster that Kafka 3.2 created.
// STORES is the directory with the certificates.
func TestScript(t *testing.T) {
	t.Parallel()
	self, err := os.Executable()
	must(t, err)
	commands := map[string]func(*testscript.TestScript, bool, []string){
		"exits":     exits,
		"unchanged": unchanged,
		"refuses":   refuses,
		"lock":      lock,
	}
	snapshot, err := filepath.Abs(kafkaSnapshot)
	must(t, err)
	unversioned, err := filepath.Abs("../../internal/server/node/testdata/kafka-3.2")
	must(t, err)
	stores, err := filepath.Abs("../../internal/security/testdata")
	must(t, err)
	watch := pastedCommands.Watch(t)
	nodetest.Run(t, watch, self, "../../testdata/script", *update, commands, func(e *testscript.Env) {
		e.Setenv("TZ", "UTC")
		e.Setenv("SNAPSHOT", snapshot)
		e.Setenv("STORES", stores)
		e.Setenv("KAFKA32", unversioned)
		e.Setenv(nodetest.PowerDropped, "1")
		e.Setenv("KSTORAGE_TEST_SEED", "1")
		e.Setenv("KSTORAGE_TEST_TIME", "1796017003")
		e.Defer(func() { exec.Command("chmod", "-R", "u+rwX", e.WorkDir).Run() })
	})
}

var (
	// Entrypoints of containers look for these words and continue, so only these two sentences may have them.
	alreadyFormatted = regexp.MustCompile(`(?i)already formatted`)
	sentences        = regexp.MustCompile(`Log directory .* is already formatted\. ` +
		`Use --ignore-formatted to ignore this directory and format the others\.|` +
		`All of the log directories are already formatted\.`)
)

// exits also checks the words that entrypoints look for.
func exits(ts *testscript.TestScript, neg bool, args []string) {
	if alreadyFormatted.MatchString(sentences.ReplaceAllString(nodetest.Exits(ts, neg, args), "")) {
		ts.Fatalf("%q appears outside Kafka's sentences", alreadyFormatted)
	}
}

func unchanged(ts *testscript.TestScript, neg bool, args []string) {
	before := tree(ts)
	exits(ts, neg, args)
	after := tree(ts)
	for path, was := range before {
		if after[path] != was {
			ts.Fatalf("%s has changed: %q, it was %q", path, after[path], was)
		}
	}
	for path := range after {
		if _, ok := before[path]; !ok {
			ts.Fatalf("%s is new", path)
		}
	}
}

// tree returns mode, time and contents of everything in the working directory. It skips what it may not read.
func tree(ts *testscript.TestScript) map[string]string {
	out := map[string]string{}
	filepath.WalkDir(ts.MkAbs("."), func(path string, entry fs.DirEntry, _ error) error {
		if entry == nil {
			return nil
		}
		info, err := entry.Info()
		if err != nil {
			return nil
		}
		out[path] = fmt.Sprint(info.Mode(), info.ModTime())
		if entry.Type().IsRegular() {
			content, _ := os.ReadFile(path)
			out[path] += string(content)
		}
		return nil
	})
	return out
}

func refuses(ts *testscript.TestScript, neg bool, args []string) {
	unchanged(ts, neg, append([]string{"1"}, args...))
	if stdout := ts.ReadFile("stdout"); stdout != "" {
		ts.Fatalf("stdout of a refused command: %s", stdout)
	}
	stderr := ts.ReadFile("stderr")
	if stderr == "" || alreadyFormatted.MatchString(stderr) {
		ts.Fatalf("stderr does not give a reason")
	}
}

// lock makes another process hold the locks of a running node. It cannot be this process, which would lose them as soon
// as it closes the file, even after reading it.
func lock(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 {
		ts.Fatalf("usage: lock FILE...")
	}
	self, err := os.Executable()
	ts.Check(err)
	holder := exec.Cmd{Path: self, Args: []string{lockHolder}, Stderr: os.Stderr}
	for _, name := range args {
		holder.Args = append(holder.Args, ts.MkAbs(name))
	}
	stdin, err := holder.StdinPipe()
	ts.Check(err)
	stdout, err := holder.StdoutPipe()
	ts.Check(err)
	ts.Check(holder.Start())
	ts.Defer(func() {
		stdin.Close()
		holder.Wait()
	})
	if line, err := bufio.NewReader(stdout).ReadString('\n'); err != nil {
		ts.Fatalf("the holder of the lock: %q, %v", line, err)
	}
}

// lockHolder is the name under which the test program holds locks until its standard input ends.
const lockHolder = "hold-lock"

func holdLock() {
	for _, name := range os.Args[1:] {
		f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o644)
		if err == nil {
			err = syscall.FcntlFlock(f.Fd(), syscall.F_SETLK, &syscall.Flock_t{Type: syscall.F_WRLCK})
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		defer f.Close()
	}
	fmt.Println("held")
	io.Copy(io.Discard, os.Stdin)
}

// TestDocs checks that docs/cli.md and the manual page match the help texts.
func TestDocs(t *testing.T) {
	g := (&session{cli.NewSession(testWorld(), program)}).grammar()
	nodetest.CheckDocs(t, *update, map[string]string{"cli.md": manual.Markdown(g),
		"man/kstorage.1": manual.Man(g, "kfeatures")})
}
