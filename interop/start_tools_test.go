//go:build interop

package interop

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestToolsAskStarted describes and changes a cluster of kstorage nodes with Kafka's tools. They ask the controllers
// directly and through a broker.
func TestToolsAskStarted(t *testing.T) {
	t.Parallel()
	const level = "4.4-IV2"
	dir := t.TempDir()
	voters := quorumOf(t, dir, 3, noElections)
	joining := newNode(t, dir, 4, "controller", []string{"d1"})
	broker := newNode(t, dir, 5, "broker", []string{"d1", "d2"}).plaintext()
	for _, v := range voters {
		byKafka.format(t, v, "-r", level, "-I", initialControllers(voters...))
	}
	byKafka.format(t, joining.write(t, bootstrapServers(voters...)), "-r", level, "-N")
	byKstorage.format(t, broker.write(t, bootstrapServers(voters...)), "-r", level)
	servers := startAll(t, ofKstorage, append(voters, joining, broker)...)

	direct := cluster{level: level, admin: controllerAdmin(voters...)}
	through := cluster{level: level, admin: []string{"--bootstrap-server", broker.brokerAddress()}}
	for _, c := range []cluster{direct, through} {
		c.checkQuorum(t, []int{1, 2, 3}, []int{4, 5})
		c.checkFeatures(t, "1")
		checkReplication(t, c, 1, 2, 3, 4, 5)
	}
	checkEndpoints(t, direct.admin,
		voters[0].endpoint(), voters[1].endpoint(), voters[2].endpoint(), joining.endpoint())
	checkEndpoints(t, through.admin, broker.endpoint())

	// What one way changes, both show.
	allBrokers := func(c cluster, args ...string) string {
		t.Helper()
		all := []string{"--entity-type", "brokers", "--entity-default"}
		return retryKafkaTool(t, configTool, slices.Concat(c.admin, all, args)...).stdout
	}
	for threads, changed := range map[string]cluster{"2": direct, "3": through} {
		allBrokers(changed, "--alter", "--add-config", "log.cleaner.threads="+threads)
		for _, shown := range []cluster{direct, through} {
			eventually(t, "the new configuration", func() error {
				text := allBrokers(shown, "--describe")
				if !strings.Contains(text, "synonyms={DYNAMIC_DEFAULT_BROKER_CONFIG:log.cleaner.threads="+threads+"}") {
					return errors.New(text)
				}
				return nil
			})
		}
	}

	// Add a voter, then remove the leader.
	change := func(c cluster, want string, args ...string) {
		t.Helper()
		eventually(t, fmt.Sprintf("%q from %s", want, args), func() error {
			r := kafkaTool(t, quorumTool, slices.Concat(c.admin, args)...)
			if text := r.stdout + r.stderr; (want == "") != (r.exit == 0) || !strings.Contains(text, want) {
				return errors.New(r.String())
			}
			return nil
		})
	}
	add := []string{"--command-config", joining.config, "add-controller"}
	change(through, "", add...)
	direct.checkQuorum(t, []int{1, 2, 3, 4}, []int{5})
	change(direct, "DuplicateVoterException", add...)
	change(through, "DuplicateVoterException", add...)
	added, _ := waitQuorum(t, "a leader", voters, anyLeader).replica(4)
	removeJoining := removeController(added)
	change(direct, "", removeJoining...)
	change(through, "VoterNotFoundException", removeJoining...)
	change(direct, "", add...)
	state := waitQuorum(t, "a leader", voters, anyLeader)
	leader, _ := state.replica(state.leader)
	remove := removeController(leader)
	change(through, "", remove...)
	left := slices.DeleteFunc([]int{1, 2, 3, 4}, func(id int) bool { return id == leader.id })
	direct.checkQuorum(t, left, []int{leader.id, 5})
	change(direct, "VoterNotFoundException", remove...)
	through.checkQuorum(t, left, []int{leader.id, 5})

	stopInOrder(t, promptStopTimeout, servers[4])
	retryKafkaTool(t, clusterTool, slices.Concat([]string{"unregister"}, direct.admin, []string{"--id", "5"})...)
	state = waitQuorum(t, "a leader", append(voters, joining), anyLeader)
	stopInOrder(t, promptStopTimeout, servers[state.leader-1])
	waitQuorum(t, "another leader", append(voters, joining), func(q quorumState) bool { return q.epoch > state.epoch })
	killServers(servers...)
	for _, s := range servers {
		checkInfo(t, s.node)
		checkDumps(t, s.node)
	}
}

// fields returns the columns of the first line that begins with name.
func fields(text, name string) []string {
	for line := range strings.Lines(text) {
		if found := strings.Fields(line); len(found) > 0 && found[0] == name {
			return found
		}
	}
	return nil
}

// endpoint is the node in the list of kafka-cluster.
func (n *node) endpoint() string {
	port := n.controllerPort
	if n.broker {
		port = n.brokerPort
	}
	return fmt.Sprintf("%d %s %d", n.id, host, port)
}

var endpointLine = regexp.MustCompile(`(?m)^(\d+)\s+(\S+)\s+(\d+)\s`)

// checkEndpoints waits until the cluster lists only these nodes to clients. want is in ascending order.
func checkEndpoints(t *testing.T, admin []string, want ...string) {
	t.Helper()
	eventually(t, "the listed nodes", func() error {
		r := retryKafkaTool(t, clusterTool, append([]string{"list-endpoints"}, admin...)...)
		var listed []string
		for _, m := range endpointLine.FindAllStringSubmatch(r.stdout, -1) {
			listed = append(listed, strings.Join(m[1:], " "))
		}
		if slices.Sort(listed); !slices.Equal(listed, want) {
			return fmt.Errorf("%q, not %q: %s", listed, want, r)
		}
		return nil
	})
}

// checkReplication waits until the table of replicas shows that none of ids lags behind.
func checkReplication(t *testing.T, c cluster, ids ...int) {
	t.Helper()
	eventually(t, "all replicas without a lag", func() error {
		r := kafkaTool(t, quorumTool, slices.Concat(c.admin, []string{"describe", "--replication"})...)
		for _, id := range ids {
			// NodeId DirectoryId LogEndOffset Lag LastFetchTimestamp LastCaughtUpTimestamp Status
			row := fields(r.stdout, fmt.Sprint(id))
			if len(row) != 7 || row[3] != "0" || row[4] == "-1" || row[5] == "-1" {
				return fmt.Errorf("replica %d: %q of %s", id, row, r)
			}
		}
		return nil
	})
}
