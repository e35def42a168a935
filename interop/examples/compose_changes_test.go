//go:build interop && linux

package examples

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kstorage/internal/testing/cluster"
	"kstorage/interop/kafkajars"
	"kstorage/interop/sweep"
)

// assignAddresses gives the controllers these addresses when Compose next creates them.
func (d *docker) assignAddresses(addresses []string) {
	text := "networks: {default: {ipam: {config: [{subnet: 10.89.0.0/16, ip_range: 10.89.0.0/24}]}}}\nservices:\n"
	for i, name := range controllers {
		text += fmt.Sprintf("  %s: {networks: {default: {ipv4_address: %s}}}\n", name, addresses[i])
	}
	d.write("compose.override.yaml", text)
}

// checkNewTopic shows that the broker gets new metadata.
func (d *docker) checkNewTopic(name string) {
	d.Helper()
	client := newTraffic(d.site, "localhost:9092")
	client.topic = name
	client.check("in " + name)
}

// lastNumber returns the number in the group of the last match, or 0.
func lastNumber(text, pattern string) (number int) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		number, _ = strconv.Atoi(match[1])
	}
	return number
}

// Each controller gets the address of another one, so the broker reaches a follower under the leader's name.
func TestComposeSwappedAddresses(t *testing.T) {
	sweep.Only(t)
	if ranOnEngine(t) {
		return
	}
	d := newDocker(t)
	addresses := []string{"10.89.1.1", "10.89.1.2", "10.89.1.3"}
	d.assignAddresses(addresses)
	d.sh("docker compose up --wait")
	d.checkNewTopic("before")

	// Java's cache may expire at any time. So the broker's hosts file keeps the old addresses until it has used them.
	hosts := d.inspect("broker", ".HostsPath")
	for i, name := range controllers {
		d.must(shell(`echo "$2 $3" >>"$1"`, hosts, addresses[i], name))
	}
	d.sh("docker compose stop controller-1 controller-2 controller-3")
	d.assignAddresses(append(addresses[1:], addresses[0]))
	d.sh("docker compose up --wait controller-1 controller-2 controller-3")
	quorum := d.sh("docker compose exec controller-1 kstorage quorum describe --status")
	epoch := lastNumber(quorum, `LeaderEpoch:\s+(\d+)`)
	d.await("the broker learns of the new leader", func() bool {
		return lastNumber(d.log("broker"), `transition to FollowerState\([^)]*?epoch=(\d+)`) >= epoch
	})
	d.must(shell(`kept=$(grep -v controller- "$1"); echo "$kept" >"$1"`, hosts))

	d.checkNewTopic("after")
	if !strings.Contains(d.output("compose", "logs"), "a node keeps fetching from this follower") {
		t.Error("no follower reports the broker")
	}
}

// Docker chooses the addresses here, as it does for a user.
func TestComposeRecreations(t *testing.T) {
	sweep.Only(t)
	if ranOnEngine(t) {
		return
	}
	d := newDocker(t)
	d.sh("docker compose up --wait")
	client := newTraffic(d.site, "localhost:9092")
	client.check("first")
	brokerStart := d.inspect("broker", ".State.StartedAt")
	original := d.read("compose.yaml")
	addresses := func() (all []string) {
		for _, name := range controllers {
			all = append(all, d.inspect(name, ".NetworkSettings.Networks.kafka_default.IPAddress"))
		}
		return all
	}

	stopProducer := client.produceSteadily()
	for round := range 20 {
		before := addresses()
		d.write("compose.yaml", original)
		d.addSetting(controllerSettings, fmt.Sprint("KAFKA_METADATA_MAX_IDLE_INTERVAL_MS: ", 501+round))
		d.sh("docker compose up --wait")
		recreated := time.Now()
		d.checkNewTopic(fmt.Sprint("round-", round))
		t.Logf("moved: %v; a new topic took %v", !slices.Equal(before, addresses()), time.Since(recreated).Round(time.Second))
	}
	stopProducer()
	client.check("last")
	if d.inspect("broker", ".State.StartedAt") != brokerStart {
		t.Error("the broker has restarted")
	}
}

// The page's commands move a cluster to new images of kstorage and Kafka, and raise its feature levels.
func TestComposeUpgrade(t *testing.T) {
	sweep.Only(t)
	if ranOnEngine(t) {
		return
	}
	d := newDocker(t)
	upgraded := d.read("compose.yaml")
	older := strings.NewReplacer(kafkajars.Patch("4.4"), kafkajars.Patch("4.3"),
		"[start, --auto,", `[start, --auto, --release-version, "4.3",`)
	d.write("compose.yaml", older.Replace(upgraded))
	client := newTraffic(d.site, "localhost:9092")
	d.sh("docker compose up --wait")
	client.check("first")

	d.write("compose.yaml", upgraded)
	d.sh(`printf 'FROM kstorage\nLABEL release=next\n' | docker build -t kstorage -`)
	page := d.blocks("Upgrade one node at a time")
	previousStart := time.Now()
	requireVoters(t, d.sh(page[0]), "1", "2", "3")

	// A plain up would create all new containers before it starts the first.
	for _, service := range slices.Concat(controllers, []string{"broker"}) {
		if created := d.timeOf(service, ".Created"); created.Before(previousStart) {
			t.Errorf("%s was created at %v, but the node before it has started at %v", service, created, previousStart)
		}
		previousStart = d.timeOf(service, ".State.StartedAt")
	}
	if image := d.inspect("broker-format", ".Image"); image != d.inspect("controller-1", ".Image") {
		t.Errorf("broker-format has kept the old image %s", image)
	}
	d.expect("metadata.version was upgraded", page[1])
	client.check("after the upgrade")
}

// timeOf returns a field of a container that is a time, such as .Created.
func (d *docker) timeOf(name, field string) time.Time {
	d.Helper()
	parsed, err := time.Parse(time.RFC3339Nano, d.inspect(name, field))
	d.must(err)
	return parsed
}

// produceSteadily produces records until stop is called. Each must be acknowledged, and check then expects it.
func (r *traffic) produceSteadily() (stop func()) {
	producer, err := kgo.NewClient(append(r.options, kgo.UnknownTopicRetries(-1))...)
	r.must(err)
	running, cancel := context.WithCancel(r.Context())
	ended := make(chan error, 1)
	go func() {
		var err error
		for running.Err() == nil && err == nil {
			record := fmt.Sprint(len(r.produced))
			ctx, release := context.WithTimeout(r.Context(), cluster.Timeout)
			err = producer.ProduceSync(ctx, &kgo.Record{Topic: r.topic, Value: []byte(record)}).FirstErr()
			release()
			r.produced = append(r.produced, record)
			time.Sleep(50 * time.Millisecond)
		}
		ended <- err
	}()
	return func() {
		r.Helper()
		cancel()
		r.must(<-ended)
		producer.Close()
	}
}

// passedCheckAfter reports whether a container has passed a health check that began after a time.
func (d *docker) passedCheckAfter(name string, after time.Time) bool {
	type check struct {
		Start    time.Time
		ExitCode int
	}
	var health struct{ Log []check }
	d.must(json.Unmarshal([]byte(d.inspect(name, ".State.Health | json")), &health))
	return slices.ContainsFunc(health.Log, func(c check) bool { return c.ExitCode == 0 && c.Start.After(after) })
}

var saslSettings = []string{
	"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:SASL_PLAINTEXT",
	"KAFKA_SASL_ENABLED_MECHANISMS: PLAIN",
	"KAFKA_SASL_MECHANISM_CONTROLLER_PROTOCOL: PLAIN",
	"KAFKA_LISTENER_NAME_CONTROLLER_PLAIN_SASL_JAAS_CONFIG: org.apache.kafka.common.security.plain.PlainLoginModule " +
		`required username="node" password="secret" user_node="secret";`,
}

// The checks of the controllers pass with SASL, and while another one is down. They fail while all crash in a loop.
func TestComposeHealthChecks(t *testing.T) {
	if ranOnEngine(t) {
		return
	}
	d := newDocker(t)
	d.sh("docker compose up --wait")

	d.sh("docker compose stop controller-3")
	stopped := time.Now()
	for _, name := range controllers[:2] {
		d.await(name+" passes a new check", func() bool { return d.passedCheckAfter(name, stopped) })
	}

	original := d.read("compose.yaml")
	d.addSetting(controllerSettings, "KAFKA_NUM_PARTITIONS: three")
	out, failed := d.try("docker compose up --wait")
	if !failed || !regexp.MustCompile(`controller-\d-1 (is unhealthy|exited)`).MatchString(out) {
		t.Fatalf("up does not report controllers that crash in a loop:\n%s", out)
	}
	d.awaitLog("controller-1", "three")

	d.write("compose.yaml", original)
	d.sh("docker compose up --wait")

	for _, setting := range saslSettings {
		d.addSetting(controllerSettings, setting)
	}
	d.sh("docker compose up --wait controller-1 controller-2 controller-3")
	requireVoters(t, d.sh("docker compose exec controller-1 kstorage status --config-from-env --wait"), "1", "2", "3")
}

// The broker stops in order although its controllers have stopped first.
func TestComposeShutdown(t *testing.T) {
	if ranOnEngine(t) {
		return
	}
	const stopped = "shut down completed (BrokerServer)"
	d := newDocker(t)
	client := newTraffic(d.site, "localhost:9092")
	d.sh("docker compose up --wait")
	client.check("first")

	// up removes the old container with its log.
	old, err := cluster.Start("the old broker", d.engine.Command("logs", "--follow", d.containerOf("broker")))
	d.must(err)
	d.must(old.Await(regexp.MustCompile(serverStarted)))
	d.addSetting(nodeSettings, "KAFKA_NUM_IO_THREADS: 4")
	d.sh("docker compose stop controller-1 controller-2 controller-3; docker compose up --wait")
	d.must(old.Await(regexp.MustCompile(regexp.QuoteMeta(stopped))))
	client.check("after a change of a shared setting")

	d.must(d.engine.Restart())
	if !strings.Contains(d.log("broker"), stopped) {
		t.Error("the engine has killed the broker")
	}
	d.awaitHealthy("broker")
	client.check("after a restart of the engine")
}
