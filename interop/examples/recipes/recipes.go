// Package recipes reads the commands of docs/docker.md and docs/kubernetes.md, and edits compose files as the manual
// and the examples say. So all tests of the examples run the text that a user copies.
package recipes

import (
	"regexp"
	"strings"
)

// InKafkasContainer is the heading of the recipe that Convert follows.
const InKafkasContainer = "Run kstorage in Kafka's container"

// InOwnContainer is the heading of the recipe that leaves Kafka's image unchanged.
const InOwnContainer = "Run kstorage in a container of its own"

var (
	block     = regexp.MustCompile(`(?m)(^    .*\n)+`)
	imageLine = regexp.MustCompile(`(?m)^    image: (.*)\n`)
	podList   = regexp.MustCompile(`for node in [^;]*;`)
)

// Page is the text of docs/docker.md or docs/kubernetes.md.
type Page string

func (p Page) section(heading string) string {
	_, section, _ := strings.Cut(string(p), "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n#")
	return section
}

// Blocks returns the indented blocks of a section.
func (p Page) Blocks(heading string) []string {
	return block.FindAllString(p.section(heading), -1)
}

// Amend gives a command of a script the options with which the text of a section quotes it, as in `delete pod --force`.
func (p Page) Amend(script, heading, command string) string {
	quoted := regexp.MustCompile("`(" + regexp.QuoteMeta(command) + " --[^`]+)`").FindStringSubmatch(p.section(heading))
	if quoted == nil {
		return script
	}
	return strings.ReplaceAll(script, command, quoted[1])
}

// ScaledLoop returns the loop of "Update the pods" with another count, in the place that the section's text quotes.
func (p Page) ScaledLoop(count string) string {
	const heading = "Update the pods"
	loop := p.Blocks(heading)[0]
	quoted := regexp.MustCompile("`(=[0-9]+)`").FindStringSubmatch(p.section(heading))
	if quoted == nil {
		return loop
	}
	return strings.Replace(loop, quoted[1], "="+count, 1)
}

// ForPods returns the loop of "Update the pods" with another list.
func ForPods(loop, list string) string {
	return podList.ReplaceAllLiteralString(loop, "for node in "+list+";")
}

// Failed ends the output of a Pasted block that has the exit code 1, and has left its shell running.
const Failed = "exit code 1\n"

// Pasted returns a script that runs a block as a terminal does, without set -e, and prints its exit code.
func Pasted(block string) string {
	return "set +e\n" + block + "echo exit code $?\n"
}

// Convert makes each service of a compose file run kstorage in Kafka's container. If the program is mounted from the
// host, dockerfile is empty.
func (p Page) Convert(compose string, mounted bool) (converted, dockerfile string) {
	blocks := p.Blocks(InKafkasContainer)
	lines := blocks[1]
	confluentStart := blocks[2]
	volume := blocks[3]
	image := imageLine.FindStringSubmatch(compose)[1]
	if strings.HasPrefix(image, "confluentinc/") {
		lines = regexp.MustCompile(`exec .*\n$`).ReplaceAllString(lines, strings.TrimLeft(confluentStart, " "))
	}
	if mounted {
		lines = strings.Replace(lines, "build: .", "image: "+image, 1)
		compose = strings.ReplaceAll(compose, "    volumes:\n", "    volumes:\n  "+volume)
	} else {
		dockerfile = regexp.MustCompile(`FROM .*`).ReplaceAllString(blocks[0], "FROM "+image)
		dockerfile = strings.ReplaceAll(dockerfile, "    ", "")
	}
	return imageLine.ReplaceAllLiteralString(compose, lines), dockerfile
}

// WithKafkaControllers follows the comment in examples/compose.yaml, whose text is compose.
func WithKafkaControllers(compose string) string {
	comment := regexp.MustCompile(`  # controller-N-format:\n(  # .*\n)+`).FindString(compose)
	template := strings.ReplaceAll(comment, "  # ", "  ")
	for _, n := range []string{"1", "2", "3"} {
		services := regexp.MustCompile(`\bN\b`).ReplaceAllString(template, n)
		compose = regexp.MustCompile(`  controller-`+n+`:\n(    .*\n)+`).ReplaceAllLiteralString(compose, services)
		compose += "  controller-" + n + "-program:\n" // the volumes end the file
	}
	return compose
}
