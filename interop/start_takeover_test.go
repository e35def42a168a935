//go:build interop

package interop

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// contents returns the metadata records of the newest snapshot of n, sorted. It checks that both dump tools agree about
// them. It leaves out the registrations of controllers, because they change with each start.
func contents(t *testing.T, n *node) []string {
	t.Helper()
	var records []string
	for _, e := range checkDump(t, slices.Max(snapshots(t, n))) {
		// Batches and control records describe the file, not the metadata.
		if strings.HasSuffix(e.Kind, "_RECORD") && e.Kind != "REGISTER_CONTROLLER_RECORD" {
			records = append(records, fmt.Sprintf("%s v%d %s", e.Kind, e.Version, sortedLists(t, e.Data)))
		}
	}
	slices.Sort(records)
	return records
}

// sortedLists sorts the lists of a registration, because Kafka's order is that of a hash map.
func sortedLists(t *testing.T, data string) string {
	t.Helper()
	var fields map[string]json.RawMessage
	if err := json.Unmarshal([]byte(data), &fields); err != nil {
		t.Fatalf("%v: %s", err, data)
	}
	for _, name := range []string{"features", "endPoints"} {
		var list []json.RawMessage
		if json.Unmarshal(fields[name], &list) == nil {
			slices.SortFunc(list, func(a, b json.RawMessage) int { return bytes.Compare(a, b) })
			fields[name], _ = json.Marshal(list) // cannot fail: it was just decoded
		}
	}
	sorted, err := json.Marshal(fields)
	if err != nil {
		t.Fatal(err)
	}
	return string(sorted)
}

// checkContents compares the records of a snapshot with the expected ones.
func checkContents(t *testing.T, what string, got, want []string) {
	t.Helper()
	missing := slices.DeleteFunc(slices.Clone(want), func(r string) bool { return slices.Contains(got, r) })
	added := slices.DeleteFunc(slices.Clone(got), func(r string) bool { return slices.Contains(want, r) })
	if len(missing)+len(added) > 0 || len(got) != len(want) {
		t.Errorf("%s: the records differ\nmissing: %s\n  added: %s",
			what, strings.Join(missing, "\n"), strings.Join(added, "\n"))
	}
}

// TestEnginesShareDirectory runs a controller of kstorage and one of Kafka on the same directory in turns, while a
// Kafka broker keeps its topics. Each continues where the other has stopped, and its next snapshot has everything that
// the other's had.
func TestEnginesShareDirectory(t *testing.T) {
	t.Parallel()
	const level = "4.4-IV2"
	dir := t.TempDir()
	controller := newNode(t, dir, 1, "controller", []string{"d1"}, manySnapshots...)
	broker := newNode(t, dir, 2, "broker", []string{"d1", "d2"})
	for _, n := range []*node{controller, broker} {
		n.properties = append(n.properties, withACLs...)
		n.properties = append(n.properties, "broker.heartbeat.interval.ms=300", "broker.session.timeout.ms=3000")
		n.write(t, bootstrapServers(controller))
	}
	byKstorage.format(t, controller, append([]string{"-r", level, "-s"}, scram...)...)
	byKstorage.format(t, broker, "-r", level)
	// admin runs a tool. args has blanks between the arguments.
	admin := func(class, args string) result {
		t.Helper()
		server := []string{"--bootstrap-server", broker.brokerAddress()}
		return retryKafkaTool(t, class, append(server, strings.Fields(args)...)...)
	}
	// quiet stops the broker, waits for a snapshot of everything, and stops the controller. It returns the snapshot's
	// records. The controller is the first of servers.
	quiet := func(servers ...*server) []string {
		t.Helper()
		stopServers(t, servers[1:]...)
		waitSnapshotOfAll(t, controller, controller)
		found := contents(t, controller)
		stopServers(t, servers[0])
		checkInfo(t, controller)
		return found
	}

	startBoth := func() []*server {
		t.Helper()
		servers := []*server{startServer(t, controller), startServer(t, broker)}
		for _, s := range servers {
			s.wait(t, started)
		}
		return servers
	}

	// kstorage creates the cluster.
	c := startAll(t, ofKstorage, controller)
	initial := quiet(c...)

	// Kafka takes over and fills it.
	c = startBoth()
	waitSnapshotOfAll(t, controller, controller)
	found := contents(t, controller)
	for _, r := range initial {
		if !slices.Contains(found, r) {
			t.Errorf("Kafka has lost %s", r)
		}
	}
	admin(topicTool, "--create --topic orders --partitions 3 --replication-factor 1 --config retention.ms=60000")
	admin(topicTool, "--create --topic gone --partitions 1 --replication-factor 1")
	admin(topicTool, "--delete --topic gone")
	alter := func(args string) { t.Helper(); admin(configTool, "--alter "+args) }
	alter("--entity-type topics --entity-name orders --add-config max.message.bytes=2000,cleanup.policy=compact")
	alter("--entity-type topics --entity-name orders --delete-config cleanup.policy")
	alter("--entity-type users --entity-name dora --entity-type clients --entity-name app " +
		"--add-config producer_byte_rate=1024")
	alter("--entity-type users --entity-name carol --add-config SCRAM-SHA-512=[iterations=5000,password=x]")
	admin(aclTool, "--add --allow-principal User:dora --operation Read --operation Write --topic orders "+
		"--allow-host 10.0.0.1")
	// An idempotent producer needs a producer id, from a block that the active controller assigns to the broker.
	produce := func() {
		t.Helper()
		admin(performanceTool, "--topic orders --num-records 10 --record-size 10 --throughput -1 "+
			"--command-property enable.idempotence=true delivery.timeout.ms=60000 request.timeout.ms=5000")
	}
	produce()
	filled := quiet(c...)
	checkProducerIDs(t, filled, 1000)
	if len(filled) < len(initial)+10 {
		t.Fatalf("the snapshot lacks something: %s", strings.Join(filled, "\n"))
	}
	// kstorage takes over.
	c = startAll(t, ofKstorage, controller)
	waitSnapshotOfAll(t, controller, controller)
	checkContents(t, "kstorage after Kafka", contents(t, controller), filled)
	b := startServer(t, broker)
	b.wait(t, started)
	checkAll := func() {
		t.Helper()
		eventually(t, "the broker leads all partitions", func() error {
			if r := admin(topicTool, "--describe --topic orders"); strings.Count(r.stdout, "Leader: 2") != 3 {
				return errors.New(r.String())
			}
			return nil
		})
		acl := "principal=User:dora, host=10.0.0.1, operation=READ"
		if r := admin(aclTool, "--list"); !strings.Contains(r.stdout, acl) {
			t.Errorf("the ACL is missing: %s", r)
		}
		(&cluster{level: "4.4-IV2"}).checkSCRAM(t, broker)
	}
	checkAll()
	produce()
	taken := quiet(c[0], b)
	checkProducerIDs(t, taken, 2000)
	checkContents(t, "kstorage after Kafka, with a broker", lasting(taken), lasting(filled))

	// And Kafka again.
	c = startBoth()
	checkAll()
	produce()
	back := quiet(c...)
	checkProducerIDs(t, back, 3000)
	checkContents(t, "Kafka after kstorage", lasting(back), lasting(taken))
}

// checkProducerIDs checks the next free producer id. A broker takes a new block of ids in each run.
func checkProducerIDs(t *testing.T, contents []string, next int) {
	t.Helper()
	want := fmt.Sprintf(`"nextProducerId":%d`, next)
	if !slices.ContainsFunc(contents, func(r string) bool {
		return strings.HasPrefix(r, "PRODUCER_IDS_RECORD") && strings.Contains(r, want)
	}) {
		t.Errorf("no PRODUCER_IDS_RECORD with %s: %s", want, strings.Join(contents, "\n"))
	}
}

var partitionEpochs = regexp.MustCompile(`"(leaderEpoch|partitionEpoch)":\d+`)

// lasting returns contents without what changes when a broker starts or stops.
func lasting(contents []string) []string {
	var out []string
	for _, r := range contents {
		if !strings.HasPrefix(r, "REGISTER_BROKER_RECORD") && !strings.HasPrefix(r, "PRODUCER_IDS_RECORD") {
			out = append(out, partitionEpochs.ReplaceAllString(r, `"$1":_`))
		}
	}
	return out
}
