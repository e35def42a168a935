//go:build interop

package interop

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"kstorage/interop/kafkajars"
	"kstorage/interop/sweep"
)

const (
	startWarning = `WARNING: after a crash, .* any replica, even of a partition with a leader\. So first copy all`
	allowUnclean = "unclean.leader.election.enable=true"
)

// TestOutageOfUnreadLogs has the outages in which the best log is on a broker that is down.
func TestOutageOfUnreadLogs(t *testing.T) {
	t.Parallel()
	inSweep := func(name string, run func(*testing.T)) {
		t.Run(name, func(t *testing.T) {
			sweep.Only(t)
			run(t)
		})
	}
	t.Run("unclean topic", func(t *testing.T) { newBrokerOutage(t).uncleanElections(" --config " + allowUnclean) })
	inSweep("unclean topic under Kafka", func(t *testing.T) {
		newOutageUnder(t, ofKafka).uncleanElections(" --config " + allowUnclean)
	})
	for name, e := range map[string]engine{"kstorage": ofKstorage, "Kafka": ofKafka} {
		inSweep("unclean in the file of "+name, func(t *testing.T) {
			newOutageUnder(t, e, allowUnclean).uncleanElections("")
		})
		inSweep("clean stop under "+name, func(t *testing.T) { newOutageUnder(t, e).cleanStopHasAll() })
		inSweep("all crash under "+name, func(t *testing.T) { newOutageUnder(t, e).firstCrashHasAll() })
	}
	inSweep("combined nodes", func(t *testing.T) { newCombinedOutage(t).quorumElectsShortLog() })
	inSweep("lossless way", func(t *testing.T) { newBrokerOutage(t).copyBestLogs() })
}

// quorumElectsShortLog: nodes 3 and 4 must start for a quorum, and Kafka then elects one of their short logs.
func (o *brokerOutage) quorumElectsShortLog() {
	o.boot("4:3:2", 100)
	o.crash(2)
	killServers(o.cluster.servers[3], o.cluster.servers[4])
	o.loseEnd(3, 0, 60)
	o.loseEnd(4, 0, 60)
	commands := []string{o.throughBrokers(), o.throughController()}
	for _, command := range commands {
		paste(o.t, command+" --timeout 1s").require(o.t, 1, startWarning)
	}
	o.start(3, 4)
	o.waitInSync(2)
	for _, command := range commands {
		r := paste(o.t, command)
		r.require(o.t, 0, startWarning)
		r.require(o.t, 0, `Each partition has a leader\.\nBroker 2 is still down\.`)
		status := strings.Replace(command, "elect", "status --partitions --plan-elections elections", 1)
		paste(o.t, status).require(o.t, 1, startWarning)
		o.requireNoWarning(command + " --lost-disks 2")
	}
	o.finish(60)
	o.requireNoWarning(o.throughBrokers())
}

func (o *brokerOutage) requireNoWarning(command string) {
	o.t.Helper()
	if r := paste(o.t, command); r.exit != 0 || strings.Contains(r.stderr, "WARNING") {
		o.t.Error(r)
	}
}

// cleanStopHasAll: of the running brokers, the last leader has the worse log of orders-0, and the better one of
// orders-1. An election without broker 3 would lose records of both.
func (o *brokerOutage) cleanStopHasAll() {
	o.boot("4:3:2,4:3:2", 100)
	o.crash(2)
	o.stop(3)
	o.crash(4)
	o.keepOnly(4, 60, 80)
	o.keepOnly(2, 70, 70)
	o.start(2, 4)
	o.plan(o.throughBrokers(), `(?s)4: 80 in epoch 0, 3: down, 2: 70 .*1\. Stop broker 4 first.*`+startWarning)
	o.follow(o.throughBrokers())
	o.finish(100, 100)
}

// firstCrashHasAll: broker 3 has crashed too, so Kafka would elect the last leader for both partitions.
func (o *brokerOutage) firstCrashHasAll() {
	o.boot("4:3:2,4:3:2", 100)
	o.crash(2, 3, 4)
	o.keepOnly(4, 60, 100)
	o.keepOnly(3, 60, 60)
	o.keepOnly(2, 100, 70)
	o.start(2, 4)
	o.plan(o.throughBrokers(), `1\. Stop broker 4 first`)
	o.follow(o.throughBrokers())
	o.finish(100, 100)
}

// keepOnly is loseEnd for each partition.
func (o *brokerOutage) keepOnly(id int, records ...int) {
	for partition, kept := range records {
		o.loseEnd(id, partition, kept)
	}
}

var printedTurnOff = regexp.MustCompile(`is on for orders, .*: kafka-configs\.sh (--bootstrap-controller .*)`)

// uncleanElections: broker 2 stops before broker 3, and would win with fewer records if it started first.
func (o *brokerOutage) uncleanElections(topicOptions string) {
	o.boot("2:3 --config min.insync.replicas=1"+topicOptions, 50)
	strike := func() {
		o.stop(2)
		o.produce(0, 50)
		o.stop(3)
	}
	strike()
	warning := `is on for orders, .* kafka-configs\.sh --bootstrap-server `
	if topicOptions == "" {
		warning = `cannot read whether \S+ is on for orders: the controller's file`
	}
	o.plan(o.throughBrokers(), `(?s)1\. Start broker 3 .*Do not start broker 2 yet.*`+warning)
	o.follow(o.throughController())
	o.finish(100)

	// After the printed line, the wrong order loses nothing.
	strike()
	line := printedTurnOff.FindStringSubmatch(o.plan(o.throughController(), printedTurnOff.String()))[1]
	retryKafkaTool(o.t, configTool, strings.Fields(line)...)
	o.start(2)
	if plan := o.plan(o.throughBrokers(), `2: 100, 3: down`); strings.Contains(plan, "unclean.leader") {
		o.t.Error("the setting is still on")
	}
	o.finish(150)
}

// copyBestLogs follows "Keep every record" in docs/offline-partitions.md. No order of starts could keep these logs,
// because each broker has the only whole log of a partition, and the last leader has lost the most.
func (o *brokerOutage) copyBestLogs() {
	o.boot("4:3:2,4:3:2,4:3:2", 100)
	o.stop(2)
	o.crash(3, 4)
	stopServers(o.t, o.cluster.servers[1])
	o.keepOnly(2, 100, 70, 50)
	o.keepOnly(3, 80, 100, 90)
	o.keepOnly(4, 0, 60, 100)
	o.shell(3, "head -c 40 orders-1/*.log > torn && cat torn >> orders-1/00000000000000000000.log && rm torn")

	page := readFile(o.t, "../docs/offline-partitions.md")
	_, section, _ := strings.Cut(page, "\n## Keep every record\n")
	blocks := regexp.MustCompile(`(?m)(^ {4,}\S.*\n)+`).FindAllString(section, 2)
	for partition := range 3 {
		ends := map[int][]int{}
		for id := 2; id <= 4; id++ {
			ends[id] = lastEpochAndOffset(o.runRecipe(blocks[0], partition, id, id))
		}
		best := slices.MaxFunc([]int{2, 3, 4}, func(a, b int) int { return slices.Compare(ends[a], ends[b]) })
		for id := range ends {
			if id != best {
				o.runRecipe(blocks[1], partition, id, best)
			}
		}
	}
	o.cluster.start(o.t, ofKstorage, o.cluster.controllers...)
	o.finish(100, 100, 100)
	o.produce(1, 1)
	if output, err := o.recipe(blocks[1], 1, 2, 3).CombinedOutput(); err == nil {
		o.t.Errorf("a second run replaces the log of a running broker: %s", output)
	}
	o.requireRecords(100, 101, 100)
	if kept := len(o.batchesIn(segmentOf(o.broker(2).dir()+"/orders-1.old", 1))); kept != 70 {
		o.t.Errorf("the old directory has %d records", kept)
	}
}

// recipe returns commands of the page for a broker. It replaces only the names, and scp by a local copy.
func (o *brokerOutage) recipe(commands string, partition, id, best int) *exec.Cmd {
	bin := o.t.TempDir()
	if err := kafkajars.WriteScripts(bin, filepath.Dir(lab.kafka.jars), lab.logConfig); err != nil {
		o.t.Fatal(err)
	}
	cmd := exec.Command("sh", "-c", strings.NewReplacer(
		"scp", "cp",
		"kafka1:/var/lib/kafka", o.broker(best).dir(),
		"/var/lib/kafka", o.broker(id).dir(),
		"data/", "d1/",
		"orders-0", fmt.Sprint("orders-", partition),
	).Replace(commands))
	cmd.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"))
	return cmd
}

func (o *brokerOutage) runRecipe(commands string, partition, id, best int) string {
	cmd := o.recipe(commands, partition, id, best)
	output, err := cmd.CombinedOutput()
	if err != nil {
		o.t.Fatalf("%v: %v: %s", cmd, err, output)
	}
	o.t.Logf("orders-%d on broker %d: %s", partition, id, cmp.Or(string(output), "no output"))
	return string(output)
}

// lastEpochAndOffset reads a line of Kafka's dump tool. An empty log has none.
func lastEpochAndOffset(line string) (numbers []int) {
	for _, field := range []string{"partitionLeaderEpoch", "lastOffset"} {
		if match := regexp.MustCompile(field + `: (\d+)`).FindStringSubmatch(line); match != nil {
			number, _ := strconv.Atoi(match[1])
			numbers = append(numbers, number)
		}
	}
	return numbers
}
