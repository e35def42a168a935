//go:build interop

package interop

import (
	"regexp"
	"strings"
	"testing"

	"kstorage/interop/kafkajars"
	"kstorage/interop/sweep"
)

// mustFormatAuto runs format --auto, and requires a text in its output.
func mustFormatAuto(t *testing.T, n *node, want string, args ...string) {
	t.Helper()
	r := byKstorage.run(t, n, "format", append([]string{"--auto"}, args...)...)
	if r.exit != 0 || !strings.Contains(r.stdout+r.stderr, want) {
		t.Fatalf("want %q: %v", want, r)
	}
}

// requireStopsAtLevel starts a server that must stop at the level of Kafka 4.4.
func requireStopsAtLevel(t *testing.T, older engine, n *node) {
	t.Helper()
	unknownLevel := regexp.MustCompile(`feature level 33|featureLevel=33`)
	if log := older.start(t, n).endsByItself(t); !unknownLevel.MatchString(log) {
		t.Fatalf("the server has stopped for another reason:\n%s", log)
	}
}

// If --auto finds no release, each older server stops, also that of 4.3. The corrected line then starts it with the
// levels of its release, and the users of the first run.
func TestWrongRelease(t *testing.T) {
	t.Parallel()
	for _, version := range testedKafkas(t) {
		for kraftVersion, quorum := range map[string]func(...*node) string{"0": staticVoters, "1": bootstrapServers} {
			t.Run(version+" kraft.version "+kraftVersion, func(t *testing.T) {
				if kraftVersion == "0" {
					sweep.Only(t)
				}
				older := engineOf(t, version)
				n := newNode(t, t.TempDir(), 1, "broker,controller", []string{"d1", "d2"})
				n.write(t, quorum(n))
				mustFormatAuto(t, n, "WARNING: found no release of Kafka", scram...)
				requireStopsAtLevel(t, older, n)

				ids := storedIDs(n)
				mustFormatAuto(t, n, "Rewriting the bootstrap metadata", "--kafka-version", version)
				c := bootBy(t, older.start, levelOf(t, version), n)
				c.checkFeatures(t, kraftVersion)
				alice := scramClient(t, "SCRAM-SHA-256", "alice", "wonderland")
				r := retryKafkaTool(t, clusterTool, "cluster-id", "--bootstrap-server", n.saslAddress(), "--config", alice)
				if !strings.Contains(r.stdout, ids.ClusterID) || storedIDs(n) != ids {
					t.Errorf("the node had %+v: %v", ids, r)
				}
				c.stop(t)
				mustFormatAuto(t, n, "already formatted", "--kafka-version", "3.9")
			})
		}
	}
}

// The voters are corrected one after the other, while their servers keep restarting. The last one has then fetched the
// first records of the others before it stops, and must still be rewritten.
func TestWrongReleaseOfLastVoter(t *testing.T) {
	t.Parallel()
	version := kafkajars.Patch("4.1")
	older := engineOf(t, version)
	nodes := quorumOf(t, t.TempDir(), 3)
	for _, n := range nodes {
		byKstorage.format(t, n, "-I", initialControllers(nodes...))
	}
	for _, n := range nodes[:2] {
		mustFormatAuto(t, n, "Rewriting", "--kafka-version", version)
	}
	c := bootBy(t, older.start, levelOf(t, version), nodes[:2]...)
	c.checkFeatures(t, "1")

	last := nodes[2]
	requireStopsAtLevel(t, older, last)
	log := kstorage(t, last.dir(), nil, "dump", last.metadataDir()+"/00000000000000000000.log")
	if !strings.Contains(log.stdout, "FEATURE_LEVEL_RECORD") {
		t.Fatalf("the last voter has fetched nothing: %v", log)
	}
	mustFormatAuto(t, last, "Rewriting", "--kafka-version", version)
	older.start(t, last).wait(t, started)
	waitVoters(t, nodes...)
}
