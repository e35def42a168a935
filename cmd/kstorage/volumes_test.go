package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
)

// The cases run in an imagined container, and must write nothing to its paths on this machine. So they are dry runs, or
// have a --request-log that cannot be opened.
func TestContainers(t *testing.T) {
	type files = map[string]string
	const (
		confluent = "etc/confluent/docker/run"
		volume    = "var/lib/kafka/data/meta.properties"
		node1     = "version=1\nnode.id=1\ncluster.id=Wq9rPWnzQ4uv0sRyMKXc1w\n"
		mountinfo = "proc/self/mountinfo"
		rootOnly  = "1 0 0:1 / / rw - overlay overlay rw\n"
	)
	dir := filepath.Join(t.TempDir(), "with blank")
	mounted := rootOnly + "2 1 8:1 /v " + strings.ReplaceAll(dir, " ", `\040`) + " rw - ext4 /dev/sda1 rw\n"
	logDirs := "KAFKA_LOG_DIRS=" + dir + "/log"
	for _, c := range []struct {
		name    string
		files   files
		environ []string
		command string
		exit    int
		want    string // in the output
		never   string
	}{
		{name: "Confluent's default", files: files{confluent: ""}, command: "info --json", exit: -1,
			want: `"/var/lib/kafka/data"`, never: "/tmp/kafka-logs"},
		{name: "an empty variable in Confluent's image", files: files{confluent: ""}, environ: []string{"KAFKA_LOG_DIRS="},
			command: "info --json", exit: -1, want: `"/var/lib/kafka/data"`},
		{name: "a node that is formatted in Kafka's default stays there", command: "info --json", exit: -1,
			files: files{confluent: "", "tmp/kafka-logs/meta.properties": node1}, want: `"/tmp/kafka-logs"`},
		{name: "Confluent's volume in another image", files: files{volume: node1}, command: "format --auto --dry-run",
			exit: 1, want: `/var/lib/kafka/data has the data of a node(.|\n)*--override log.dirs=/var/lib/kafka/data\n`},
		{name: "the same for start", files: files{volume: node1}, command: "start --auto --request-log /",
			exit: 1, want: `/var/lib/kafka/data has the data of a node`, never: "WARNING: /var"},
		{name: "the same for its dry run", files: files{volume: node1}, command: "start --auto --dry-run",
			exit: 1, want: `/var/lib/kafka/data has the data of a node`},
		{name: "the volume of our examples", files: files{"var/lib/kafka/log/meta.properties": node1},
			command: "format --auto --dry-run", exit: 1, want: `/log has the data of a node(.|\n)*server needs that setting`},
		{name: "another directory is named", files: files{volume: node1}, environ: []string{logDirs},
			command: "format --auto --dry-run", want: `WARNING: /var/lib/kafka/data has the data of a node`},
		{name: "Kafka's controller.properties after its server.properties", environ: []string{logDirs},
			files:   files{"tmp/kraft-combined-logs/meta.properties": node1},
			command: "format --cluster-id Wq9rPWnzQ4uv0sRyMKXc1w --dry-run",
			want:    `--override log.dirs=/tmp/kraft-combined-logs; .*ignore this warning`, never: "log.dirs=" + dir},
		{name: "a refusal names the way to start empty", files: files{volume: node1}, command: "format --auto --dry-run",
			exit: 1, want: `to start without it, pass --override log.dirs=/tmp/kafka-logs\n`, never: "ignore"},
		{name: "the volume of another node", files: files{volume: strings.Replace(node1, "id=1", "id=2", 1)},
			environ: []string{logDirs}, command: "format --auto --dry-run", never: "has the data"},
		{name: "no volume", files: files{mountinfo: rootOnly}, environ: []string{logDirs}, command: "format --auto --dry-run",
			want: `WARNING: .*/log is on this container's own file system`},
		{name: "a volume", files: files{mountinfo: mounted}, environ: []string{logDirs}, command: "format --auto --dry-run",
			never: "own file system"},
		{name: "no volume in Kafka's container", files: files{mountinfo: rootOnly, "bin/sh": ""}, environ: []string{logDirs},
			command: "format --auto --dry-run", never: "own file system"},
	} {
		t.Run(c.name, func(t *testing.T) {
			root := fstest.MapFS{}
			for name, content := range c.files {
				root[name] = &fstest.MapFile{Data: []byte(content)}
			}
			var out strings.Builder
			w := testWorld()
			w.Root = root
			w.Stdout, w.Stderr = &out, &out
			w.Environ = append(c.environ, "KAFKA_PROCESS_ROLES=controller", "KAFKA_NODE_ID=1",
				"KAFKA_LISTENERS=CONTROLLER://localhost:9093", "KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER",
				"KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9093")
			exit := run(append(strings.Fields(c.command), "--config-from-env"), w)
			dependsOnMachine := c.exit < 0 // info reads the real directory
			if exit != c.exit && !dependsOnMachine {
				t.Errorf("exit code %d, want %d", exit, c.exit)
			}
			hasNever := c.never != "" && strings.Contains(out.String(), c.never)
			if !regexp.MustCompile(c.want).MatchString(out.String()) || hasNever {
				t.Errorf("want %q and no %q:\n%s", c.want, c.never, &out)
			}
			if _, err := os.Stat(dir); err == nil {
				t.Errorf("%s exists", dir)
			}
		})
	}
}
