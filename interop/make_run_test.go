//go:build interop

package interop

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestKafkaJoinsMakeRun starts a node with `make run`, and a real broker with the commands that this prints.
// Another `make run` goes on with the same cluster.
func TestKafkaJoinsMakeRun(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	// The recipe runs elsewhere, at this test's address, with the program that is built already.
	for _, file := range []string{"../Makefile", "../examples/broker.properties"} {
		text := strings.ReplaceAll(readFile(t, file), "localhost:", host+":")
		writeFile(t, filepath.Join(dir, filepath.Base(file)), text)
	}
	if err := os.Symlink(filepath.Dir(lab.kstorage), filepath.Join(dir, "bin")); err != nil {
		t.Fatal(err)
	}
	scripts := t.TempDir()
	if err := lab.kafka.jvm.WriteScripts(scripts); err != nil {
		t.Fatal(err)
	}
	start := func(id int, command string) *server {
		t.Helper()
		cmd := exec.Command("sh", "-c", "exec "+command)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "PATH="+scripts+":"+os.Getenv("PATH"), fmt.Sprintf(
			"KSTORAGE_OVERRIDE=listeners=CONTROLLER://%s:9093\ncontroller.quorum.bootstrap.servers=%[1]s:9093", host))
		s := runServer(t, &node{id: id}, cmd)
		s.wait(t, started)
		return s
	}
	const run = "make --old-file=build run"
	first := start(1, run)
	first.wait(t, "To start over")
	properties := readFile(t, filepath.Join(dir, "data", "meta.properties"))

	var commands []string // format, start the broker
	lines, _ := first.Lines(0)
	for _, line := range lines {
		if strings.HasPrefix(line, "  ") && strings.Contains(line, "broker.properties") {
			commands = append(commands, line)
		}
	}
	if len(commands) != 2 {
		t.Fatalf("make run prints no way to add a broker: %q", lines)
	}
	if r := runCommand(t, "/bin/sh", dir, nil, "-c", commands[0]); r.exit != 0 {
		t.Fatal(r)
	}
	broker := start(2, commands[1])

	c := brokerCluster{admin: []string{"--bootstrap-server", host + ":9094"}}
	c.tool(t, topicTool, "--create --topic orders")
	c.tool(t, performanceTool, "--topic orders --num-records 10 --record-size 10 --throughput -1")
	out := c.tool(t, consumerTool, "--topic orders --group bar --from-beginning --max-messages 10 --timeout-ms 60000")
	if strings.Count(out, "\n") < 10 {
		t.Errorf("consumed %q, want 10 records", out)
	}

	stopServers(t, broker)
	first.kill()
	start(1, run)
	if again := readFile(t, filepath.Join(dir, "data", "meta.properties")); again != properties {
		t.Errorf("meta.properties was\n%sand is\n%s", properties, again)
	}
}
