//go:build interop

package interop

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"kstorage/interop/kafkajars"
	"kstorage/interop/sweep"
)

// What Kafka logs when it stops at a file of kstorage.
const (
	stopsAtVersion2 = `Unknown meta\.properties version number 2`
	stopsAtIDRecord = `[Uu]nknown metadata id 1262`
)

// formatAgain runs format on nodes that are formatted, for one release of Kafka.
type formatAgain struct {
	engine
	release string
}

// TestFormatAgain confirms with real servers each kind of outcome of TestPairsOfFormats in cmd/kstorage.
func TestFormatAgain(t *testing.T) {
	t.Parallel()
	for _, release := range []string{"4.4", "3.9"} {
		t.Run(release, func(t *testing.T) {
			f := formatAgain{ofKafka, release}
			if release == "3.9" {
				sweep.Only(t)
				f.engine = engineOf(t, kafkajars.Patch(release))
				t.Run("too old", f.tooOld)
			}
			t.Run("quickstart", f.quickstart)
			t.Run("late voter", f.lateVoter)
			t.Run("ClusterIdRecord", f.clusterIDRecord)
			t.Run("late broker", f.lateBroker)
		})
	}
}

// expect runs format for the release, and requires an exit code and a pattern in its output.
func (f formatAgain) expect(t *testing.T, n *node, exit int, pattern string, args ...string) {
	t.Helper()
	r := byKstorage.run(t, n, "format", append(args, "--kafka-version", f.release)...)
	if r.exit != exit || !regexp.MustCompile(pattern).MatchString(r.stdout+r.stderr) {
		t.Fatalf("want exit code %d and %q: %v", exit, pattern, r)
	}
}

func (f formatAgain) requireStops(t *testing.T, n *node, pattern string) {
	t.Helper()
	if log := f.start(t, n).endsByItself(t); !regexp.MustCompile(pattern).MatchString(log) {
		t.Fatalf("the server has stopped for another reason:\n%s", log)
	}
}

func formatWithoutID(t *testing.T, n *node, args ...string) {
	t.Helper()
	if r := byKstorage.run(t, n, "format", args...); r.exit != 0 {
		t.Fatal(r)
	}
}

// quickstart follows the fix for a node of version 2, and then adds two disks while Kafka runs.
func (f formatAgain) quickstart(t *testing.T) {
	n := newNode(t, t.TempDir(), 1, "broker,controller", []string{"d1"})
	formatWithoutID(t, n.write(t, bootstrapServers(n)), "-s")
	f.requireStops(t, n, stopsAtVersion2)
	f.expect(t, n, 1, "empty its log directories", "-s", "-t", clusterID)
	f.expect(t, n, 1, "empty its log directories", "--auto")
	if err := os.RemoveAll(n.metadata); err != nil {
		t.Fatal(err)
	}
	if f.release == "3.9" {
		n.properties = append(n.properties, "log.segment.bytes=102400")
	}
	f.expect(t, n.write(t, bootstrapServers(n)), 0, "Formatting", "-s", "-t", clusterID)
	running := f.start(t, n)
	running.wait(t, started)
	retryKafkaTool(t, topicTool, "--bootstrap-server", n.brokerAddress(), "--create", "--if-not-exists", "--topic", "a")

	addDisk := func(name string, args ...string) {
		n.dirs = append(n.dirs, filepath.Join(n.dir(), name))
		n.properties = append(n.properties, "log.dirs="+strings.Join(n.dirs, ","))
		f.expect(t, n.write(t, bootstrapServers(n)), 0, "Formatting data directory", args...)
	}
	addDisk("d2", "-s", "-t", clusterID, "-g")
	addDisk("d3", "--auto")
	stopServers(t, running)
	f.start(t, n).wait(t, started)
}

// lateVoter gives a voter its id after the others have bootstrapped the cluster. Kafka then completes a majority on
// that voter's directory.
func (f formatAgain) lateVoter(t *testing.T) {
	nodes := quorumOf(t, t.TempDir(), 3)
	voters := initialControllers(nodes...)
	for _, n := range nodes[:2] {
		f.expect(t, n, 0, "Formatting", "-I", voters, "-t", clusterID)
	}
	others := startAll(t, ofKstorage, nodes[:2]...)
	late := nodes[2]
	formatWithoutID(t, late, "-I", voters)
	byKstorage.format(t, late, "-I", voters)
	converting := startKstorage(t, late)
	converting.wait(t, "Apache Kafka can read the directories")
	stopServers(t, converting)

	f.expect(t, late, 0, `^All of the log directories are already formatted\.\n$`, "-I", voters, "-t", clusterID, "-g")
	killServers(others...)
	needsVote := startKstorage(t, nodes[0])
	f.start(t, late).wait(t, started)
	needsVote.wait(t, started)
}

// clusterIDRecord has version 1, and the record in the zero checkpoint or, after an upgrade, only in the log.
func (f formatAgain) clusterIDRecord(t *testing.T) {
	sweep.Only(t)
	proposing := quorumOf(t, t.TempDir(), 1)[0]
	byKstorage.format(t, proposing, "-s", "-r", "4.4-KIP1262")
	f.requireStops(t, proposing, stopsAtIDRecord)
	f.expect(t, proposing, 1, "(?s)has a ClusterIdRecord.*empty its log directories", "--auto")

	upgraded := quorumOf(t, t.TempDir(), 1)[0]
	changeLevel := func(command, level string) {
		running := startAll(t, ofKstorage, upgraded)
		r := kfeatures(t, "--bootstrap-controller", upgraded.controllerAddress(), command, "--release-version", level,
			"--wait")
		if r.exit != 0 {
			t.Fatal(r)
		}
		stopServers(t, running...)
	}
	f.expect(t, upgraded, 0, "Formatting", "-s", "-t", clusterID)
	changeLevel("upgrade", "4.4-KIP1262")
	f.requireStops(t, upgraded, stopsAtIDRecord)
	f.expect(t, upgraded, 1, "(?s)has a ClusterIdRecord.*Keep the directories", "--auto")
	if f.release == "4.4" { // no downgrade leads further
		changeLevel("downgrade", "4.4")
		f.expect(t, upgraded, 0, "already formatted", "--auto")
		f.start(t, upgraded).wait(t, started)
	}
}

// lateBroker gets from a Kafka controller an id that is not ASCII.
func (f formatAgain) lateBroker(t *testing.T) {
	sweep.Only(t)
	controller := quorumOf(t, t.TempDir(), 1)[0]
	f.expect(t, controller, 0, "Formatting", "-s", "-t", "zürich")
	f.start(t, controller).wait(t, started)
	broker := newNode(t, t.TempDir(), 2, "broker", []string{"d1"}).write(t, bootstrapServers(controller))
	formatWithoutID(t, broker)
	f.expect(t, broker, 0, "Gave", "--auto")
	f.start(t, broker).wait(t, started)
}

// tooOld has files that only a newer Kafka reads.
func (f formatAgain) tooOld(t *testing.T) {
	n := quorumOf(t, t.TempDir(), 1)[0]
	byKstorage.format(t, n, "-s")
	f.expect(t, n, 0, "WARNING: .* newer release", "-s", "-t", clusterID, "-g")
	requireStopsAtLevel(t, f.engine, n)
	f.expect(t, n, 0, "Rewriting", "--auto")
	f.start(t, n).wait(t, started)
}
