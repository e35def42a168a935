// Package docs tests the README and the pages in this folder. It runs their commands and compares the output with the
// page.
//
// The first word of a fenced block says what the block is:
//
//	sh          Commands for bash, run in the order of the page. Words after sh set options:
//	            exit=1              the last command must exit with this code
//	            on=kafka1,kafka2    run the commands on each of these machines
//	            in=FILE             the commands are also in this file of examples/
//	            needs=kafka         the commands need Apache Kafka: only make interop runs them
//	            terminal=own        the commands keep running, as in a terminal of their own
//	text        The output of the sh block before it, on both streams. A line ... stands for any lines. Times, offsets
//	            and the leader may differ. Ids may differ if they do so everywhere in the same way.
//	any other   An extract from a file of examples/.
//
// A page with "<!-- continues PAGE -->" continues where that page ends. "<!-- repeats HEADING -->" runs the blocks of
// an earlier section again. Blocks in comments are run, too.
//
//	go test ./docs -update    write the output into the pages
package docs

import (
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"

	"kstorage/internal/testing/nodetest"
)

var update = flag.Bool("update", false, "write the output of the commands into the pages")

func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "systemctl" {
		os.Exit(systemctl(os.Args[1:]))
	}
	flag.Parse()
	os.Exit(m.Run())
}

// block is a fenced block of a page.
type block struct {
	line  int      // number of its first line in the page, from 1
	info  []string // the words after ```
	text  string
	start int // offset of text in the page
}

// attribute returns the VALUE of an option KEY=VALUE.
func (b block) attribute(key string) string {
	for _, word := range b.info[1:] {
		if value, ok := strings.CutPrefix(word, key+"="); ok {
			return value
		}
	}
	return ""
}

var fence = regexp.MustCompile("(?m)^```(\\w[^\n]*)\n((?s).*?)^```$")

func blocks(page string) []block {
	var out []block
	for _, m := range fence.FindAllStringSubmatchIndex(page, -1) {
		out = append(out, block{
			line: strings.Count(page[:m[4]], "\n") + 1, info: strings.Fields(page[m[2]:m[3]]),
			text: page[m[4]:m[5]], start: m[4],
		})
	}
	return out
}

var continues = regexp.MustCompile(`(?m)^<!-- continues (\S+) -->$`)

// story returns the blocks of a page, and before them those of the pages that it continues.
func story(t *testing.T, name string) (before, own []block) {
	page := read(t, name)
	if m := continues.FindStringSubmatch(page); m != nil {
		first, second := story(t, m[1])
		before = append(first, second...)
	}
	return before, withRepeats(t, page)
}

var repeats = regexp.MustCompile(`(?m)^<!-- repeats (.+) -->$`)

// withRepeats returns the blocks of a page in the order in which they run.
func withRepeats(t *testing.T, page string) []block {
	between := func(from, to int) []block {
		return slices.DeleteFunc(blocks(page), func(b block) bool { return b.start < from || b.start >= to })
	}
	var out []block
	done := 0
	for _, m := range repeats.FindAllStringSubmatchIndex(page, -1) {
		title := page[m[2]:m[3]]
		_, rest, found := strings.Cut(page[:m[0]], "\n## "+title+"\n")
		if !found {
			t.Fatalf("there is no section %q to repeat", title)
		}
		section, _, _ := strings.Cut(rest, "\n## ")
		from := m[0] - len(rest)
		out = slices.Concat(out, between(done, m[0]), between(from, from+len(section)))
		done = m[1]
	}
	return append(out, between(done, len(page))...)
}

// pages returns the paths of all pages with commands to test.
func pages(t *testing.T) []string {
	t.Helper()
	names, err := filepath.Glob("*.md")
	if err != nil || len(names) == 0 {
		t.Fatal("no pages", err)
	}
	return append(names, "../README.md")
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestPages(t *testing.T) {
	for _, program := range []string{"bash", "curl", "make", "openssl"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Fatalf("the pages need %s: %v", program, err)
		}
	}
	programs := build(t)
	self, err := os.Executable()
	check(t, err)
	check(t, os.Symlink(self, filepath.Join(programs, "systemctl")))
	t.Run("installed", func(t *testing.T) { checkInstalled(t, programs) })
	checkPages(t, programs, withoutKafka)
}

// withoutKafka leaves out the commands that need Apache Kafka, and their output.
func withoutKafka(page []block) []block {
	var out []block
	left := false
	for _, b := range page {
		if b.info[0] == "sh" {
			left = b.needsKafka()
		}
		if !left {
			out = append(out, b)
		}
	}
	return out
}

func (b block) needsKafka() bool { return b.attribute("needs") == "kafka" }

// checkPages checks what choose takes from each page.
func checkPages(t *testing.T, programs string, choose func([]block) []block) {
	var all sync.WaitGroup // t.Parallel would run only as many pages as there are cores, but they mostly wait
	for _, name := range pages(t) {
		before, own := story(t, name)
		before, own = withoutKafka(before), choose(own)
		if !slices.ContainsFunc(own, func(b block) bool { return b.info[0] == "sh" }) {
			continue
		}
		all.Go(func() {
			t.Run(name, func(t *testing.T) { checkPage(t, programs, name, before, own) })
		})
	}
	all.Wait()
}

// build builds the programs with the flags of this test, so that most packages are in the build cache.
func build(t *testing.T) string {
	dir := t.TempDir()
	args := []string{"build", "-o", dir + "/"}
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			if s.Key == "-tags" || s.Key == "-race" {
				args = append(args, s.Key+"="+s.Value)
			}
		}
	}
	if out, err := exec.Command("go", append(args, "kstorage/cmd/...")...).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return dir
}

// Blocks that are extracts from examples/ are in these files, whatever their indentation.
func TestExtracts(t *testing.T) {
	all := ""
	check(t, filepath.WalkDir("../examples", func(file string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			all += flush(read(t, file))
		}
		return err
	}))
	for _, name := range pages(t) {
		for _, b := range blocks(read(t, name)) {
			in, where := b.attribute("in"), all
			switch {
			case in != "":
				where = flush(read(t, "../examples/"+in))
			case b.info[0] == "sh" || b.info[0] == "text":
				continue
			}
			if !strings.Contains(where, flush(b.text)) {
				t.Errorf("%s:%d: the block is not in examples/%s", name, b.line, in)
			}
		}
	}
}

var indent = regexp.MustCompile(`(?m)^ +`)

func flush(text string) string { return indent.ReplaceAllString(text, "") }

// In a terminal, rm -r asks whether to remove the checkpoint of a controller, which is read-only, and takes the next
// command for the answer. The other tests have no terminal.
func TestRemoveAsksNothing(t *testing.T) {
	for _, name := range pages(t) {
		for _, b := range blocks(read(t, name)) {
			if b.info[0] == "sh" && strings.Contains(b.text, "rm -r ") {
				t.Errorf("%s:%d: write rm -rf", name, b.line)
			}
		}
	}
}

var comment = regexp.MustCompile(`(?s)<!--.*?-->`)

// People copy the blocks of a page during an outage. Those that lose a disk for the test are in comments.
func TestNoDiskIsLost(t *testing.T) {
	for _, name := range pages(t) {
		if strings.Contains(comment.ReplaceAllString(read(t, name), ""), "rm -rf /var/lib/kafka") {
			t.Errorf("%s: a block deletes a disk. Put it into a comment", name)
		}
	}
}

// checkPage runs the commands of the page and compares their output.
func checkPage(t *testing.T, programs, name string, before, own []block) {
	examples, err := filepath.Abs("../examples")
	check(t, err)
	r := &runner{programs: programs, examples: examples, dir: nodetest.Scratch(t), outputs: t.TempDir()}
	var commands []block
	for _, b := range append(before, own...) {
		if b.info[0] == "sh" {
			commands = append(commands, b)
		}
	}
	first := len(commands)
	for _, b := range own {
		if b.info[0] == "sh" {
			first--
		}
	}
	ended := r.run(t, commands)
	page := read(t, name)
	said, printed := ids{}, ids{}
	var renewed strings.Builder // the page with the output of this run
	i, written, same := first-1, 0, true
	for j, b := range own {
		switch {
		case b.info[0] == "sh":
			i++
		case b.info[0] == "text" && j > 0 && own[j-1].info[0] == "sh" && i < ended:
			output := r.output(i)
			if why := differs(canonical(b.text, said), canonical(output, printed)); why != "" {
				same = false
				if !*update {
					t.Errorf("%s:%d: %s. The output is:\n%s", name, b.line, why, output)
				}
			}
			if b.start > written { // not a repeat
				renewed.WriteString(page[written:b.start] + renew(b.text, output))
				written = b.start + len(b.text)
			}
		}
	}
	renewed.WriteString(page[written:])
	if ended < len(commands) {
		where := fmt.Sprintf("%s:%d", name, commands[ended].line)
		if ended < first {
			where = "a page before " + name
		}
		t.Errorf("%s: the exit code of a command is wrong:\n%s\nThe output is:\n%s",
			where, commands[ended].text, r.output(ended))
		r.showLogs(t)
	}
	if *update && !same {
		check(t, os.WriteFile(name, []byte(renewed.String()), 0o644))
	}
}

var (
	statement = regexp.MustCompile(`(?m)^\| (.*) \| (yes|no) \| .*\| (.*)\|$`)
	evidence  = regexp.MustCompile("`(.+?)`")
)

// Each statement in proposals.md that is implemented names the scripts or tests that show it, and these exist.
func TestProposals(t *testing.T) {
	rows := statement.FindAllStringSubmatch(read(t, "proposals.md"), -1)
	if len(rows) == 0 {
		t.Fatal("no statements")
	}
	for _, row := range rows {
		names := evidence.FindAllStringSubmatch(row[3], -1)
		if len(names) == 0 && row[2] == "yes" {
			t.Errorf("nothing shows: %s", row[1])
		}
		for _, name := range names {
			files, text := "../testdata/script/"+name[1]+".txtar", ""
			if folder, test, ok := strings.Cut(name[1], " "); ok {
				files, text = "../"+folder+"/*_test.go", "\nfunc "+test+"("
			}
			found, _ := filepath.Glob(files)
			if !slices.ContainsFunc(found, func(file string) bool { return strings.Contains(read(t, file), text) }) {
				t.Errorf("%s does not exist, but is to show: %s", name[1], row[1])
			}
		}
	}
}
