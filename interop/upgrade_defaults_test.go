//go:build interop

package interop

import (
	"context"
	"errors"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"kstorage/interop/kafkajars"
	"kstorage/interop/sweep"
)

// guideLine is the last step of Kafka's upgrade guide.
const guideLine = "kfeatures upgrade --release-version 4.4 --wait --timeout 3m"

// TestUpgradeKeepsMinimum has a controller and two brokers at the levels of 4.0, whose files disagree.
func TestUpgradeKeepsMinimum(t *testing.T) {
	t.Parallel()
	t.Run("falls", func(t *testing.T) { upgradeWithMinimum(t, "1", "2", "falls from 2 to 1", kerr.NotEnoughReplicas) })
	t.Run("rises", func(t *testing.T) {
		sweep.Only(t)
		upgradeWithMinimum(t, "2", "1", "rises from 1 to 2", nil)
	})
}

var minimumWayOut = regexp.MustCompile(`kafka-configs.sh (.*), then run: kfeatures (.*)`)

// upgradeWithMinimum requires that a write to one of two replicas has the same result all the time.
func upgradeWithMinimum(t *testing.T, ofController, ofBrokers, change string, ofWrite error) {
	dir := t.TempDir()
	controller := newNode(t, dir, 1, "controller", []string{"d1"}, noElections, "min.insync.replicas="+ofController)
	first := newNode(t, dir, 2, "broker", []string{"d1"}, "min.insync.replicas="+ofBrokers)
	second := newNode(t, dir, 3, "broker", []string{"d1"}, "min.insync.replicas="+ofBrokers)
	for _, n := range []*node{controller, first, second} {
		byKstorage.format(t, n.write(t, staticVoters(controller)), "-r", "4.0")
	}
	c := &brokerCluster{servers: map[int]*server{}, admin: toBroker(first).args}
	c.start(t, ofKafka, controller, first, second)
	c.create(t, "orders", "--replica-assignment 2:3")
	runThrough(t, c.admin, "kstorage status --partitions --wait --timeout 3m").require(t, 0, "Healthy")

	var upgraded result
	for _, way := range [][]string{controllerAdmin(controller), c.admin} {
		upgraded = runThrough(t, way, guideLine)
		upgraded.require(t, 0, `(?s)metadata.version was upgraded to 33.*\neligible.leader.replicas.version was left out`)
		upgraded.require(t, 0, change)
		runThrough(t, way, "kfeatures upgrade --feature eligible.leader.replicas.version=1").require(t, 1, change)
		runThrough(t, way, "kfeatures plan").require(t, 0, "eligible.leader.replicas.version would be left out")
	}
	stopServers(t, c.servers[3])
	requireWrite(t, first, ofWrite)

	wayOut := minimumWayOut.FindStringSubmatch(upgraded.stderr)
	if wayOut == nil {
		t.Fatal(upgraded)
	}
	mustKafkaTool(t, configTool, strings.Fields(wayOut[1])...)
	runThrough(t, controllerAdmin(controller), "kfeatures plan").
		require(t, 0, `raise them:\n.* upgrade --feature eligible.leader.replicas.version=1\n`)
	c.shows(t, "min.insync.replicas="+ofBrokers, true, configTool, "--describe --entity-type brokers --entity-default")
	kfeatures(t, strings.Fields(wayOut[2])...).require(t, 0, "eligible.leader.replicas.version was upgraded to 1")
	if again := runThrough(t, controllerAdmin(controller), guideLine); again.exit != 0 ||
		strings.Contains(again.stdout, "left out") {
		t.Error(again)
	}
	checkLevels(t, toBroker(first), "eligible.leader.replicas.version=1")
	requireWrite(t, first, ofWrite)
}

// requireWrite sends a record with acks=all once the broker has learnt that it is the only replica in sync.
func requireWrite(t *testing.T, broker *node, want error) {
	t.Helper()
	c := &brokerCluster{admin: toBroker(broker).args}
	c.shows(t, "Isr: 2\t", true, topicTool, "--describe --topic orders")
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.brokerAddress()), kgo.DisableIdempotentWrite(),
		kgo.RecordRetries(1))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := client.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr(); !errors.Is(err, want) {
		t.Fatalf("a write to one replica: %v, want %v", err, want)
	}
}

// TestUpgradeBesideStoppedBroker follows the fix from a refusal to the broker of 3.9 that is still registered.
func TestUpgradeBesideStoppedBroker(t *testing.T) {
	sweep.Only(t)
	t.Parallel()
	dir := t.TempDir()
	running := newNode(t, dir, 1, "broker,controller", []string{"d1"}, noElections)
	stopped := newNode(t, dir, 2, "broker", []string{"d1"})
	oldKafka := engineOf(t, kafkajars.Patch("3.9"))
	oldKafka.format(t, running.write(t, staticVoters(running)))
	oldKafka.format(t, stopped.write(t, staticVoters(running)))
	startAll(t, ofKafka, running)
	stopServers(t, startAll(t, oldKafka, stopped)...)
	for _, way := range [][]string{toBroker(running).args, controllerAdmin(running)} {
		for _, levels := range []string{"--metadata 4.4", "--release-version 4.4", "--feature group.version=1"} {
			runThrough(t, way, "kfeatures upgrade "+levels).require(t, 1, `fix: .* run: kfeatures .* plan\n`)
		}
		runThrough(t, way, "kfeatures plan").require(t, 0, `gone for good: kstorage unregister .* 2\n`)
	}
	runThrough(t, controllerAdmin(running), "kstorage unregister 2").require(t, 0, "Unregistered")
	runThrough(t, toBroker(running).args, guideLine).require(t, 0, "metadata.version was upgraded to 33")
}
