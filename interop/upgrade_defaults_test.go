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

const (
	enableELR   = "kfeatures upgrade --feature eligible.leader.replicas.version=1"
	clusterWide = "--describe --entity-type brokers --entity-default"
	allLevels   = "metadata.version=4.4-IV2 kraft.version=1 transaction.version=2 group.version=1 " +
		"eligible.leader.replicas.version=1 share.version=2 streams.version=1"
)

// minimumCluster is a dedicated controller and two brokers at the levels of 3.9. Both brokers have the topic orders.
type minimumCluster struct {
	brokerCluster
	first, second *node
	controllers   []string // the options to reach the controller
}

// startWithMinimums gives the controller and the two brokers these lines.
func startWithMinimums(t *testing.T, ofController, ofFirst, ofSecond string) *minimumCluster {
	dir := t.TempDir()
	controller := newNode(t, dir, 1, "controller", []string{"d1"}, noElections, ofController)
	c := &minimumCluster{
		first:       newNode(t, dir, 2, "broker", []string{"d1"}, ofFirst),
		second:      newNode(t, dir, 3, "broker", []string{"d1"}, ofSecond),
		controllers: controllerAdmin(controller),
	}
	for _, n := range []*node{controller, c.first, c.second} {
		byKstorage.format(t, n.write(t, staticVoters(controller)), "-r", "3.9")
	}
	c.brokerCluster = brokerCluster{servers: map[int]*server{}, admin: toBroker(c.first).args}
	c.start(t, ofKafka, controller, c.first, c.second)
	c.create(t, "orders", "--replica-assignment 2:3")
	runThrough(t, c.admin, "kstorage status --partitions --wait --timeout 3m").require(t, 0, "Healthy")
	return c
}

// TestUpgradeKeepsMinimum requires that a write to one of two replicas has the same result as before the upgrade.
func TestUpgradeKeepsMinimum(t *testing.T) {
	t.Parallel()
	t.Run("the controller has no line", func(t *testing.T) {
		c := startWithMinimums(t, "", "min.insync.replicas=2", "min.insync.replicas=2")
		for _, way := range [][]string{c.controllers, c.admin} {
			for _, preview := range []string{"plan", "upgrade --release-version 4.4 --dry-run"} {
				runThrough(t, way, "kfeatures "+preview).require(t, 0, "min.insync.replicas=2 would be stored")
			}
		}
		runThrough(t, c.controllers, guideLine).require(t, 0, "min.insync.replicas=2 is now stored")
		checkLevels(t, toBroker(c.first), allLevels)
		stopServers(t, c.servers[3])
		requireWrite(t, c.first, kerr.NotEnoughReplicas)
	})
	t.Run("only the controller has the line", func(t *testing.T) {
		sweep.Only(t)
		c := startWithMinimums(t, "min.insync.replicas=2", "", "")
		runThrough(t, c.admin, guideLine).require(t, 0, "min.insync.replicas=1 is now stored")
		checkLevels(t, toBroker(c.first), allLevels)
		stopServers(t, c.servers[3])
		requireWrite(t, c.first, nil)
	})
}

var minimumWayOut = regexp.MustCompile(`(?m)^ +kafka-configs.sh (.*)N\n +kfeatures (.*)$`)

// TestUpgradeWithTwoMinimums follows the way out for brokers whose files disagree, while one of them is down.
func TestUpgradeWithTwoMinimums(t *testing.T) {
	t.Parallel()
	sweep.Only(t)
	c := startWithMinimums(t, "", "min.insync.replicas=2", "min.insync.replicas=1")
	var wayOut []string
	for _, way := range [][]string{c.admin, c.controllers} {
		upgraded := runThrough(t, way, guideLine)
		upgraded.require(t, 0, `(?s)metadata.version was upgraded to 33.*\neligible.leader.replicas.version was left out`)
		wayOut = minimumWayOut.FindStringSubmatch(upgraded.stderr)
		if wayOut == nil {
			t.Fatal(upgraded)
		}
		runThrough(t, way, enableELR).require(t, 1, "range from 1 to 2")
	}
	stopServers(t, c.servers[3])
	for _, way := range [][]string{c.admin, c.controllers} {
		runThrough(t, way, enableELR).require(t, 1, "once broker 3 is up")
	}
	c.shows(t, "min.insync.replicas", false, configTool, clusterWide)
	requireWrite(t, c.first, kerr.NotEnoughReplicas)

	mustKafkaTool(t, configTool, strings.Fields(wayOut[1]+"2")...)
	kfeatures(t, strings.Fields(wayOut[2])...).require(t, 0, "eligible.leader.replicas.version was upgraded to 1")
	checkLevels(t, toBroker(c.first), allLevels)
	requireWrite(t, c.first, kerr.NotEnoughReplicas)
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
