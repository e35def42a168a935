package main

import (
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

// installation is what a machine shows of its server.
type installation struct {
	calledAs     string
	jar          string // the version of the kafka-clients jar in /opt/kafka, or ""
	kafkaVersion string // or ""
}

const besideJars = "/opt/kafka/bin/kstorage"

// run runs the program on such a machine.
func (i installation) run(args ...string) (exit int, stderr string) {
	var out, errOut strings.Builder
	w := testWorld()
	w.Stdout, w.Stderr = &out, &errOut
	w.CalledAs = i.calledAs
	w.Environ = nil
	w.Env = func(name string) (string, bool) {
		if name == "KSTORAGE_KAFKA_VERSION" {
			return i.kafkaVersion, true
		}
		return "", false
	}
	w.Root = fstest.MapFS{"opt/kafka/libs/kafka-clients-" + i.jar + ".jar": {}}
	return run(args, w), errOut.String()
}

// Kafka 3.9 accepts both settings, and Kafka 4.4 neither.
func TestSettingsOfAnotherRelease(t *testing.T) {
	t.Parallel()
	exits := map[installation]struct{ format, info int }{
		{calledAs: besideJars, jar: "3.9.1"}:        {0, 0},
		{calledAs: besideJars, jar: "6.9.0"}:        {0, 0},
		{calledAs: "kstorage", kafkaVersion: "3.9"}: {0, 0},
		{calledAs: besideJars, jar: "4.4.0"}:        {1, 1},
		{calledAs: "kstorage", kafkaVersion: "4.4"}: {1, 1},
		{calledAs: "kstorage", jar: "3.9.1"}:        {0, 1}, // with a cluster id, format writes the files for that jar
		{calledAs: "kafka-storage.sh"}:              {1, 1},
	}
	for _, setting := range []string{"advertised.listeners=PLAINTEXT://localhost:9092,", "log.segment.bytes=102400"} {
		key, _, _ := strings.Cut(setting, "=")
		for machine, want := range exits {
			file := filepath.Join(t.TempDir(), "server.properties")
			writeStaticNode(t, file, setting)
			expect := func(want int, args ...string) {
				if exit, stderr := machine.run(args...); exit != want || !strings.Contains(stderr, key) {
					t.Errorf("%s with %s on %+v: exit code %d, want %d\n%s", args[0], setting, machine, exit, want, stderr)
				}
			}
			expect(want.format, "format", "-c", file, "-t", "Wq9rPWnzQ4uv0sRyMKXc1w")
			expect(want.info, "info", "-c", file)
		}
	}
}
