//go:build interop

package interop

import (
	"context"
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"kstorage/internal/storage/logdir"
)

// brokerOutage is the Kafka brokers 2, 3 and 4 with their controllers, the topic orders and min.insync.replicas=2. Its
// methods take broker ids.
type brokerOutage struct {
	t       *testing.T
	cluster *brokerCluster
	quorum  string // the setting that names the controllers

	loading map[int]func() // lets a broker go on that is held while it loads its logs
	copies  map[int]string // of the log directories, which the operator has made after a warning
}

// newBrokerOutage starts only the kstorage controller 1, so that a test can change the brokers' settings.
func newBrokerOutage(t *testing.T) *brokerOutage { return newOutageUnder(t, ofKstorage) }

// newOutageUnder is newBrokerOutage with a choice of the controller and its settings.
func newOutageUnder(t *testing.T, e engine, settings ...string) *brokerOutage {
	o := newOutageOf(t, "broker")
	o.cluster.controllers = quorumOf(t, t.TempDir(), 1, append(settings, minISR)...)
	byKstorage.format(t, o.cluster.controllers[0], "--standalone")
	o.cluster.start(t, e, o.cluster.controllers...)
	o.quorum = bootstrapServers(o.cluster.controllers...)
	return o
}

// newCombinedOutage has three combined nodes of Kafka, and no other controller.
func newCombinedOutage(t *testing.T) *brokerOutage {
	o := newOutageOf(t, "broker,controller")
	o.cluster.controllers = o.cluster.brokers
	o.quorum = staticVoters(o.cluster.controllers...)
	return o
}

func newOutageOf(t *testing.T, roles string) *brokerOutage {
	dir := t.TempDir()
	c := &brokerCluster{servers: map[int]*server{}}
	var addresses []string
	for id := 2; id <= 4; id++ {
		b := newNode(t, dir, id, roles, []string{"d1"}, minISR, "broker.heartbeat.interval.ms=300")
		c.brokers = append(c.brokers, b)
		addresses = append(addresses, b.brokerAddress())
	}
	c.admin = []string{"--bootstrap-server", strings.Join(addresses, ",")}
	return &brokerOutage{t: t, cluster: c, loading: map[int]func(){}, copies: map[int]string{}}
}

// addDisk gives a broker a second log directory, before boot.
func (o *brokerOutage) addDisk(id int) {
	b := o.broker(id)
	b.dirs = append(b.dirs, b.dir()+"/d2")
	b.properties = append(b.properties, "log.dirs="+strings.Join(b.dirs, ","))
}

// boot starts the brokers, and writes records to each partition of an assignment, which more options may follow.
func (o *brokerOutage) boot(layout string, records int) {
	for _, b := range o.cluster.brokers {
		byKstorage.format(o.t, b.write(o.t, o.quorum))
	}
	o.startAndFill(layout, records)
}

// startAndFill is boot for brokers that are formatted.
func (o *brokerOutage) startAndFill(layout string, records int) {
	o.start(2, 3, 4)
	o.cluster.create(o.t, "orders", "--replica-assignment "+layout)
	o.waitAllInSync()
	for partition := range strings.Split(strings.Fields(layout)[0], ",") {
		o.produce(partition, records)
	}
}

func (o *brokerOutage) broker(id int) *node { return o.cluster.brokers[id-2] }

func (o *brokerOutage) throughBrokers() string {
	return "kstorage elect " + strings.Join(o.cluster.admin, " ")
}

func (o *brokerOutage) throughController() string {
	return "kstorage elect " + strings.Join(controllerAdmin(o.cluster.controllers...), " ")
}

// start starts those of the brokers that do not run, without --auto.
func (o *brokerOutage) start(ids ...int) {
	var nodes []*node
	for _, id := range ids {
		if s := o.cluster.servers[id]; s == nil || s.Ended() {
			nodes = append(nodes, o.broker(id))
		}
	}
	o.cluster.start(o.t, ofKafka, nodes...)
}

// startSlowly starts a broker that registers and fetches the metadata, but keeps loading its logs. It waits at a named
// pipe, which stands in for a file that Kafka reads only then.
func (o *brokerOutage) startSlowly(id int) {
	const file = "log-start-offset-checkpoint"
	o.shell(id, "rm "+file+" && mkfifo "+file)
	s := ofKafka.start(o.t, o.broker(id))
	o.cluster.servers[id] = s
	s.wait(o.t, "Loading logs from log dirs")
	o.loading[id] = func() {
		o.shell(id, "exec 3<>"+file+" && rm "+file+" && touch "+file)
		delete(o.loading, id)
	}
}

func (o *brokerOutage) stop(id int) {
	if release := o.loading[id]; release != nil {
		killServers(o.cluster.servers[id])
		release()
		return
	}
	stopServers(o.t, o.cluster.servers[id])
}

// crash takes brokers out of the ISR in the given order, and makes them register as after a crash. After a kill, that
// order would cost a session timeout for each broker.
func (o *brokerOutage) crash(ids ...int) {
	for _, id := range ids {
		o.stop(id)
		o.shell(id, "rm "+logdir.CleanShutdownName)
	}
}

// replaceDisk stops a broker, and gives it an empty, formatted disk.
func (o *brokerOutage) replaceDisk(id int) {
	o.stop(id)
	o.shell(id, "find . -mindepth 1 -delete")
	byKstorage.format(o.t, o.broker(id))
}

// shell runs a line in the first log directory of a broker.
func (o *brokerOutage) shell(id int, line string) { shellIn(o.t, o.broker(id).dirs[0], line) }

func shellIn(t *testing.T, dir, line string) {
	t.Helper()
	cmd := exec.Command("sh", "-c", line)
	cmd.Dir = dir
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", line, err, output)
	}
}

// produce writes each record in a batch of its own, with acks=all.
func (o *brokerOutage) produce(partition, records int) {
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(o.cluster.admin[1], ",")...),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	if err != nil {
		o.t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(o.t.Context(), serverLimit)
	defer cancel()
	for range records {
		if err := client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Partition: int32(partition)}).FirstErr(); err != nil {
			o.t.Fatal(err)
		}
	}
}

func segmentOf(dir string, partition int) string {
	return filepath.Join(dir, fmt.Sprint("orders-", partition), "00000000000000000000.log")
}

// batchesIn returns the batches of a segment, each of which has one record.
func (o *brokerOutage) batchesIn(segment string) (batches [][]byte) {
	const lengthAt, headerBytes = 8, 12
	for rest := []byte(readFile(o.t, segment)); len(rest) > 0; {
		size := headerBytes + binary.BigEndian.Uint32(rest[lengthAt:])
		batches = append(batches, rest[:size])
		rest = rest[size:]
	}
	return batches
}

// loseEnd leaves a crashed broker with the first records of a partition.
func (o *brokerOutage) loseEnd(id, partition, kept int) {
	segment := segmentOf(o.broker(id).dirs[0], partition)
	size := len(slices.Concat(o.batchesIn(segment)[:kept]...))
	if err := os.Truncate(segment, int64(size)); err != nil {
		o.t.Fatal(err)
	}
}

func (o *brokerOutage) waitInSync(replicas int) {
	o.cluster.waitPartitions(o.t, fmt.Sprint(replicas, " replicas in sync"), func(p partition) bool {
		return p.led() && len(p.isr) >= replicas
	})
}

func (o *brokerOutage) waitAllInSync() {
	o.cluster.waitPartitions(o.t, "all replicas in sync", func(p partition) bool {
		return p.led() && len(p.isr) == len(p.replicas)
	})
}

// requireRecords waits until a consumer has read the records of each partition, and checks that there are no more.
func (o *brokerOutage) requireRecords(counts ...int) {
	o.t.Helper()
	total := 0
	for partition, want := range counts {
		total += want
		if got := len(o.batchesIn(segmentOf(o.broker(2).dirs[0], partition))); got != want {
			o.t.Fatalf("orders-%d has %d records, not %d", partition, got, want)
		}
	}
	checkRecords(o.t, o.broker(2), "orders", total)
}

// finish brings all brokers back into the ISR, and counts the records.
func (o *brokerOutage) finish(counts ...int) {
	o.t.Helper()
	o.start(2, 3, 4)
	o.waitAllInSync()
	o.requireRecords(counts...)
}
