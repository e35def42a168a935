//go:build interop

package interop

import (
	"context"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kstorage/interop/kafkajars"
)

// TestRoll runs examples/roll.sh on three combined nodes of Kafka, from 3.9 to the newest release, under traffic. The
// quorum is static, and min.insync.replicas=2 is only in the files. Each node first gets a file without its voters.
func TestRoll(t *testing.T) {
	t.Parallel()
	c := &rolled{brokerCluster: brokerCluster{servers: map[int]*server{}}}
	old := engineOf(t, kafkajars.Patch("3.9"))
	dir := t.TempDir()
	for id := 1; id <= 3; id++ {
		c.brokers = append(c.brokers, newNode(t, dir, id, "broker,controller", []string{"d1"},
			noElections, "min.insync.replicas=2", "broker.session.timeout.ms=30000"))
	}
	for _, n := range c.brokers {
		old.format(t, n.write(t, staticVoters(c.brokers...)))
		c.addresses = append(c.addresses, n.brokerAddress())
	}
	c.admin = []string{"--bootstrap-server", strings.Join(c.addresses, ",")}
	c.start(t, old, c.brokers...)
	c.create(t, "numbers", "--partitions 3 --replication-factor 3")
	c.both(t, 0, `(?s)^Healthy.*Partitions: 3, offline: 0`, "kstorage status --partitions --wait --timeout 2m")
	finish := c.produce(t)

	c.both(t, 0, `(?s)1 +broker,controller +up +3\.9\n.*nothing to upgrade`, "kfeatures plan")
	c.both(t, 0, `nothing to upgrade: metadata.version stays at 3\.9-IV0`, "kfeatures upgrade --latest")
	c.both(t, 1, `Could not upgrade kraft.version to 1\..*Kafka 3\.9.*Kafka 4\.1 or newer`,
		"kfeatures upgrade --feature kraft.version=1")
	c.withOneDown(t, old)

	var restarted []int
	c.roll(t, []string{"--config", c.brokers[0].config, "--at-least", "4.4"}, func(id int) {
		restarted = append(restarted, id)
		if id == 2 {
			c.both(t, 0, `(?s)1 .* 4\.4\n.*Blocker: node 2 does not support.*Blocker: node 3 does not`, "kfeatures plan")
			c.both(t, 0, `(?s)upgrade is blocked.*WARNING: node 2 does not support`, "kfeatures upgrade --latest")
		}
		if id == 3 {
			c.both(t, 0, `(?s)Blocker: node 3 does not support`, "kfeatures plan --release-version 4.4")
		}
		stopServers(t, c.servers[id])
		requireListNeeded(t, c.brokers[id-1], c.brokers)
		c.servers[id] = ofKafka.start(t, c.brokers[id-1])
	}).require(t, 0, `WARNING: metadata.version=33 \(4.4-IV2\) cannot be undone`)
	if !slices.Equal(restarted, []int{1, 2, 3}) {
		t.Errorf("restarted %v", restarted)
	}
	finish()
	c.checkISRs(t, 4)

	levels := func() string { return kfeatures(t, append(controllerAdmin(c.brokers...), "describe")...).stdout }
	before := levels()
	for name, level := range map[string]string{"metadata": "4.4-IV2", "share": "2", "group": "1", "transaction": "2",
		"streams": "1", "kraft": "0", "eligible.leader.replicas": "1"} { // the controllers have the same minimum
		if !regexp.MustCompile(name + `.version .*FinalizedVersionLevel: ` + level + ` `).MatchString(before) {
			t.Errorf("%s.version should be %s:\n%s", name, level, before)
		}
	}
	c.shows(t, "min.insync.replicas=2", true, configTool, "--describe --entity-type brokers --entity-default")
	c.roll(t, c.admin, func(int) {}).require(t, 0, "nothing to upgrade")
	if after := levels(); epoch.ReplaceAllString(after, "") != epoch.ReplaceAllString(before, "") {
		t.Errorf("the second run has changed the levels:\n%s", after)
	}
	// A Kafka voter reports its support to a new leader only after some seconds.
	runThrough(t, c.admin, "kfeatures upgrade --feature kraft.version=1 --dry-run --timeout 4m").require(t, 0, "can be")
	c.both(t, 0, `WARNING: kraft.version=1 cannot be undone`, "kfeatures upgrade --release-version 4.4 --dry-run")
	runThrough(t, c.admin, "kfeatures upgrade --feature kraft.version=1").require(t, 0, "was upgraded to 1")
	waitFollowing(t, c.brokers, c.brokers...)
	killServers(c.servers[1], c.servers[2], c.servers[3])
	for _, n := range c.brokers {
		expectQuiet(t, onNode(t, n.write(t, bootstrapServers(c.brokers...)), "format --auto"))
	}
}

type rolled struct {
	brokerCluster
	addresses []string // of the brokers
}

// both runs a command through the controllers and through the brokers.
func (c *rolled) both(t *testing.T, exit int, pattern, command string) {
	t.Helper()
	for _, way := range [][]string{controllerAdmin(c.brokers...), c.admin} {
		r := runThrough(t, way, command)
		t.Log(r)
		if r.exit != exit || !regexp.MustCompile(pattern).MatchString(r.stdout+r.stderr) {
			t.Errorf("want exit code %d and %q", exit, pattern)
		}
	}
}

// runThrough runs a command of kstorage or kfeatures with these connection options.
func runThrough(t *testing.T, way []string, command string) result {
	t.Helper()
	words := strings.Fields(command)
	if words[0] == "kfeatures" {
		return kfeatures(t, slices.Concat(way, words[1:])...)
	}
	return kstorage(t, lab.scratch, nil, slices.Concat(words[1:], way)...)
}

func (c *rolled) withOneDown(t *testing.T, old engine) {
	c.both(t, 0, `^Node 1 can stop`, "kstorage status --can-stop 1 --wait")
	stopServers(t, c.servers[3])
	c.both(t, 0, `^Node 3 can stop`, "kstorage status --can-stop 3 --wait")
	c.both(t, 1, `^Node 1 cannot stop: .*no majority.*3 partitions .* below min.insync`, "kstorage status --can-stop 1")
	c.both(t, 1, `broker 3 (is down|fetches no metadata).* 3 under-replicated partitions \(numbers-`,
		"kstorage status --partitions")
	c.both(t, 1, `it is a voter`, "kstorage unregister 3")
	c.roll(t, append(controllerAdmin(c.brokers...), "--timeout", "10s"), func(id int) {
		t.Errorf("node %d is restarted while node 3 is down", id)
	}).require(t, 1, "voter 3 is down")
	c.start(t, old, c.brokers[2])
}

// roll runs the script. Its program for a restart calls restart.
func (c *rolled) roll(t *testing.T, options []string, restart func(id int)) result {
	t.Helper()
	bin := toolsWithCallback(t, "restart")
	cmd := exec.CommandContext(t.Context(), "../examples/roll.sh",
		slices.Concat([]string{filepath.Join(bin, "restart"), "1 2 3", "--timeout", "3m"}, options)...)
	cmd.Env = []string{"PATH=" + bin} // so it has no tool of Kafka
	return runWithCallback(t, cmd, func(argument string) {
		id, _ := strconv.Atoi(argument)
		restart(id)
	})
}

// produce writes numbers with acks=all. Its result stops that, and checks that each number can be read.
func (c *rolled) produce(t *testing.T, options ...kgo.Opt) (finish func()) {
	options = append(options, kgo.SeedBrokers(c.addresses...), kgo.DefaultProduceTopic("numbers"),
		kgo.MetadataMinAge(100*time.Millisecond))
	client, err := kgo.NewClient(options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	producing, stop := context.WithCancel(t.Context())
	written := 0
	failed := make(chan error, 1)
	go func() {
		var err error
		for pace := time.Tick(50 * time.Millisecond); err == nil && producing.Err() == nil; <-pace {
			number := []byte(strconv.Itoa(written))
			err = client.ProduceSync(t.Context(), &kgo.Record{Key: number, Value: number}).FirstErr()
			written++
		}
		failed <- err
	}()
	return func() {
		stop()
		if err := <-failed; err != nil || written < 100 {
			t.Fatalf("after %d records: %v", written, err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), toolLimit)
		defer cancel()
		client.AddConsumeTopics("numbers")
		read := map[string]bool{}
		for len(read) < written && ctx.Err() == nil {
			client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { read[string(r.Value)] = true })
		}
		t.Logf("%d records", written)
		if len(read) != written {
			t.Errorf("%d of %d records are left", len(read), written)
		}
	}
}

// checkISRs looks at every ISR that the metadata log has ever had, after at least so many restarts of a broker.
func (c *rolled) checkISRs(t *testing.T, restarts int) {
	log := kstorage(t, lab.scratch, nil, "dump", "--topic", "numbers", c.brokers[0].metadata).stdout
	shrunk := regexp.MustCompile(`"isr":\[\d,\d\]`).FindAllString(log, -1)
	if below := regexp.MustCompile(`.*"isr":\[\d?\].*`).FindString(log); below != "" || len(shrunk) < restarts*3 {
		t.Errorf("%d ISRs have two members; below min.insync.replicas: %q", len(shrunk), below)
	}
}
