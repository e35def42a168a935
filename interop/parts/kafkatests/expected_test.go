package kafkatests

import (
	_ "embed"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

//go:embed expected.txt
var expectedText string

// A controller is the implementation that a run tests.
type controller string

const (
	kstorage controller = "kstorage"
	kafka    controller = "kafka"
)

// An outcome is how one variant of a test has ended.
type outcome string

const (
	passed   outcome = "passed"
	failed   outcome = "failed"
	disabled outcome = "disabled" // by Kafka, with an annotation or an assumption
	combined outcome = "combined" // not run, because its nodes are both broker and controller
)

// A result is a line that Recorder.java writes.
type result struct {
	Name    string // the method, and from its second variant on also # and the variant's number
	Outcome outcome
	Detail  string // the stack trace of a failure
}

// A mark says with which controllers a test fails.
type mark string

const (
	kstorageFails mark = "kstorage fails"
	bothFail      mark = "both fail"
	bothFlake     mark = "both flake"
)

// An expectation is a paragraph of expected.txt.
type expectation struct {
	mark    mark
	symptom string // a part of the stack trace, so that the entry does not excuse another failure
}

// expectations has the entries of expected.txt by the simple name of the class, and then by the name of the result.
type expectations map[string]map[string]expectation

// parseExpectations parses the format that the head of expected.txt describes.
func parseExpectations(text string) (expectations, error) {
	all := expectations{}
	for paragraph := range strings.SplitSeq(strings.TrimSpace(text), "\n\n") {
		if err := all.add(strings.Split(paragraph, "\n")); err != nil {
			return nil, fmt.Errorf("expected.txt: %w, in this paragraph:\n%s", err, paragraph)
		}
	}
	return all, nil
}

func (all expectations) add(lines []string) error {
	markLine := slices.IndexFunc(lines, func(line string) bool { return !strings.HasPrefix(line, "#") })
	switch markLine {
	case -1:
		return nil
	case 0:
		return errors.New("no comment gives the reason")
	case len(lines) - 1:
		return errors.New("no test follows the mark")
	}
	expected, err := parseMark(lines[markLine])
	if err != nil {
		return err
	}
	for _, line := range lines[markLine+1:] {
		class, name, ok := strings.Cut(strings.TrimSpace(line), ".")
		if !ok {
			return fmt.Errorf("%q is not CLASS.METHOD", line)
		}
		if _, twice := all[class][name]; twice {
			return fmt.Errorf("%s.%s is listed twice", class, name)
		}
		if all[class] == nil {
			all[class] = map[string]expectation{}
		}
		all[class][name] = expected
	}
	return nil
}

func parseMark(line string) (expectation, error) {
	name, symptom, _ := strings.Cut(line, ": ")
	expected := expectation{mark(name), symptom}
	if !slices.Contains([]mark{kstorageFails, bothFail, bothFlake}, expected.mark) {
		return expectation{}, fmt.Errorf("%q is no mark", name)
	}
	if symptom == "" {
		return expectation{}, errors.New("the mark has no text of the failure")
	}
	return expected, nil
}

// A surprise is a difference between the results of a class and expected.txt.
type surprise struct{ name, problem string }

const (
	unexpectedFailure = "has failed"
	otherFailure      = "has failed, but not as expected.txt says"
	unexpectedPass    = "has passed: remove it from expected.txt"
	staleEntry        = "has not run: remove it from expected.txt"
)

// judge compares the results of a class with its entries.
func judge(tested controller, results []result, entries map[string]expectation) []surprise {
	var surprises []surprise
	ran := map[string]bool{}
	for _, r := range results {
		if r.Outcome != passed && r.Outcome != failed {
			continue
		}
		ran[r.Name] = true
		expected, listed := entries[r.Name]
		onlyOtherController := tested == kafka && expected.mark == kstorageFails
		mayFail := listed && !onlyOtherController
		switch {
		case r.Outcome == failed && !mayFail:
			surprises = append(surprises, surprise{r.Name, unexpectedFailure})
		case r.Outcome == failed && !strings.Contains(r.Detail, expected.symptom):
			surprises = append(surprises, surprise{r.Name, otherFailure})
		case r.Outcome == passed && mayFail && expected.mark != bothFlake:
			surprises = append(surprises, surprise{r.Name, unexpectedPass})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		if !ran[name] {
			surprises = append(surprises, surprise{name, staleEntry})
		}
	}
	return surprises
}
