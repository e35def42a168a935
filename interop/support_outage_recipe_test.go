//go:build interop

package interop

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// These outages follow "Keep every record" in docs/offline-partitions.md.

// copyBestLogs: no order of starts could keep these logs, because each broker has the only whole log of a partition,
// and the last leader has lost the most. One best log ends in a torn batch, and one in zeros.
func (o *brokerOutage) copyBestLogs() {
	o.boot("4:3:2,4:3:2,4:3:2", 100)
	o.stop(2)
	o.crash(3, 4)
	stopServers(o.t, o.cluster.servers[1])
	o.keepOnly(2, 100, 70, 50)
	o.keepOnly(3, 80, 100, 90)
	o.keepOnly(4, 0, 60, 100)
	o.shell(3, "head -c 40 orders-1/*.log > torn && cat torn >> orders-1/00000000000000000000.log && rm torn")
	o.shell(4, "head -c 4096 /dev/zero >> orders-2/00000000000000000000.log")
	for partition := range 3 {
		o.followRecipe(partition)
	}
	o.cluster.start(o.t, ofKstorage, o.cluster.controllers...)
	o.finish(100, 100, 100)
	o.produce(1, 1)
	if output, err := o.recipe(copyLog, 1, o.logDirOf(2, 1), o.logDirOf(3, 1)).CombinedOutput(); err == nil {
		o.t.Errorf("a second run replaces the log of a running broker: %s", output)
	}
	o.requireRecords(100, 101, 100)
	if kept := len(o.batchesIn(segmentOf(o.broker(2).dir()+"/orders-1.old", 1))); kept != 70 {
		o.t.Errorf("the old directory has %d records", kept)
	}
}

// copyToSecondDisk: the last leader has one partition on each disk, and the operator first names the wrong one. Broker
// 3 has lost a whole directory.
func (o *brokerOutage) copyToSecondDisk() {
	o.addDisk(4)
	o.boot("4:3:2,4:3:2", 100)
	o.crash(2, 3, 4)
	o.shell(4, "truncate -s 1000 orders-*/*.log ../d2/orders-*/*.log")
	o.shell(3, "rm -r orders-0 && mkdir orders-0")
	o.runRecipe(copyLog, 0, o.logDirOf(3, 0), o.logDirOf(2, 0))
	for partition := range 2 {
		wrong := o.logDirOf(4, 1-partition)
		if output, err := o.recipe(copyLog, partition, wrong, o.logDirOf(2, partition)).CombinedOutput(); err == nil {
			o.t.Fatalf("the copy gives orders-%d a second directory: %s", partition, output)
		}
		o.followRecipe(partition)
	}
	o.finish(100, 100)
}

// copyExpiredLog: only the stale broker 2 still has records. With its log, new records would get old offsets.
func (o *brokerOutage) copyExpiredLog() {
	for _, b := range o.cluster.brokers {
		b.properties = append(b.properties, "log.retention.check.interval.ms=200", "log.initial.task.delay.ms=0")
	}
	o.boot("4:3:2", 50)
	o.stop(2)
	o.produce(0, 50)
	o.cluster.tool(o.t, configTool, "--alter --topic orders --add-config retention.ms=1")
	eventually(o.t, "the records to expire", func() error {
		for _, id := range []int{3, 4} {
			if _, err := os.Stat(segmentOf(o.logDirOf(id, 0), 0)); err == nil {
				return fmt.Errorf("broker %d has its first segment", id)
			}
		}
		return nil
	})
	o.cluster.tool(o.t, configTool, "--alter --topic orders --delete-config retention.ms")
	o.crash(3, 4)
	o.followRecipe(0)
	o.start(2, 3, 4)
	o.waitAllInSync()
	o.produce(0, 60)
	if got := len(o.batchesIn(o.logDirOf(2, 0) + "/orders-0/00000000000000000100.log")); got != 60 {
		o.t.Errorf("%d records follow offset 100", got)
	}
	checkRecords(o.t, o.broker(2), "orders", 60)
}

// followRecipe replaces the worse logs of a partition with the best one.
func (o *brokerOutage) followRecipe(partition int) {
	var logs []shownLog
	for id := 2; id <= 4; id++ {
		dir := o.logDirOf(id, partition)
		logs = append(logs, parseShownLog(dir, o.runRecipe(showLog, partition, dir, dir)))
	}
	best := slices.MaxFunc(logs, compareShownLogs)
	for _, log := range logs {
		if compareShownLogs(log, best) < 0 {
			o.runRecipe(copyLog, partition, log.dir, best.dir)
		}
	}
}

func (o *brokerOutage) logDirOf(id, partition int) string {
	for _, dir := range o.broker(id).dirs {
		if _, err := os.Stat(filepath.Join(dir, fmt.Sprint("orders-", partition))); err == nil {
			return dir
		}
	}
	o.t.Fatalf("broker %d lacks orders-%d", id, partition)
	return ""
}

// recipeBlock is the place of some commands in the page's section.
type recipeBlock int

const (
	showLog recipeBlock = iota
	copyLog
)

// recipe returns commands of the page for a log directory. It replaces only the names, and scp by a local copy.
func (o *brokerOutage) recipe(block recipeBlock, partition int, dir, best string) *exec.Cmd {
	_, section, _ := strings.Cut(readFile(o.t, "../docs/offline-partitions.md"), "\n## Keep every record\n")
	commands := regexp.MustCompile(`(?m)^ {4,}cd .*\n(^ {4,}\S.*\n)+`).FindAllString(section, -1)[block]
	bin := o.t.TempDir()
	if err := lab.kafka.jvm.WriteScripts(bin); err != nil {
		o.t.Fatal(err)
	}
	cmd := exec.Command("sh", "-c", strings.NewReplacer(
		"scp", "cp",
		"kafka:kafka", fmt.Sprintf("%d:%d", os.Getuid(), os.Getgid()),
		"kafka1:/var/lib/kafka/data", best,
		"/var/lib/kafka/data", dir,
		"orders-0", fmt.Sprint("orders-", partition),
	).Replace(commands))
	cmd.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"))
	return cmd
}

func (o *brokerOutage) runRecipe(block recipeBlock, partition int, dir, best string) string {
	cmd := o.recipe(block, partition, dir, best)
	output, err := cmd.CombinedOutput()
	if err != nil {
		o.t.Fatalf("%v: %v: %s", cmd, err, output)
	}
	o.t.Logf("orders-%d in %s: %s", partition, dir, output)
	return string(output)
}

// shownLog is what the page's reader takes from the output of showLog.
type shownLog struct {
	dir        string
	isEmpty    bool
	epoch, end int
}

func parseShownLog(dir, output string) shownLog {
	number := func(pattern string) int {
		n, _ := strconv.Atoi(regexp.MustCompile(pattern).FindStringSubmatch(output)[1])
		return n
	}
	if !strings.Contains(output, "\nbaseOffset") {
		return shownLog{dir: dir, isEmpty: true, end: number(`(\d+)\.log`)}
	}
	return shownLog{dir: dir, epoch: number(`partitionLeaderEpoch: (\d+)`), end: number(`lastOffset: (\d+)`) + 1}
}

func compareShownLogs(a, b shownLog) int {
	if a.isEmpty || b.isEmpty || a.epoch == b.epoch {
		return a.end - b.end
	}
	return a.epoch - b.epoch
}
