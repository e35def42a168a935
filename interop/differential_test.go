//go:build interop

package interop

import (
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/testing/recorded"
)

var (
	seed   = flag.Uint64("seed", 1, "seed of the trials of TestSameAsKafka")
	trials = flag.Int("trials", 300, "number of trials of TestSameAsKafka")
)

// TestSameAsKafka runs generated format commands, each followed by info, with both tools, one after the other in the
// same directory. It compares exit codes, standard output and all files. The variable differences lists what differs on
// purpose.
//
//	go test -tags interop -run TestSameAsKafka ./interop -args -seed 7 -trials 2000
func TestSameAsKafka(t *testing.T) {
	t.Parallel()
	work := t.TempDir()
	good := 0
	for i := range *trials {
		tr := newTrial(rand.New(rand.NewPCG(*seed, uint64(i))), work)
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			before := tr.prepare(t, work)
			theirs := kafkaTool(t, storageTool, tr.args...)
			theirFiles := filesIn(t, work)
			if theirs.exit == 0 {
				good++
			}
			tr.prepare(t, work)
			ours := kstorage(t, work, []string{"KSTORAGE_RELEASE_VERSION=4.4-IV2"}, tr.args...)
			ourFiles := filesIn(t, work)
			complaint := ""
			if reason := tr.deliberate("format"); reason == "" {
				complaint = difference(theirs, ours, before, theirFiles, ourFiles)
			} else if complaint = refusal(theirs, ours, before, ourFiles); complaint != "" {
				complaint = "deliberate difference (" + reason + "): " + complaint
			}
			if complaint == "" {
				// Compare what both tools report about the files that are there now.
				info := []string{"info", "-c", filepath.Join(work, "server.properties")}
				theirs, ours = kafkaTool(t, storageTool, info...), kstorage(t, work, nil, info...)
				if tr.deliberate("info") != "" {
					theirs.exit, theirs.stdout = 1, ours.stdout
				}
				if theirs.exit != ours.exit || comparable(theirs.stdout) != comparable(ours.stdout) {
					complaint = "info differs"
				}
			}
			if complaint != "" {
				t.Errorf("%s\nconfiguration:\n%s\nbefore: %q\narguments: %q\n%s\n%s",
					complaint, tr.config, tr.before, tr.args, theirs, ours)
			}
		})
	}
	if t.Logf("kafka-storage succeeded in %d of %d trials", good, *trials); good < *trials/4 {
		t.Error("too few trials succeed: make unusual choices rarer")
	}
}

// prepare empties the directory work, writes the files with which the trial begins, and returns them.
func (tr trial) prepare(t *testing.T, work string) files {
	t.Helper()
	old, err := filepath.Glob(filepath.Join(work, "*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range old {
		if err := os.RemoveAll(path); err != nil {
			t.Fatal(err)
		}
	}
	for path, content := range tr.before {
		full := filepath.Join(work, path)
		dir := filepath.Dir(full)
		if strings.HasSuffix(path, "/") {
			dir = full
		}
		if err := os.MkdirAll(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		if !strings.HasSuffix(path, "/") {
			writeFile(t, full, content)
		}
	}
	writeFile(t, filepath.Join(work, "server.properties"), tr.config)
	return filesIn(t, work)
}

// files is the content of a directory: the mode of each path and, for a file, its text with random parts masked.
type files map[string]string

var (
	dateLine         = regexp.MustCompile(`(?m)^#\w{3} \w{3} .*$`)
	givenDirectories = []string{ownDirectoryID, firstDirectoryID, otherDirectoryID, zeroDirectoryID}
	directoryLine    = regexp.MustCompile(`(?m)^directory\.id=(.*)$`)
)

func filesIn(t *testing.T, work string) files {
	t.Helper()
	found := files{}
	err := filepath.WalkDir(work, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		text := info.Mode().String()
		switch {
		case d.IsDir():
		case strings.HasSuffix(path, ".checkpoint") && info.Size() > 0:
			text += lines(masked(kafkaDump(t, path)))
		case d.Name() == "meta.properties":
			properties := directoryLine.ReplaceAllStringFunc(readFile(t, path), func(line string) string {
				if slices.Contains(givenDirectories, strings.TrimPrefix(line, "directory.id=")) {
					return line
				}
				return "directory.id=RANDOM"
			})
			text += " " + dateLine.ReplaceAllString(recorded.InOrderOfJava17(properties), "#DATE")
		default:
			text += " " + readFile(t, path)
		}
		found[path] = text
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// diff describes one path that differs. It returns "" if none does.
func (want files) diff(got files) string {
	for path, text := range want {
		if got[path] != text {
			return fmt.Sprintf("%s\n got: %s\nwant: %s", path, got[path], text)
		}
	}
	for path, text := range got {
		if _, ok := want[path]; !ok {
			return fmt.Sprintf("%s should not be there: %s", path, text)
		}
	}
	return ""
}

// difference describes how the tools differ, by the rules for the recorded cases. It returns "" if they do not. Where
// Kafka's tool fails midway, kstorage must fail before it writes anything.
func difference(theirs, ours result, before, theirFiles, ourFiles files) string {
	switch {
	case theirs.exit != ours.exit:
		return fmt.Sprintf("exit code %d, not %d", ours.exit, theirs.exit)
	case strings.Contains(theirs.stderr, "already formatted") && !strings.Contains(ours.stderr, "already formatted"):
		return "standard error lacks `already formatted`, which scripts look for"
	case ours.exit != 0:
		return refusal(theirs, ours, before, ourFiles)
	case comparable(theirs.stdout) != comparable(ours.stdout):
		return "standard output differs"
	}
	return theirFiles.diff(ourFiles)
}

// refusal describes what is wrong with a command that must fail. It returns "" if the exit code is 1, standard error
// has a reason and no file has changed.
func refusal(theirs, ours result, before, after files) string {
	switch {
	case ours.exit != 1:
		return "the exit code is not 1"
	case ours.stdout != "" && comparable(ours.stdout) != comparable(theirs.stdout):
		return "a command that fails wrote to standard output"
	case strings.TrimSpace(ours.stderr) == "":
		return "no reason on standard error"
	case strings.Contains(ours.stderr, "already formatted") && !strings.Contains(theirs.stderr, "already formatted"):
		return "standard error has `already formatted`, which scripts take for success"
	case strings.Contains(ours.stderr, "panic:") || strings.Contains(ours.stderr, "goroutine "):
		return "a stack trace"
	}
	return before.diff(after)
}

var stackTrace = regexp.MustCompile(`(?m)^(\tat .*|[\w.]+(Exception|Error): .*|Caused by: .*|\t\.\.\. \d+ more)\n`)

// comparable sorts the lines, because Kafka lists directories in the order of a hash map. It masks the list of
// records and removes the stack traces that Kafka's tool prints on standard output.
func comparable(stdout string) string {
	all := strings.Split(stackTrace.ReplaceAllString(stdout, ""), "\n")
	for i, line := range all {
		if strings.HasPrefix(line, "Bootstrap metadata: ") {
			all[i] = "Bootstrap metadata: "
		}
	}
	slices.Sort(all)
	return strings.Join(all, "\n")
}
