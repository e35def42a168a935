//go:build interop && linux

package examples

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"kstorage/internal/testing/cluster"
	"kstorage/interop/sweep"
)

const severalCopies = "If brokers are stopped, or their restart is missed"

// threeBrokers are the services of useThreeBrokers. Their node ids are 101 to 103.
var threeBrokers = []string{"broker-1", "broker-2", "broker-3"}

// TestComposePowerCut recovers from a power cut that has destroyed the volumes of two controllers.
func TestComposePowerCut(t *testing.T) {
	sweep.Only(t)
	t.Parallel()
	t.Run("one broker", testPowerCutOfOneBroker)
	t.Run("three running brokers", func(t *testing.T) {
		testPowerCutOfThreeBrokers(t, func(d *docker) string {
			page := d.recoveryBlocks()
			plan := d.recoverBesideRestarts(page[planBlock])
			if !strings.Contains(plan, "Brokers 101,102,103 have restarted") {
				d.Fatalf("the plan misses a restart:\n%s", plan)
			}
			confirmation, _, _ := strings.Cut(page[confirmBlock], "&&")
			return d.recoverBesideRestarts(confirmed(confirmation, d.clusterIDOf(plan)))
		})
	})
	t.Run("three copies", func(t *testing.T) {
		testPowerCutOfThreeBrokers(t, func(d *docker) string {
			d.sh("docker compose stop controller-1 broker-1 broker-2 broker-3")
			command := strings.TrimSpace(d.blocks(severalCopies)[0])
			plan := d.sh(command)
			return d.sh(command + " " + d.clusterIDOf(plan))
		})
	})
}

func testPowerCutOfOneBroker(t *testing.T) {
	if ranOnEngine(t) {
		return
	}
	d := newDocker(t)
	page := d.recoveryBlocks()
	client := newTraffic(d.site, "localhost:9092")
	d.sh("docker compose up --wait")
	client.fill()

	d.cutPower("broker")
	d.boot("broker")
	option := d.clusterIDOf(d.recoverBesideRestarts(page[planBlock]))
	requireVoters(t, d.recoverBesideRestarts(confirmed(page[confirmBlock], option)), "1", "2", "3")
	d.awaitHealthy("broker")
	client.check("after a recovery")
}

// testPowerCutOfThreeBrokers requires that no record is lost. confirm returns what the confirmed recovery prints.
func testPowerCutOfThreeBrokers(t *testing.T, confirm func(*docker) string) {
	if ranOnEngine(t) {
		return
	}
	d := newDocker(t)
	d.useThreeBrokers()
	d.sh("docker compose up --wait")
	var clients []*traffic
	for _, broker := range threeBrokers {
		client := newTraffic(d.site, "localhost:9091")
		client.topic = "short-on-" + broker
		client.fill()
		clients = append(clients, client)
	}
	d.sh("docker compose exec controller-1 kstorage status --partitions --wait --timeout 5m")

	// Each broker loses records of another topic, so none of them may lead all topics.
	d.cutPower(threeBrokers...)
	for i, broker := range threeBrokers {
		d.halveLog(broker, clients[i].topic)
	}
	d.boot(threeBrokers...)

	d.followSteps(confirm(d))
	for _, client := range clients {
		client.check("after a recovery")
	}
}

// useThreeBrokers replaces the broker of compose.yaml with three, at localhost:9091 to 9093.
func (d *docker) useThreeBrokers() {
	d.addSetting(nodeSettings, "KAFKA_DEFAULT_REPLICATION_FACTOR: 3")
	d.addSetting(nodeSettings, "KAFKA_MIN_INSYNC_REPLICAS: 2")
	d.edit("compose.yaml", `KAFKA_CONTROLLED_SHUTDOWN_ENABLE: "false"`, "")
	d.edit("compose.yaml", "OFFSETS_TOPIC_REPLICATION_FACTOR: 1", "OFFSETS_TOPIC_NUM_PARTITIONS: 1")

	original := regexp.MustCompile(`  broker-format:\n(  .*\n)+`).FindString(d.read("compose.yaml"))
	var services, volumes string
	for i, name := range threeBrokers {
		services += strings.NewReplacer(
			"ROLES: broker", "ROLES: broker", // keeps the role from the next replacement
			"broker", name,
			"ID: 100", fmt.Sprint("ID: ", 101+i),
			":9092", fmt.Sprint(":", 9091+i),
		).Replace(original)
		volumes += "  " + name + ":\n  " + name + "-program:\n"
	}
	d.edit("compose.yaml", original, services)
	d.edit("compose.yaml", "\n  broker:\n  broker-program:\n", "\n"+volumes)
}

// fill produces 100 records, each in a batch of its own.
func (r *traffic) fill() {
	r.Helper()
	ctx, cancel := context.WithTimeout(r.Context(), cluster.Timeout)
	defer cancel()
	producer, err := kgo.NewClient(append(r.options, kgo.UnknownTopicRetries(-1))...)
	r.must(err)
	defer producer.Close()
	for i := range 100 {
		record := fmt.Sprint(i)
		r.must(producer.ProduceSync(ctx, &kgo.Record{Topic: r.topic, Value: []byte(record)}).FirstErr())
		r.produced = append(r.produced, record)
	}
}

// cutPower kills all containers, and removes the volumes of two controllers.
func (d *docker) cutPower(brokers ...string) {
	d.Helper()
	// The voters catch up after the brokers have paused. Otherwise a broker could have newer metadata than the survivor.
	d.sh("docker compose pause " + strings.Join(brokers, " "))
	d.sh("docker compose exec controller-1 kstorage status --voters 3 --wait")
	d.crash()
	d.sh("docker compose rm --force controller-2 controller-3; docker volume rm kafka_controller-2 kafka_controller-3")
}

// halveLog takes the newer records of a topic from a stopped broker, as if they had never been flushed.
func (d *docker) halveLog(broker, topic string) {
	d.Helper()
	volume := d.output("volume", "inspect", "--format", "{{.Mountpoint}}", "kafka_"+broker)
	segment := volume + "/log/" + topic + "-0/00000000000000000000.log"
	info, err := os.Stat(segment)
	d.must(err)
	d.must(os.Truncate(segment, info.Size()/2))
}

// boot starts the servers as the restart policy does, without the services that format.
func (d *docker) boot(brokers ...string) {
	d.Helper()
	d.sh("docker compose up -d controller-1 controller-2 controller-3")
	for _, broker := range brokers {
		d.output("start", d.containerOf(broker))
	}
	d.await("status shows the empty controllers", func() bool {
		printed, _ := d.try(d.recoveryBlocks()[statusBlock])
		return strings.Contains(printed, "an empty disk waits at 2 of 3 addresses")
	})
}

// recoverBesideRestarts repeats a script while recover misses a broker. Without a leader, a restarted broker exits
// after a minute, and may take long to start again.
func (d *docker) recoverBesideRestarts(script string) (printed string) {
	d.Helper()
	d.await("each broker sends a request", func() bool {
		var failed bool
		printed, failed = d.try(script)
		if failed && !strings.Contains(printed, "may have newer metadata") {
			d.Fatalf("the script has failed:\n%s", printed)
		}
		return !failed
	})
	return printed
}

var (
	printedStep  = regexp.MustCompile(`(?m)^ ?\d+\. (.*)\n(?: +(kstorage .*))?`)
	stopsBrokers = regexp.MustCompile(`^Stop (?:each of the )?brokers? ([\d,]*\d)`)
	startsBroker = regexp.MustCompile(`^Start brokers? (\d+)`) // of several, the operator starts only the first
)

// servicesOf returns the services of a list of brokers, such as 101,103.
func servicesOf(ids string) string {
	return strings.NewReplacer("10", "broker-", ",", " ").Replace(ids)
}

// followSteps follows the steps that recover has printed.
func (d *docker) followSteps(printed string) {
	d.Helper()
	d.Log(printed)
	for _, step := range printedStep.FindAllStringSubmatch(printed, -1) {
		d.stopOrStart(step[1])
		command := step[2]
		switch {
		case strings.HasPrefix(command, "kstorage elect"):
			d.followElection(command)
		case command != "":
			d.sh("docker compose exec controller-1 " + command)
		}
	}
}

// followElection runs a command of elect, and then the steps that it prints, until each partition has a leader.
func (d *docker) followElection(command string) {
	d.Helper()
	const maxRuns = 30
	for range maxRuns {
		printed, failed := d.try("docker compose exec controller-1 " + command)
		d.Log(printed)
		if !failed {
			return
		}
		for _, step := range printedStep.FindAllStringSubmatch(printed, -1) {
			d.stopOrStart(step[1])
			if step[2] != "" {
				command = step[2]
				break
			}
		}
	}
	d.Fatal("the steps of elect do not end")
}

// stopOrStart stops or starts the services that the text of a step names.
func (d *docker) stopOrStart(text string) {
	d.Helper()
	switch {
	case stopsBrokers.MatchString(text):
		d.sh("docker compose stop " + servicesOf(stopsBrokers.FindStringSubmatch(text)[1]))
	case startsBroker.MatchString(text):
		service := servicesOf(startsBroker.FindStringSubmatch(text)[1])
		d.sh("docker compose start " + service)
		d.awaitHealthy(service)
	case strings.HasPrefix(text, "Start node 1"):
		d.sh("docker compose start controller-1")
	case strings.HasPrefix(text, "Start the other brokers"):
		d.sh("docker compose start " + strings.Join(threeBrokers, " "))
	}
}
