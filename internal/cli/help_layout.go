package cli

import (
	"regexp"
	"strings"
)

const helpWidth = 80

// fill reflows paragraphs. An indented line is a command, which it folds.
func fill(text string) string {
	var out, paragraph string
	for line := range strings.SplitSeq(text, "\n") {
		if line != "" && line[0] != ' ' {
			paragraph += line + " "
			continue
		}
		out += wrap(paragraph, 0) + fold(line) + "\n"
		paragraph = ""
	}
	return out + wrap(paragraph, 0)
}

// wrap breaks text into lines that begin with indent blanks.
func wrap(text string, indent int) string {
	var lines []string
	for word := range strings.FieldsSeq(text) {
		last := len(lines) - 1
		fits := last >= 0 && len(lines[last])+1+len(word) <= helpWidth
		if fits {
			lines[last] += " " + word
		} else {
			lines = append(lines, strings.Repeat(" ", indent)+word)
		}
	}
	return strings.Join(append(lines, ""), "\n")
}

// commandWord matches a comment, or a word with the blanks in its quotes and brackets, and the blanks before either.
var commandWord = regexp.MustCompile(` *(#.*|("[^"]*"|'[^']*'|\[[^\]]*\]|\S)+)`)

// phrases splits a command where a line may end. An option keeps its value, a program after && its first argument, and
// a word the comment after it.
func phrases(command string) (all []string) {
	keepsNext := false
	previous := ""
	for _, word := range commandWord.FindAllString(command, -1) {
		first := strings.TrimLeft(word, " ")[0]
		isValue := keepsNext && first != '-' && first != '['
		if all != nil && (isValue || first == '#') {
			all[len(all)-1] += word
		} else {
			all = append(all, word)
		}
		keepsNext = first == '-' || previous == " &&"
		previous = word
	}
	return all
}

// fold breaks a long command with backslashes, so that a shell still reads the same words.
func fold(command string) string {
	if len(command) <= helpWidth {
		return command
	}
	const width = helpWidth - len(` \`)
	var done, line string
	for _, phrase := range phrases(command) {
		if line != "" && len(line+phrase) > width {
			done += line + " \\\n"
			line = "   " // the phrase begins with one more blank
		}
		// A list that is longer than a line continues at the margin, because a blank would split it.
		for i, item := range strings.SplitAfter(phrase, ",") {
			if i > 0 && len(line+item) > width {
				done += line + "\\\n"
				line = ""
			}
			line += item
		}
	}
	return done + line
}
