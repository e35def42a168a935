//go:build interop

package interop

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"kstorage/features"
	"kstorage/interop/kafkajars"
	"kstorage/interop/sweep"
)

// olderKafkas are the releases before the newest. kstorage writes their files when it lies in a distribution of such a
// release, in place of kafka-storage.sh.
var olderKafkas = kafkajars.Patches[:len(kafkajars.Patches)-1]

// testedKafkas returns one of olderKafkas, or in a sweep all of them.
func testedKafkas(t *testing.T) []string {
	if sweep.Enabled(t) {
		return olderKafkas
	}
	return []string{kafkajars.Patch("4.0")}
}

// testedReleases returns the newest release, and in a sweep also Kafka 3.9.
func testedReleases(t *testing.T) []*release {
	if sweep.Enabled(t) {
		return []*release{lab.kafka, kafka39(t)}
	}
	return []*release{lab.kafka}
}

// releaseOf returns an older Kafka, and the directory with its jars.
func releaseOf(t *testing.T, version string) (*release, string) {
	t.Helper()
	jars, err := kafkajars.Version("pom.xml", version)
	if err != nil {
		t.Fatal(err)
	}
	r, err := newRelease(version, jars)
	if err != nil {
		t.Fatal(err)
	}
	return r, jars
}

// engineOf returns the servers of an older Kafka, and kstorage in the distribution of that to format for them.
func engineOf(t *testing.T, version string) engine {
	t.Helper()
	r, jars := releaseOf(t, version)
	return engine{"Kafka " + version, inDistribution(t, jars), r.start}
}

// levelOf returns the metadata.version that a release of Kafka gives a new cluster.
func levelOf(t *testing.T, version string) string {
	t.Helper()
	release, err := features.ParseRelease(version)
	if err != nil {
		t.Fatal(err)
	}
	return release.DefaultVersion(false).String()
}

// inDistribution returns kstorage as the kafka-storage.sh of a distribution with these jars.
func inDistribution(t *testing.T, jars string) formatter {
	t.Helper()
	home := t.TempDir()
	tool := filepath.Join(home, "bin", "kafka-storage.sh")
	err := errors.Join(os.Mkdir(filepath.Dir(tool), 0o755), os.Symlink(lab.kstorage, tool),
		os.Symlink(jars, filepath.Join(home, "libs")))
	if err != nil {
		t.Fatal(err)
	}
	return formatter{tool, func(t *testing.T, n *node, command string, args ...string) result {
		t.Helper()
		return runCommand(t, tool, n.dir(), nil, append([]string{command, "-c", n.config}, args...)...)
	}}
}

// TestKafkaVersion formats for servers of older releases and starts them. Then it starts servers of 4.4 on the same
// directories and upgrades the cluster to 4.4.
func TestKafkaVersion(t *testing.T) {
	t.Parallel()
	for _, version := range testedKafkas(t) {
		t.Run(version+" installed", func(t *testing.T) { formatBesideJar(t, version) })
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			older := engineOf(t, version)
			t.Run("standalone controller", func(t *testing.T) {
				sweep.Only(t)
				t.Parallel()
				n := newNode(t, t.TempDir(), 1, "controller", []string{"d1"})
				n.write(t, bootstrapServers(n))
				bootOlder(t, version, older, "1", []string{"-s"}, n)
			})
			t.Run("combined with two directories", func(t *testing.T) {
				t.Parallel()
				n := newNode(t, t.TempDir(), 1, "broker,controller", []string{"data", "metadata"}).putMetadataLast()
				n.write(t, bootstrapServers(n))
				bootOlder(t, version, older, "1", []string{"-s"}, n)
			})
			t.Run("static voters and a broker", func(t *testing.T) {
				t.Parallel()
				dir := t.TempDir()
				controller := newNode(t, dir, 1, "controller", []string{"d1"})
				broker := newNode(t, dir, 2, "broker", []string{"d1"})
				quorum := staticVoters(controller)
				bootOlder(t, version, older, "0", nil, controller.write(t, quorum), broker.write(t, quorum))
			})
			t.Run("initial controllers and a broker", func(t *testing.T) {
				sweep.Only(t)
				t.Parallel()
				dir := t.TempDir()
				nodes := []*node{
					newNode(t, dir, 1, "controller", []string{"d1"}),
					newNode(t, dir, 2, "controller", []string{"d1"}),
					newNode(t, dir, 3, "controller", []string{"d1"}),
					newNode(t, dir, 4, "broker", []string{"d1", "d2"}),
				}
				for _, n := range nodes {
					n.write(t, bootstrapServers(nodes[:3]...))
				}
				bootOlder(t, version, older, "1", []string{"-I", initialControllers(nodes[:3]...)}, nodes...)
			})
		})
	}
}

// bootOlder formats nodes for servers of version and starts those, then servers of Kafka 4.4. Brokers come last in
// nodes.
func bootOlder(t *testing.T, version string, older engine, kraftVersion string, flags []string, nodes ...*node) {
	level := levelOf(t, version)
	var voters, observers []int
	for _, n := range nodes {
		of := slices.Clone(scram)
		if n.controller {
			of = append(of, flags...)
			voters = append(voters, n.id)
		} else {
			observers = append(observers, n.id)
		}
		older.format(t, n, of...)
		for _, dir := range n.dirs {
			if _, err := os.Stat(filepath.Join(dir, "bootstrap.checkpoint")); err != nil {
				t.Error(err)
			}
		}
	}
	check := func(c *cluster, end func()) {
		t.Helper()
		c.checkQuorum(t, voters, observers)
		c.checkFeatures(t, kraftVersion)
		if last := nodes[len(nodes)-1]; last.broker {
			c.checkSCRAM(t, last)
		}
		end()
		c.stop(t)
		c.checkFiles(t)
	}
	first := bootBy(t, older.start, level, nodes...)
	for _, s := range slices.Concat(first.controllers, first.brokers) {
		if lines, _ := s.Lines(0); !strings.Contains(strings.Join(lines, "\n"), "Kafka version: "+version) {
			t.Errorf("node %d does not log that it is Kafka %s", s.node.id, version)
		}
	}
	check(first, func() {})

	newer := boot(t, level, nodes...)
	check(newer, func() {
		eventually(t, "the upgrade", func() error {
			r := kafkaTool(t, featureTool, slices.Concat(newer.admin, []string{"upgrade", "--release-version", "4.4"})...)
			if r.exit != 0 {
				return fmt.Errorf("%v", r)
			}
			return nil
		})
		newer.level = features.LatestKafka.String()
		newer.checkFeatures(t, "1") // the upgrade includes kraft.version
	})
}
