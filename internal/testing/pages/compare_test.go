package pages

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// ids maps the ids of a text to names, ID1, ID2 and so on, in the order of their first use.
type ids map[string]string

var (
	anyID = regexp.MustCompile(`[A-Za-z0-9_-]+`)
	blank = regexp.MustCompile(`[ \t]+`)
)

// chance has the parts of a line that may differ from run to run, and what replaces them.
var chance = []struct {
	pattern *regexp.Regexp
	instead string
}{
	{regexp.MustCompile(`127\.0\.0\.1`), "localhost"},
	{regexp.MustCompile(`/home/you/`), ""}, // the directory in which the commands run
	{regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+Z`), "TIME"},
	{regexp.MustCompile(`\bafter offset \d+`), "after offset N"},
	{regexp.MustCompile(`\b(leader|epoch|high watermark) \d+`), "$1 N"},
	{regexp.MustCompile(`\d+ \S+ ago (\S+)( \(leader\))?$`), "LAG $1"}, // a row of kstorage status
	// In the plan of kstorage recover, either copy can be the newest.
	{regexp.MustCompile(`^\d+ (controller|broker)( \d+){3} \S+$`), "COPY"},
	{regexp.MustCompile(`metadata of node \d+`), "metadata of node N"},
	{regexp.MustCompile(`\d{20}-\d{10}\.checkpoint`), "SNAPSHOT"},
}

// canonical returns the lines of text without what may differ from run to run.
func canonical(text string, known ids) []string {
	var out []string
	for _, line := range strings.Split(strings.TrimRight(text, "\n"), "\n") {
		line = strings.TrimRight(blank.ReplaceAllString(line, " "), " ")
		line = anyID.ReplaceAllStringFunc(line, func(word string) string {
			if len(word) != 22 || !strings.ContainsAny(word, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789") {
				return word
			}
			if known[word] == "" {
				known[word] = fmt.Sprintf("ID%d", len(known)+1)
			}
			return known[word]
		})
		for _, c := range chance {
			line = c.pattern.ReplaceAllString(line, c.instead)
		}
		out = append(out, line)
	}
	return out
}

// differs describes the first difference between the lines of the page and those that were printed. It returns "" if
// there is none.
func differs(page, printed []string) string {
	for i, line := range page {
		if line == "..." {
			rest := page[i+1:]
			for skip := range len(printed) + 1 {
				if differs(rest, printed[skip:]) == "" {
					return ""
				}
			}
			return fmt.Sprintf("the lines after ..., from %q on, are not printed", slices.Concat(rest, []string{""})[0])
		}
		if len(printed) == 0 {
			return fmt.Sprintf("%q is not printed", line)
		}
		if line != printed[0] {
			return fmt.Sprintf("the page has %q, but %q is printed", line, printed[0])
		}
		printed = printed[1:]
	}
	if len(printed) > 0 {
		return fmt.Sprintf("%q is printed, but not in the page", printed[0])
	}
	return ""
}

// renew returns output as the new text of a block. If text has a line ..., renew only updates its other lines.
func renew(text, output string) string {
	lines := strings.SplitAfter(text, "\n")
	if !slices.Contains(lines, "...\n") {
		return output
	}
	printed := strings.SplitAfter(output, "\n")
	for i, line := range lines {
		for _, p := range printed {
			if line != "...\n" && differs(canonical(line, ids{}), canonical(p, ids{})) == "" {
				lines[i] = p
				break
			}
		}
	}
	return strings.Join(lines, "")
}
