//go:build interop && linux

package examples

import (
	"os"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"kstorage/internal/testing/cluster"
	"kstorage/interop/sweep"
)

// The first container of a broker waits for a lost partition.metadata. It does not notice the repair, so the page's
// commands must end it.
func TestWaitingFirstContainer(t *testing.T) {
	sweep.Only(t)
	t.Parallel()
	t.Run("Compose", testWaitingFormatService)
	t.Run("Kubernetes", testWaitingInitContainer)
}

func testWaitingFormatService(t *testing.T) {
	if ranOnEngine(t) {
		return
	}
	d := newDocker(t)
	client := newTraffic(d.site, "localhost:9092")
	d.sh("docker compose up --wait")
	client.check("first")

	d.sh("docker compose stop broker")
	volume := d.output("volume", "inspect", "--format", "{{.Mountpoint}}", "kafka_broker")
	d.must(os.Remove(volume + "/log/orders-0/partition.metadata"))
	cmd := d.engine.Command("compose", "up", "--wait")
	cmd.Dir = d.dir
	hanging, err := cluster.Start("docker compose up", cmd)
	d.must(err)
	defer hanging.Kill()
	d.awaitLog("broker-format", "kstorage format --auto --config-from-env .*--write-topic-ids")
	if hanging.Ended() {
		t.Fatal(hanging.Fault("does not wait for the first container"))
	}

	d.sh(d.blocks("If the first container waits")[0])
	client.check("after a repair")
}

func testWaitingInitContainer(t *testing.T) {
	if ranInNamespaces(t) {
		return
	}
	k := newKubernetes(newHost(t))
	k.sh(k.blocks("Start a cluster")[0])
	client := newTraffic(k.site, "broker:9092", kgo.Dialer(k.dialAsPod))
	client.create(100)
	client.check("first")

	k.delete(syscall.SIGTERM, "broker-0")
	k.must(os.Remove(k.claims["data-broker-0"] + "/log/orders-0/partition.metadata"))
	k.must(k.reconcile())
	p := k.pods["broker-0"]
	k.must(cluster.Until("the init container starts", func() bool { return p.init.Load() != nil }))
	held := p.init.Load().process
	k.must(held.Await(printedRepair))
	log, _ := held.Read()

	k.repairAsPrinted(k.blocks("If the init container waits")[0], string(log))
	k.must(k.awaitReady(""))
	client.check("after a repair")
}
