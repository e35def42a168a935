package main

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
)

func TestAutoInAnOldImage(t *testing.T) {
	const (
		apache  = "etc/kafka/docker/run"
		oldJar  = "opt/kafka/libs/kafka-clients-3.8.1.jar"
		refusal = `the Kafka of this image is too old(.|\n)*kafka-clients-(.|\n)*use an image of Kafka 3\.9 or newer`
		ignored = `WARNING: .*kafka-clients-3\.8\.1\.jar is ignored`
	)
	for _, c := range []struct {
		name      string
		files     []string
		formatted bool
		command   string
		want      string
	}{
		{name: "Apache", files: []string{apache, oldJar}, want: refusal},
		{name: "Strimzi", files: []string{"opt/kafka/kafka_run.sh", oldJar}, want: refusal},
		{name: "Confluent", files: []string{"etc/confluent/docker/run", "usr/share/java/kafka/kafka-clients-7.8.0-ccs.jar"},
			want: refusal},
		{name: "Bitnami", want: refusal,
			files: []string{"opt/bitnami/scripts/kafka/run.sh", "opt/bitnami/kafka/libs/kafka-clients-3.6.2.jar"}},
		{name: "a formatted volume", files: []string{apache, oldJar}, formatted: true, want: "already formatted"},
		{name: "a named release", files: []string{apache, oldJar}, command: "format --auto --kafka-version 4.0",
			want: `4\.0-IV3`},
		{name: "start", files: []string{apache, oldJar}, command: "start --auto --dry-run"},
		{name: "no image", files: []string{oldJar}, want: ignored},
		{name: "the old jar of a plugin", files: []string{apache, oldJar, "opt/kafka/libs/kafka-clients-4.4.0.jar"},
			want: ignored},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			root := fstest.MapFS{}
			kstorage := func(command string) (exit int, output string) {
				var out strings.Builder
				w := testWorld()
				w.Root = root
				w.Stdout, w.Stderr = &out, &out
				w.Environ = []string{"KAFKA_PROCESS_ROLES=controller", "KAFKA_NODE_ID=1", "KAFKA_LOG_DIRS=" + dir + "/log",
					"KAFKA_LISTENERS=CONTROLLER://localhost:9093", "KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER",
					"KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9093"}
				exit = run(append(strings.Fields(command), "--config-from-env"), w)
				return exit, out.String()
			}
			line := "format --auto --write-config " + filepath.Join(dir, "server.properties")
			if c.formatted {
				if exit, out := kstorage(line + " --kafka-version 3.9"); exit != 0 {
					t.Fatal(out)
				}
			}
			for _, name := range c.files {
				root[name] = &fstest.MapFile{}
			}
			exit, out := kstorage(cmp.Or(c.command, line))
			refused := c.want == refusal
			if refused != (exit != 0) || !regexp.MustCompile(c.want).MatchString(out) {
				t.Errorf("exit code %d, want %q:\n%s", exit, c.want, out)
			}
			written, err := os.ReadDir(dir)
			must(t, err)
			if refused && len(written) > 0 {
				t.Errorf("the refused command has written %v", written)
			}
		})
	}
}
