package format

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"kstorage/checkpoint"
)

// readOptions reads the options of a server.properties with these lines.
func readOptions(t *testing.T, lines ...string) (Options, error) {
	t.Helper()
	t.Chdir(t.TempDir())
	if err := os.WriteFile("F", []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	return ReadOptions("F")
}

func TestReadOptions(t *testing.T) {
	t.Setenv("KAFKA_DATA", "d1,d2")
	controller := []string{"process.roles=controller", "controller.listener.names=CONTROLLER",
		"listeners=CONTROLLER://c1:9093"}
	bootstrap := "controller.quorum.bootstrap.servers=c1:9093"
	listener := checkpoint.Endpoint{Name: "CONTROLLER", Host: "c1", Port: 9093}
	tests := []struct {
		name  string
		lines []string
		want  Options
	}{
		{"dynamic quorum", append(controller, "node.id=1", bootstrap, "unstable.feature.versions.enable=true",
			"config.providers=env", "config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider",
			"log.dirs=${env:KAFKA_DATA}", "metadata.log.dir=d3"),
			Options{NodeID: 1, NodeIDFrom: "node.id (F line 4)", Controller: true, Unstable: true,
				LogDirs: []string{"d1", "d2"}, MetadataLogDir: "d3", ControllerListener: listener, MinInSyncReplicas: 1}},
		{"static quorum", append(controller, "controller.quorum.voters=1@c1:9093", "broker.id=1", "log.dirs=d1"),
			Options{NodeID: 1, NodeIDFrom: "broker.id (F line 5)", Controller: true, StaticVoters: true, OnlyStaticVoter: true,
				LogDirs: []string{"d1"}, ControllerListener: listener, MinInSyncReplicas: 1}},
		{"port that is none", []string{"process.roles=controller", "controller.listener.names=CONTROLLER", "node.id=1",
			"listeners=CONTROLLER://c1:65536", bootstrap, "log.dirs=d1"},
			Options{NodeID: 1, NodeIDFrom: "node.id (F line 3)", Controller: true, LogDirs: []string{"d1"},
				ControllerListener: checkpoint.Endpoint{Name: "CONTROLLER", Host: "c1"}, MinInSyncReplicas: 1}},
		{"broker", []string{"process.roles=broker", "controller.listener.names=CONTROLLER", "node.id=2",
			"listeners=PLAINTEXT://b2:9092", bootstrap, "log.dirs=d1"},
			Options{NodeID: 2, Broker: true, NodeIDFrom: "node.id (F line 3)", LogDirs: []string{"d1"},
				ControllerListener: checkpoint.Endpoint{Name: "CONTROLLER"}, MinInSyncReplicas: 1}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got, err := readOptions(t, tt.lines...); err != nil || !reflect.DeepEqual(got, tt.want) {
				t.Errorf("got  %+v, %v\nwant %+v", got, err, tt.want)
			}
		})
	}
}

// Warnings about the file are in the plan too.
func TestWarningsOfFile(t *testing.T) {
	o, err := readOptions(t, "process.roles=broker", "controller.listener.names=CONTROLLER", "node.id=2",
		"listeners=PLAINTEXT://b2:9092", "controller.quorum.bootstrap.servers=c1:9093", "log.dirs=d1 # data")
	if err != nil || len(o.Warnings) != 1 || !strings.HasPrefix(o.Warnings[0], "F line 6: log.dirs: ") {
		t.Fatalf("got %q, %v", o.Warnings, err)
	}
	if p, err := New(o); err != nil || !slices.Equal(p.Warnings, o.Warnings) {
		t.Errorf("got %+v, %v; want %q", p, err, o.Warnings)
	}
}

func TestUnreadableFile(t *testing.T) {
	if _, err := ReadOptions(filepath.Join(t.TempDir(), "F")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v", err)
	}
	_, err := readOptions(t, "process.roles=broker", "node.id=x", "log.dirs=d1")
	if err == nil || !strings.Contains(err.Error(), "F line 2") ||
		!strings.Contains(err.Error(), "controller.listener.names") {
		t.Errorf("got %v, want both problems", err)
	}
}

// A port outside the range must not wrap around to a valid one.
func TestVoterNeedsAValidPort(t *testing.T) {
	for _, port := range []string{"-1", "65537"} {
		o, err := readOptions(t, "process.roles=controller", "controller.listener.names=CONTROLLER", "node.id=1",
			"listeners=CONTROLLER://c1:"+port, "controller.quorum.bootstrap.servers=c1:9093", "log.dirs=d1")
		if err != nil {
			t.Fatal(err)
		}
		o.Standalone = true
		if _, err := New(o); !refused(NoControllerListener)(err) {
			t.Errorf("port %s: got %v", port, err)
		}
	}
}
