package guards

import (
	"slices"
	"strconv"
	"strings"
)

// commandLine is the words of a printed command. No word of the model needs quotes.
type commandLine []string

// printedCommands returns each command of a program in a text, up to the end of its line.
func printedCommands(text, program string) (commands []commandLine) {
	for line := range strings.Lines(text) {
		if _, rest, found := strings.Cut(line, program+" "); found {
			commands = append(commands, strings.Fields(program+" "+rest))
		}
	}
	return commands
}

func (c commandLine) has(option string) bool { return slices.Contains(c, option) }

// value returns the word after an option, or "".
func (c commandLine) value(option string) string {
	if i := slices.Index(c, option); i >= 0 && i+1 < len(c) {
		return c[i+1]
	}
	return ""
}

// connection returns the options that name the cluster.
func (c commandLine) connection() string {
	for _, option := range []string{"--bootstrap-server", "--bootstrap-controller", "--config"} {
		if c.has(option) {
			return option + " " + c.value(option)
		}
	}
	return ""
}

func (c commandLine) number(option string) int {
	value, err := strconv.Atoi(c.value(option))
	must(err)
	return value
}
