//go:build interop

package interop

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// This file follows a page on the machines of a combinedCluster. It replaces only names, paths, ids and timeouts.

var (
	shellBlock    = regexp.MustCompile("(?ms)^```sh\n(.*?)^```$")
	stepNumber    = regexp.MustCompile(`(?m)^\d+\. `)
	blockOfStep   = regexp.MustCompile(`(?m)(^ {7}.*\n)+`)
	settingsBlock = regexp.MustCompile(`\A( *[a-z.]+=\S+\n)+\z`)
)

// numberedSteps returns the indented blocks of each step in a section of a page, by the step's number.
func numberedSteps(t *testing.T, page, heading string) (steps [][]string) {
	_, section, _ := strings.Cut(readFile(t, "../docs/"+page), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, step := range stepNumber.Split(section, -1) {
		steps = append(steps, blockOfStep.FindAllString(step, -1))
	}
	return steps
}

// follow does a step on a node's machine, and returns the result of its last block of commands, or of one that fails.
func (c *combinedCluster) follow(t *testing.T, n *node, blocks []string) (last result) {
	t.Helper()
	for _, block := range blocks {
		if settingsBlock.MatchString(block) {
			changeSettings(t, n, c.localize(n, block))
			continue
		}
		last = c.paste(t, n, block)
		if last.exit != 0 {
			break
		}
	}
	return last
}

// changeSettings replaces lines of a node's file.
func changeSettings(t *testing.T, n *node, settings string) {
	text := readFile(t, n.config)
	for setting := range strings.FieldsSeq(settings) {
		key, _, _ := strings.Cut(setting, "=")
		old := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(key) + `=.*\n`)
		text = old.ReplaceAllString(text, "") + setting + "\n"
	}
	writeFile(t, n.config, text)
}

// localize turns a page's example, which is for the first old or new node, into the text for n.
func (c *combinedCluster) localize(n *node, text string) string {
	pairs := []string{
		"/etc/kafka", n.dir(),
		"/var/lib/kafka", n.metadata,
		"://:9092", "://" + n.brokerAddress(),
		"://kafka1:9092", "://" + n.brokerAddress(),
		"://:9093", "://" + n.controllerAddress(),
		"://new1:9093", "://" + n.controllerAddress(),
		"node.id=11", fmt.Sprint("node.id=", n.id),
		"--can-stop 1", fmt.Sprint("--can-stop ", n.id),
		"--controller-id 1", fmt.Sprint("--controller-id ", n.id),
		"--timeout 30m", "--timeout 4m",
	}
	for i, old := range c.brokers {
		pairs = append(pairs, fmt.Sprintf("kafka%d:9093", i+1), old.controllerAddress())
	}
	for i, added := range c.controllers {
		pairs = append(pairs, fmt.Sprintf("new%d:9093", i+1), added.controllerAddress())
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

// paste runs commands in a shell, whose systemctl passes its arguments to the test, and waits for it.
func (c *combinedCluster) paste(t *testing.T, n *node, commands string) result {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", c.localize(n, commands))
	bin := toolsWithCallback(t, "systemctl")
	cmd.Env = []string{"PATH=" + bin + ":" + os.Getenv("PATH")}
	return runWithCallback(t, cmd, func(arguments string) { c.systemctl(t, n, arguments) })
}

// systemctl returns when systemd would: for Kafka's unit once the process runs, and for ours once the node is ready.
func (c *combinedCluster) systemctl(t *testing.T, n *node, arguments string) {
	t.Helper()
	switch arguments {
	case "stop kafka":
		stopServers(t, c.servers[n.id])
	case "start kafka":
		c.startUnit(t, n)
	case "restart kafka":
		stopServers(t, c.servers[n.id])
		c.duringRestart(n)
		c.startUnit(t, n)
	case "enable --now kstorage":
		cmd := exec.Command("sh", "-c", `. ./kstorage.env && exec "$0" start --config "$1" $ARGS`, lab.kstorage, n.config)
		cmd.Dir = n.dir()
		cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
		c.servers[n.id] = runServer(t, n, cmd)
		c.servers[n.id].wait(t, started)
	default:
		t.Fatalf("the test does not support systemctl %s", arguments)
	}
}

// startUnit starts Kafka as a unit does that runs format --auto before each start.
func (c *combinedCluster) startUnit(t *testing.T, n *node) {
	t.Helper()
	expectQuiet(t, onNode(t, n, "format --auto"))
	c.servers[n.id] = startServer(t, n)
}
