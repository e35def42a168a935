//go:build interop && linux

package examples

import (
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/testing/cluster"
	"kstorage/interop/examples/recipes"
	"kstorage/interop/sweep"
)

// This file restarts only Kafka's container, as the engine and the kubelet do when Kafka exits.

const (
	heldSection = "If Kafka's container waits"
	guardPasses = "All of the log directories are already formatted."
)

// printedRepair is the way out for a partition that has lost its partition.metadata.
var printedRepair = regexp.MustCompile(`kstorage format --auto .*--write-topic-ids`)

// requireQuietGuard checks the log of a healthy node's container.
func (s *site) requireQuietGuard(log string) {
	s.Helper()
	ofJava := regexp.MustCompile(`Unsafe|(?i:restricted method)|native-access|java\.lang|maintainers`)
	for _, line := range regexp.MustCompile(`(?m)^(WARNING: |Waiting for ).*`).FindAllString(log, -1) {
		if !ofJava.MatchString(line) {
			s.Errorf("format --auto prints: %s", line)
		}
	}
	if !strings.Contains(log, guardPasses) {
		s.Fatalf("format --auto has not run before Kafka:\n%.4000s", log)
	}
}

// repairAsPrinted runs a block of the page, which must have the command that the held container has printed.
func (s *site) repairAsPrinted(block, log string) {
	s.Helper()
	printed := printedRepair.FindString(log)
	if !strings.Contains(strings.Join(strings.Fields(strings.ReplaceAll(block, "\\\n", "")), " "), printed) {
		s.Fatalf("the page lacks the command %q:\n%s", printed, block)
	}
	s.sh(block)
}

// startWithoutControllers starts only the containers of these services, while all others are stopped.
func (d *docker) startWithoutControllers(services ...string) {
	d.Helper()
	for _, service := range services {
		earlier := strings.Count(d.log(service), guardPasses)
		d.output("start", d.containerOf(service))
		d.await("format --auto passes in "+service, func() bool {
			return strings.Count(d.log(service), guardPasses) > earlier
		})
		d.requireQuietGuard(d.log(service))
	}
}

// restartWithoutTopicID deletes a file under the running broker, crashes it, and follows the way out.
func (d *docker) restartWithoutTopicID(client *traffic) {
	d.Helper()
	volume := d.output("volume", "inspect", "--format", "{{.Mountpoint}}", "kafka_broker")
	d.must(os.Remove(volume + "/log/" + client.topic + "-0/partition.metadata"))
	starts := strings.Count(d.log("broker"), serverStarted)
	isHeld := func(times int) func() bool {
		return func() bool {
			log := d.log("broker")
			if strings.Count(log, serverStarted) > starts {
				d.Fatal("Kafka has started without the topic id")
			}
			return len(printedRepair.FindAllString(log, -1)) > times
		}
	}
	d.signal("broker", syscall.SIGKILL)
	d.await("format --auto holds the broker", isHeld(0))

	// Without the trap, the first process of a container ignores SIGTERM, and the engine kills it.
	d.sh("docker compose stop --timeout 30 broker")
	if code := d.inspect("broker", ".State.ExitCode"); code != "1" {
		d.Fatalf("the waiting container has exited with %s, want 1", code)
	}
	earlier := len(printedRepair.FindAllString(d.log("broker"), -1))
	d.output("start", d.containerOf("broker"))
	d.await("format --auto holds the broker again", isHeld(earlier))

	d.repairAsPrinted(d.blocks(heldSection)[0], d.log("broker"))
	d.awaitHealthy("broker")
	client.check("after a repair")
}

// restartWithoutTopicID is that of docker, for a topic whose only replica is on broker-0.
func (k *kubernetes) restartWithoutTopicID() {
	k.Helper()
	client := newTraffic(k.site, "broker:9092", kgo.Dialer(k.dialAsPod))
	client.topic = "single"
	client.create(100)
	client.check("first")
	p := k.pods["broker-0"]
	first := p.main.Load()
	log, _ := first.process.Read()
	k.requireQuietGuard(string(log))

	k.must(os.Remove(k.claims["data-broker-0"] + "/log/single-0/partition.metadata"))
	p.restart <- syscall.SIGTERM // a clean stop writes the offset checkpoints, which list the new partition
	k.must(cluster.Until("the container restarts", func() bool { return p.main.Load() != first }))
	held := p.main.Load().process
	k.must(held.Await(regexp.MustCompile(printedRepair.String() + "|" + serverStarted)))
	log, _ = held.Read()
	if !printedRepair.Match(log) {
		k.Fatal("Kafka has started without the topic id")
	}

	k.repairAsPrinted(k.blocks(heldSection)[0], string(log))
	k.must(k.awaitReady(""))
	client.check("after a repair")
}

// Kafka's container lacks a file that the first container writes.
func TestComposeEmptiedVolumes(t *testing.T) {
	sweep.Only(t)
	if ranOnEngine(t) {
		return
	}
	d := newDocker(t)
	d.sh("docker compose up --wait")
	for _, c := range []struct{ volume, message string }{
		{"kafka_broker-program", "kstorage: command not found"},
		{"kafka_broker", "cannot read the configuration: no such file or directory"},
	} {
		if !strings.Contains(string(d.page), "`"+c.message+"`") {
			t.Errorf("the page lacks the message %q", c.message)
		}
		d.sh("docker compose stop broker")
		d.must(shell(`find "$1" -mindepth 1 -delete`, d.output("volume", "inspect", "--format", "{{.Mountpoint}}", c.volume)))
		d.output("start", d.containerOf("broker"))
		d.await("the broker restarts in a loop", func() bool { return strings.Count(d.log("broker"), c.message) > 2 })

		d.sh(d.blocks("If a volume was emptied")[0])
		d.awaitHealthy("broker")
	}
	newTraffic(d.site, "localhost:9092").check("first")
}

// The way out is in docs/troubleshooting.md.
func TestComposeNoexec(t *testing.T) {
	sweep.Only(t)
	if ranOnEngine(t) {
		return
	}
	d := newDocker(t)
	dir := newDir()
	d.must(shell(`mount -t tmpfs -o noexec,uid=1000 tmpfs "$1"`, dir))
	d.edit("compose.yaml", "  broker-program:\n",
		"  broker-program: {driver_opts: {type: none, o: bind, device: '"+dir+"'}}\n")
	const mount = `, "broker-program:/usr/local/bin:`
	d.edit("compose.yaml", mount+"ro,", mount) // runc can drop noexec when it makes a mount read-only
	d.sh("docker compose up -d")
	const denied = "/usr/local/bin/kstorage: Permission denied"
	d.awaitLog("broker", denied)
	if strings.Contains(d.log("broker"), serverStarted) || !strings.Contains(d.readPage("troubleshooting.md"), denied) {
		t.Fatal("Kafka has started without the check, or the page lacks the message")
	}

	image := kafkaImageName.FindString(d.read("compose.yaml"))
	dockerfile := strings.ReplaceAll(d.blocks(recipes.InKafkasContainer)[0], "    ", "")
	d.write("Dockerfile", kafkaImageName.ReplaceAllString(dockerfile, image))
	d.edit("compose.yaml", "image: "+image, "build: .")
	d.edit("compose.yaml", mount+`nocopy"`, "")
	d.sh("docker compose up --wait")
	d.requireQuietGuard(d.log("broker"))
	newTraffic(d.site, "localhost:9092").check("first")
}

// create creates the topic with one replica.
func (r *traffic) create(broker int32) {
	r.Helper()
	client, err := kgo.NewClient(r.options...)
	r.must(err)
	defer client.Close()
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: r.topic, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{broker}}},
		Configs:           []kmsg.CreateTopicsRequestTopicConfig{{Name: "min.insync.replicas", Value: new("1")}},
	}}
	response, err := request.RequestWith(r.Context(), client)
	r.must(err)
	r.must(kerr.ErrorForCode(response.Topics[0].ErrorCode))
}
