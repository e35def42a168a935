package pages

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
)

// block is a fenced block of a page.
type block struct {
	line       int    // the number of its first line in the page, from 1
	info       string // the words after ```
	text       string // without the margin
	margin     string // the blanks before each line, if the block is part of a numbered step
	start, end int    // the offsets of its lines in the page
}

var fence = regexp.MustCompile("(?m)^( *)```(\\w[^\n]*)\n((?s).*?)^ *```$")

func blocks(page string) []block {
	var out []block
	for _, m := range fence.FindAllStringSubmatchIndex(page, -1) {
		b := block{margin: page[m[2]:m[3]], info: page[m[4]:m[5]], start: m[6], end: m[7]}
		b.line = strings.Count(page[:b.start], "\n") + 1
		for line := range strings.Lines(page[b.start:b.end]) {
			b.text += strings.TrimPrefix(line, b.margin)
		}
		out = append(out, b)
	}
	return out
}

// withMargin returns text as the page must have it in this block.
func (b block) withMargin(text string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		if line != "\n" {
			out.WriteString(b.margin)
		}
		out.WriteString(line)
	}
	return out.String()
}

func TestBlockInAStep(t *testing.T) {
	const lines = "   one |\n     two\n\n   three\n"
	page := "1. Run:\n\n   ```sh\n" + lines + "   ```\n"
	b := blocks(page)[0]
	if want := "one |\n  two\n\nthree\n"; b.text != want {
		t.Errorf("the text is %q, want %q", b.text, want)
	}
	if page[b.start:b.end] != lines || b.withMargin(b.text) != lines {
		t.Errorf("an update would replace %q with %q", page[b.start:b.end], b.withMargin(b.text))
	}
}

// step is one run of a block of a page, or of the setup commands of a plan.
type step struct {
	where    string // for errors
	commands string
	output   *block // what the commands must print; nil if that is not checked
	visible  bool   // the commands are a block of the page under test

	machines   string // on=; "" is the machine on which the page runs
	exit       string // exit=
	needsKafka bool   // needs=kafka
	background bool   // terminal=own
	newIDs     bool   // ids=new
}

// stepsOf returns a step for each sh block of a page.
func stepsOf(name, page string) []step {
	var out []step
	all := blocks(page)
	for i, b := range all {
		if b.info != "sh" {
			continue
		}
		s := step{where: fmt.Sprintf("%s:%d", name, b.line), commands: b.text, visible: true}
		if i+1 < len(all) && all[i+1].info == "text" {
			s.output = &all[i+1]
		}
		out = append(out, s)
	}
	return out
}

func planFile(page string) string {
	return filepath.Join("testdata", strings.TrimSuffix(filepath.Base(page), ".md")+".txtar")
}

// loadSteps returns the steps that test a page.
func loadSteps(name string) ([]step, error) {
	page, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	visible := stepsOf(name, string(page))
	plan, err := os.ReadFile(planFile(name))
	if errors.Is(err, fs.ErrNotExist) {
		return visible, nil
	} else if err != nil {
		return nil, err
	}
	return applyPlan(planFile(name), plan, visible)
}

// applyPlan returns the steps of a plan. It fails unless the plan runs all visible steps, in their order.
func applyPlan(file string, plan []byte, visible []step) ([]step, error) {
	var out []step
	next := 0
	for _, section := range txtar.Parse(plan).Files {
		verb, options, _ := strings.Cut(section.Name, " ")
		anchor := strings.TrimSpace(string(section.Data))
		hasAnchor := func(s step) bool { return anchor != "" && strings.Contains(s.commands, anchor) }
		var s step
		switch verb {
		case "continue":
			earlier, err := loadSteps(docs + options)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", file, err)
			}
			for _, s := range earlier { // the test of that page checks their output
				s.output = nil
				s.visible = false
				out = append(out, s)
			}
			continue
		case "setup":
			s = step{where: file, commands: string(section.Data)}
		case "run":
			if next == len(visible) || !hasAnchor(visible[next]) {
				return nil, fmt.Errorf("%s: block %d of the page must have %q", file, next+1, anchor)
			}
			s = visible[next]
			next++
		case "repeat":
			i := slices.IndexFunc(visible[:next], hasAnchor)
			if i < 0 {
				return nil, fmt.Errorf("%s: no earlier block of the page has %q", file, anchor)
			}
			s = visible[i]
		default:
			return nil, fmt.Errorf("%s: unknown section %q", file, section.Name)
		}
		if err := s.setOptions(options); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		out = append(out, s)
	}
	if next < len(visible) {
		return nil, fmt.Errorf("%s does not run %s", file, visible[next].where)
	}
	return out, nil
}

func (s *step) setOptions(options string) error {
	for option := range strings.FieldsSeq(options) {
		switch key, value, _ := strings.Cut(option, "="); {
		case key == "on":
			s.machines = value
		case key == "exit":
			s.exit = value
		case option == "needs=kafka":
			s.needsKafka = true
		case option == "terminal=own":
			s.background = true
		case option == "ids=new":
			s.newIDs = true
		default:
			return fmt.Errorf("unknown option %q", option)
		}
	}
	return nil
}

// Each plan belongs to a page, and fits it.
func TestPlans(t *testing.T) {
	unused, err := filepath.Glob("testdata/*.txtar")
	check(t, err)
	for _, name := range pages(t) {
		if _, err := loadSteps(name); err != nil {
			t.Error(err)
		}
		unused = slices.DeleteFunc(unused, func(file string) bool { return file == planFile(name) })
	}
	if len(unused) > 0 {
		t.Errorf("%q belong to no page", unused)
	}
}

// A plan must not leave a block untested after its page has changed.
func TestOutdatedPlan(t *testing.T) {
	visible := stepsOf("page.md", "```sh\necho one\n```\n```sh\necho two\n```\n")
	for _, test := range []struct{ name, plan, want string }{
		{"changed block", "-- run --\none\n-- run --\nthree\n", `block 2 of the page must have "three"`},
		{"moved block", "-- run --\ntwo\n-- run --\none\n", `block 1 of the page must have "two"`},
		{"removed block", "-- run --\none\n-- run --\ntwo\n-- run --\ntwo\n", `block 3 of the page must have "two"`},
		{"added block", "-- run --\none\n", "does not run page.md:5"},
		{"no anchor", "-- run --\n", `block 1 of the page must have ""`},
		{"repeat of a later block", "-- run --\none\n-- repeat --\ntwo\n", `no earlier block of the page has "two"`},
		{"removed page", "-- continue missing.md --\n", "missing.md"},
		{"misspelt option", "-- run need=kafka --\none\n", `unknown option "need=kafka"`},
	} {
		if _, err := applyPlan("plan", []byte(test.plan), visible); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: the error is %v, and should have %s", test.name, err, test.want)
		}
	}
}
