//go:build interop

package interop

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kstorage/features"
	"kstorage/interop/sweep"
)

// levels are tested in each run: the newest, the oldest default of a Kafka 4 release, and one below 4.0.
var levels = []string{"4.4-IV2", "4.0-IV3", "3.9-IV0"}

// testedLevels returns levels, or in a sweep all levels that Kafka 4.4 reads.
func testedLevels(t *testing.T) []string {
	if !sweep.Enabled(t) {
		return levels
	}
	var names []string
	for _, v := range features.Versions() {
		if v <= features.LatestKafka {
			names = append(names, v.String())
		}
	}
	return names
}

// scramAt returns scram if the level has records for users, else nil.
func scramAt(t *testing.T, level string) []string {
	t.Helper()
	v, err := features.ParseVersion(level, false)
	if err != nil {
		t.Fatal(err)
	}
	if !v.SupportsScram() {
		return nil
	}
	return scram
}

// scram has options of format that store two users, one for each mechanism.
var scram = []string{
	"-S", "SCRAM-SHA-256=[name=alice,password=wonderland]",
	"-S", "SCRAM-SHA-512=[name=bob,password=builder]",
}

// TestServersBoot starts real servers on what kstorage formatted, in each mode and at each level, and asks them for
// everything that format wrote.
func TestServersBoot(t *testing.T) {
	t.Parallel()
	for _, level := range testedLevels(t) {
		t.Run(level, func(t *testing.T) {
			t.Parallel()
			t.Run("initial controllers with an observer and a broker", func(t *testing.T) {
				if level != levels[0] {
					sweep.Only(t)
				}
				bootInitialControllers(t, level)
			})
			t.Run("standalone with two directories", func(t *testing.T) { bootStandalone(t, level) })
			t.Run("static voters with a broker by kafka-storage", func(t *testing.T) {
				if level != levels[0] {
					sweep.Only(t)
				}
				bootStatic(t, level)
			})
		})
	}
}

// Three voters form the quorum. A controller formatted with -N and a broker join it. Node 1 has two log directories.
func bootInitialControllers(t *testing.T, level string) {
	t.Parallel()
	dir := t.TempDir()
	var voters []*node
	for id := 1; id <= 3; id++ {
		dirs := []string{"d1", "d2"}[:1+id%2]
		voters = append(voters, newNode(t, dir, id, "controller", dirs))
	}
	joining := newNode(t, dir, 4, "controller", []string{"d1"}, autoJoin)
	broker := newNode(t, dir, 5, "broker", []string{"d1", "d2"})
	quorum := bootstrapServers(voters...)
	for _, v := range voters {
		args := slices.Concat([]string{"-r", level, "-I", initialControllers(voters...)}, scramAt(t, level))
		byKstorage.format(t, v.write(t, quorum), args...)
	}
	byKstorage.format(t, joining.write(t, quorum), "-r", level, "-N")
	byKstorage.format(t, broker.write(t, quorum), "-r", level)

	c := boot(t, level, append(voters, joining, broker)...)
	c.checkQuorum(t, []int{1, 2, 3, 4}, []int{5})
	for i := range voters {
		// The voters are those of -I, with their directory ids.
		if status := c.quorumStatus(t); !strings.Contains(status, directoryIDs[i]) {
			t.Errorf("no voter with directory id %s:\n%s", directoryIDs[i], status)
		}
	}
	c.checkFeatures(t, "1")
	c.checkSCRAM(t, broker)
	c.stop(t)
	c.checkFiles(t)
}

// One node is controller and broker. Its metadata directory is not the first of its log directories.
func bootStandalone(t *testing.T, level string) {
	t.Parallel()
	n := newNode(t, t.TempDir(), 1, "broker,controller", []string{"data", "metadata"}).putMetadataLast()
	byKstorage.format(t, n.write(t, bootstrapServers(n)), slices.Concat([]string{"-r", level, "-s"}, scramAt(t, level))...)

	c := boot(t, level, n)
	c.checkQuorum(t, []int{1}, nil)
	c.checkFeatures(t, "1")
	c.checkSCRAM(t, n)
	c.stop(t)
	c.checkFiles(t)
}

// controller.quorum.voters names the controller. kstorage formats the controller, kafka-storage the broker.
func bootStatic(t *testing.T, level string) {
	t.Parallel()
	dir := t.TempDir()
	controller := newNode(t, dir, 1, "controller", []string{"d1"})
	broker := newNode(t, dir, 2, "broker", []string{"d1"})
	quorum := staticVoters(controller)
	byKstorage.format(t, controller.write(t, quorum), slices.Concat([]string{"-r", level}, scramAt(t, level))...)
	byKafka.format(t, broker.write(t, quorum), "-r", level)

	c := boot(t, level, controller, broker)
	c.checkQuorum(t, []int{1}, []int{2})
	c.checkFeatures(t, "0")
	c.checkSCRAM(t, broker)
	c.stop(t)
	c.checkFiles(t)
}

const autoJoin = "controller.quorum.auto.join.enable=true"

// cluster is a set of running servers.
type cluster struct {
	level       string // at which they were formatted
	controllers []*server
	brokers     []*server // those that are not controllers
	admin       []string  // a tool's options to reach the cluster
}

// boot starts the voters, then the other nodes, and waits until each logs that it has started. A broker does so only
// after the cluster has a leader and has unfenced the broker.
//
// The other nodes start after the first election because of a bug of Kafka's, present in 4.4.0. If two elections follow
// each other closely, a node without a checkpoint may read kraft.version and the voters from the log and then truncate
// them. It does not read them again (KRaftControlRecordStateMachine.truncateNewEntries does not move nextOffset back),
// and reports kraft.version 0 until it restarts.
func boot(t *testing.T, level string, nodes ...*node) *cluster {
	t.Helper()
	return bootBy(t, startServer, level, nodes...)
}

// bootBy is boot with servers that start starts.
func bootBy(t *testing.T, start func(*testing.T, *node) *server, level string, nodes ...*node) *cluster {
	t.Helper()
	c := &cluster{level: level, admin: controllerAdmin(nodes[0])}
	for _, voters := range []bool{true, false} {
		var wave []*server
		for _, n := range nodes {
			if voter := n.controller && !slices.Contains(n.properties, autoJoin); voter != voters {
				continue
			}
			s := start(t, n)
			wave = append(wave, s)
			if n.controller {
				c.controllers = append(c.controllers, s)
			} else {
				c.brokers = append(c.brokers, s)
			}
			if n.broker {
				c.admin = []string{"--bootstrap-server", n.brokerAddress()}
			}
		}
		for _, s := range wave {
			s.wait(t, `Kafka Server started`)
		}
	}
	return c
}

// stop stops the brokers first: a broker that cannot reach a controller takes long to shut down.
func (c *cluster) stop(t *testing.T) {
	t.Helper()
	stopServers(t, c.brokers...)
	stopServers(t, c.controllers...)
}

// checkFiles reads the servers' files with kstorage and with Kafka's tools, and compares the results.
func (c *cluster) checkFiles(t *testing.T) {
	t.Helper()
	for _, s := range slices.Concat(c.controllers, c.brokers) {
		checkInfo(t, s.node)
		checkDumps(t, s.node)
	}
}

func (c *cluster) quorumStatus(t *testing.T) string {
	t.Helper()
	return retryKafkaTool(t, quorumTool, slices.Concat(c.admin, []string{"describe", "--status"})...).stdout
}

// checkQuorum checks the cluster id and waits until there is a leader and the voters and observers are as given.
func (c *cluster) checkQuorum(t *testing.T, voters, observers []int) {
	t.Helper()
	id := retryKafkaTool(t, clusterTool, slices.Concat([]string{"cluster-id"}, c.admin)...)
	if id.stdout != "Cluster ID: "+clusterID+"\n" {
		t.Error(id)
	}
	eventually(t, "the quorum of the configuration", func() error {
		status := c.quorumStatus(t)
		if !regexp.MustCompile(`(?m)^ClusterId: +` + clusterID + `$`).MatchString(status) {
			return fmt.Errorf("not cluster id %s:\n%s", clusterID, status)
		}
		if !regexp.MustCompile(`(?m)^LeaderId: +\d+$`).MatchString(status) {
			return fmt.Errorf("no leader:\n%s", status)
		}
		for _, group := range []struct {
			name string
			want []int
		}{{"CurrentVoters", voters}, {"CurrentObservers", observers}} {
			line := regexp.MustCompile(`(?m)^` + group.name + `: +(.*)$`).FindString(status)
			got := regexp.MustCompile(`"id": \d+`).FindAllString(line, -1)
			slices.Sort(got)
			var want []string
			for _, id := range group.want {
				want = append(want, fmt.Sprintf(`"id": %d`, id))
			}
			if !slices.Equal(got, want) {
				return fmt.Errorf("%s should have %v:\n%s", group.name, want, status)
			}
		}
		return nil
	})
}

var finalizedLine = regexp.MustCompile(`(?m)^Feature: (\S+).*FinalizedVersionLevel: (\S+)`)

// checkFeatures compares the finalized levels with those that kafka-storage lists for the release.
func (c *cluster) checkFeatures(t *testing.T, kraftVersion string) {
	t.Helper()
	want := map[string]string{}
	for line := range strings.Lines(mustKafkaTool(t, storageTool, "version-mapping", "-r", c.level).stdout) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		want[name] = value
	}
	want["metadata.version"] = c.level
	want["kraft.version"] = kraftVersion
	// A broker that has just started may not know kraft.version yet: it reads it from its log.
	eventually(t, "the features", func() error {
		described := kafkaTool(t, featureTool, slices.Concat(c.admin, []string{"describe"})...)
		got := map[string]string{} // empty if the broker could not respond yet
		for _, m := range finalizedLine.FindAllStringSubmatch(described.stdout, -1) {
			got[m[1]] = m[2]
		}
		for name, level := range want {
			// A server of an older release does not list newer features.
			if got[name] != level && !(level == "0" && got[name] == "") {
				return fmt.Errorf("feature %s is at %q, should be at %q: %v", name, got[name], level, described)
			}
		}
		return nil
	})
}

// checkSCRAM authenticates at the SASL listener of a broker as both users. Wrong passwords must fail.
func (c *cluster) checkSCRAM(t *testing.T, broker *node) {
	t.Helper()
	if scramAt(t, c.level) == nil {
		return
	}
	for _, credentials := range []struct {
		mechanism, user, password string
		good                      bool
	}{
		{"SCRAM-SHA-256", "alice", "wonderland", true},
		{"SCRAM-SHA-512", "bob", "builder", true},
		{"SCRAM-SHA-256", "alice", "builder", false},
		{"SCRAM-SHA-512", "alice", "wonderland", false}, // alice has the other mechanism only
	} {
		config := scramClient(t, credentials.mechanism, credentials.user, credentials.password)
		r := kafkaTool(t, clusterTool, "cluster-id", "--bootstrap-server", broker.saslAddress(), "--config", config)
		switch {
		case credentials.good && (r.exit != 0 || !strings.Contains(r.stdout, clusterID)):
			t.Errorf("%+v: authentication failed: %s", credentials, r)
		case !credentials.good && (r.exit == 0 || !strings.Contains(r.stdout+r.stderr, "SaslAuthenticationException")):
			t.Errorf("%+v: authentication should fail: %s", credentials, r)
		}
	}
}

// scramClient writes the configuration of a client that logs in with SCRAM, and returns its path.
func scramClient(t *testing.T, mechanism, user, password string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "client.properties")
	writeFile(t, path, "security.protocol=SASL_PLAINTEXT\n"+scramSettings(mechanism, user, password))
	return path
}
