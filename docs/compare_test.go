package docs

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
	{regexp.MustCompile(`/home/you/`), ""}, // the folder in which the commands run
	{regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+Z`), "TIME"},
	{regexp.MustCompile(`^#\w{3} \w{3} \d\d [\d:]+ .*`), "#TIME"},
	{regexp.MustCompile(`\bafter=\S+`), "after=TIME"},
	{regexp.MustCompile(`^(LeaderId|LeaderEpoch|HighWatermark|MaxFollowerLag|MaxFollowerLagTimeMs): .*`), "$1: N"},
	{regexp.MustCompile(`\bfrom=\S+`), "from=LEADER"},
	{regexp.MustCompile(`\bEpoch: \d+`), "Epoch: N"},
	{regexp.MustCompile(`^(\d+) (ID\d+) -?\d+ \d+ -?\d+ -?\d+ (\w+)`), "$1 $2 N N N N $3"},
	{regexp.MustCompile(`\b(Leader|Follower) *$`), "Voter"},
	{regexp.MustCompile(`^(\d+ (controller|broker)) \d+ \d+ \d+`), "$1 N N N"}, // a row of kstorage check
	{regexp.MustCompile(`\bepoch \d+, offsets up to \d+`), "epoch N, offsets up to N"},
	{regexp.MustCompile(`\bafter offset \d+`), "after offset N"},
	{regexp.MustCompile(`\b\d{20}-\d{10}\b`), "SNAPSHOT"},
}

var (
	table  = regexp.MustCompile(`(?m)(^\d+\s+\S{22}\s.*\n)+`) // the rows of describe --replication
	voters = regexp.MustCompile(`\[(\{"id": .*?\})(, \{"id": .*?\})*\]`)
	member = regexp.MustCompile(`\{"id": .*?(\}\]|"\})`)
)

// order sorts lists of nodes by id. The commands print the leader first, then the others in the order in which they
// joined.
func order(text string) string {
	text = table.ReplaceAllStringFunc(text, func(rows string) string {
		lines := strings.Split(strings.TrimSuffix(rows, "\n"), "\n")
		slices.SortStableFunc(lines, func(a, b string) int { return strings.Compare(idAndStatus(a), idAndStatus(b)) })
		return strings.Join(lines, "\n") + "\n"
	})
	return voters.ReplaceAllStringFunc(text, func(list string) string {
		members := member.FindAllString(strings.Trim(list, "[]"), -1)
		slices.Sort(members)
		return "[" + strings.Join(members, ", ") + "]"
	})
}

// idAndStatus returns the parts of a row that are the same in each run. Leaders count as followers.
func idAndStatus(row string) string {
	fields := strings.Fields(row)
	return fields[0] + " " + strings.Replace(fields[len(fields)-1], "Leader", "Follower", 1)
}

// canonical returns the lines of text without what may differ from run to run.
func canonical(text string, known ids) []string {
	var out []string
	text = order(text)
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
