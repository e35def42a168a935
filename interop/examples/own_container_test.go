//go:build interop && linux

package examples

import (
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"kstorage/interop/examples/recipes"
	"kstorage/interop/sweep"
)

// Docker restarts only Kafka's container, so Kafka must stay down until a lost file is repaired or written again.
func TestOwnContainerAfterCrash(t *testing.T) {
	sweep.Only(t)
	if ranOnEngine(t) {
		return
	}
	d := newDocker(t)
	blocks := d.blocks(recipes.InOwnContainer)
	start, remove, repair := blocks[0], blocks[1], blocks[2]
	client := newTraffic(d.site, "localhost:9092")
	d.sh(start)
	d.awaitStarts(1)
	client.check("first")

	d.signal("kafka", syscall.SIGKILL)
	d.awaitStarts(2)
	client.check("after a crash")

	volume := d.output("volume", "inspect", "--format", "{{.Mountpoint}}", "kafka")
	d.must(os.Remove(volume + "/log/orders-0/partition.metadata"))
	d.signal("kafka", syscall.SIGKILL)
	d.awaitRefusals(printedRepair, 1, 2)

	d.sh(strings.Replace(repair, "COMMAND", printedRepair.FindString(d.log("kafka")), 1))
	d.awaitStarts(3)
	client.check("after a repair")

	d.must(os.Remove(d.output("volume", "inspect", "--format", "{{.Mountpoint}}", "kafka-program") + "/kstorage"))
	d.signal("kafka", syscall.SIGKILL)
	d.awaitRefusals(regexp.MustCompile("kstorage: command not found"), 2, 3)
	d.sh(remove + start)
	d.awaitStarts(1)
	client.check("with a new copy of kstorage")
}

// Our image has no /var/lib/kafka/data, from which a new volume could take its owner.
func TestNewVolumeOfRoot(t *testing.T) {
	sweep.Only(t)
	if ranOnEngine(t) {
		return
	}
	d := newDocker(t)
	blocks := d.blocks(recipes.InOwnContainer)
	start := strings.NewReplacer(
		"-v kafka:/var/lib/kafka", "-v kafka:/var/lib/kafka -v kafka-data:/var/lib/kafka/data",
		"KAFKA_LOG_DIRS=/var/lib/kafka/log", "KAFKA_LOG_DIRS=/var/lib/kafka/data",
	).Replace(blocks[0])
	remove, chown := blocks[1], blocks[3]
	if out, failed := d.try(start); !failed || !strings.Contains(out, "chown 1000 /var/lib/kafka/data") {
		t.Fatalf("format does not advise chown:\n%s", out)
	}

	d.sh(chown)
	client := newTraffic(d.site, "localhost:9092")
	for _, record := range []string{"first", "in a new container"} {
		d.sh(start)
		d.awaitStarts(1)
		d.requireQuietGuard(d.log("kafka"))
		client.check(record)
		d.sh(remove)
	}
}

// awaitStarts waits until the server has started count times in the container kafka.
func (d *docker) awaitStarts(count int) {
	d.Helper()
	d.await("Kafka starts", func() bool { return strings.Count(d.log("kafka"), serverStarted) >= count })
}

// awaitRefusals waits until the container kafka has logged a refusal count times. It fails the test if the server has
// started more often than allowedStarts.
func (d *docker) awaitRefusals(refusal *regexp.Regexp, count, allowedStarts int) {
	d.Helper()
	d.await("the container logs "+refusal.String(), func() bool {
		log := d.log("kafka")
		if strings.Count(log, serverStarted) > allowedStarts {
			d.Fatalf("Kafka has started, although its container must log: %s", refusal)
		}
		return len(refusal.FindAllString(log, -1)) >= count
	})
}
