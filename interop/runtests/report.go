package main

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// slowSeconds is the time from which a subtest that passes gets a line.
const slowSeconds = 5

// event is a line of `go test -json`. See `go doc cmd/test2json`.
type event struct {
	Action  string
	Package string
	Test    string // "": the event is about the package
	Elapsed float64
	Output  string
}

var (
	// framing matches the lines with which package testing announces a test or its result.
	framing = regexp.MustCompile(`^\s*(=== [A-Z]+|--- (PASS|SKIP|FAIL):) |^(PASS|FAIL)\n|^\? `)
	// position matches the file and line in front of a logged message.
	position = regexp.MustCompile(`^\s*\S+\.go:\d+: `)
)

// report prints the results of one package.
type report struct {
	out     io.Writer
	logs    map[string]string  // of the tests that have not ended
	spent   map[string]float64 // the seconds that the subtests of each test have taken
	results map[string]int     // the number of tests for each result, without subtests
}

func newReport(out io.Writer) *report {
	return &report{out: out, logs: map[string]string{}, spent: map[string]float64{}, results: map[string]int{}}
}

// printReport reads events until they end.
func printReport(out io.Writer, events io.Reader) error {
	reports := map[string]*report{}
	decoder := json.NewDecoder(events)
	for {
		var e event
		if err := decoder.Decode(&e); err == io.EOF {
			return nil
		} else if err != nil {
			return fmt.Errorf("read the events: %w", err)
		}
		if reports[e.Package] == nil {
			reports[e.Package] = newReport(out)
		}
		reports[e.Package].add(e)
	}
}

func (r *report) add(e event) {
	switch e.Action {
	case "run":
		r.logs[e.Test] = ""
	case "output", "build-output":
		r.addOutput(e)
	case "pass", "skip", "fail":
		if e.Test == "" {
			r.endPackage(e)
		} else {
			r.endTest(e)
		}
	}
}

func (r *report) addOutput(e event) {
	switch {
	case framing.MatchString(e.Output):
	case e.Test == "":
		fmt.Fprint(r.out, e.Output)
	default:
		r.logs[e.Test] += e.Output
	}
}

func (r *report) endTest(e event) {
	log := r.logs[e.Test]
	delete(r.logs, e.Test)
	seconds := max(e.Elapsed, r.spent[e.Test]) // Elapsed leaves out parallel subtests
	isSubtest := strings.Contains(e.Test, "/")
	if isSubtest {
		r.spent[path.Dir(e.Test)] += seconds
	} else {
		r.results[e.Action]++
	}
	switch {
	case e.Action == "skip":
		fmt.Fprintf(r.out, "SKIP         %s: %s\n", e.Test, lastMessage(log))
	case e.Action == "fail":
		fmt.Fprintf(r.out, "FAIL %6.1fs %s\n%s", seconds, e.Test, log)
	case !isSubtest || seconds >= slowSeconds:
		fmt.Fprintf(r.out, "PASS %6.1fs %s\n", seconds, e.Test)
	}
}

// endPackage also prints the tests that a panic or a timeout has left without a result.
func (r *report) endPackage(e event) {
	for _, test := range slices.Sorted(maps.Keys(r.logs)) {
		fmt.Fprintf(r.out, "UNFINISHED   %s\n%s", test, r.logs[test])
	}
	if len(r.results) > 0 {
		fmt.Fprintf(r.out, "%s: %d passed, %d skipped, %d failed\n",
			e.Package, r.results["pass"], r.results["skip"], r.results["fail"])
	}
}

func lastMessage(log string) string {
	lines := strings.Split(strings.TrimSpace(log), "\n")
	return position.ReplaceAllString(lines[len(lines)-1], "")
}
