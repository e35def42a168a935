package clustercalls

import (
	"flag"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/programs"
	"kstorage/internal/testing/tier"
)

var programDir = flag.String("programs", "", "the directory of the kstorage and kfeatures to test; default: build them")

// waiting says when a command waits for a cluster that is later than five seconds.
type waiting int

const (
	never   waiting = iota
	asKafka         // under the name of Kafka's tool, or with default.api.timeout.ms
	always
)

// call is a command with its result on a healthy cluster. The calls share it, so none may change another's result.
type call struct {
	command string
	waits   waiting
	exit    int
	want    string // a pattern of the output
}

var calls = []call{
	{"kfeatures $AT describe", asKafka, 0, "FinalizedVersionLevel: $LEVEL "},
	{"kfeatures $AT upgrade --release-version $LEVEL", asKafka, 0, "metadata.version was upgraded"},
	{"kfeatures $AT upgrade --feature group.version=1 --wait --timeout 1m", always, 0, "Reported by every controller"},
	{"kfeatures $AT upgrade --latest", asKafka, 0, "nothing to upgrade"},
	{"kfeatures $AT downgrade --feature transaction.version=1", asKafka, 0, "was downgraded to 1"},
	{"kfeatures $AT disable --feature share.version", asKafka, 0, "was disabled"},
	{"kfeatures $AT plan", never, 0, "nothing to upgrade"},
	{"kstorage quorum $AT describe --status", asKafka, 0, "ClusterId: +" + cluster.ID},
	{"kstorage quorum $AT add-controller --config $VOTER", asKafka, 1, "DuplicateVoterException"},
	{"kstorage quorum $AT remove-controller -i 9 -d " + cluster.DirectoryIDs[4], asKafka, 1, "VoterNotFoundException"},
	{"kstorage status $AT --partitions", never, 0, "Healthy: "},
	{"kstorage status $AT --wait", always, 0, "Healthy: "},
	{"kstorage status $AT --can-stop 2", never, 0, "Node 2 can stop"},
	{"kstorage unregister $AT 2", never, 1, "it is up"},
	{"kstorage backup $AT --output backup", never, 0, cluster.ID},
	{"kstorage elect $AT", always, 0, "Each partition has a leader"},
	{"kstorage format --config new.properties --cluster-id-from-quorum", always, 0, "Formatting"},
	{"kstorage format --config new.properties --auto", always, 0, "Formatting"},
}

// port is how the address behaves that a command gets.
type port struct {
	name     string
	closes   int    // so many connections
	isLate   bool   // it refuses connections for more than five seconds
	settings string // in the file of --command-config
}

var readyPorts = []port{
	{name: "open"},
	{name: "closing", closes: 2},
}

var latePorts = []port{
	{name: "late", isLate: true},
	{name: "late with a setting", isLate: true, settings: "default.api.timeout.ms=90000"},
}

var kafkaNames = strings.NewReplacer(
	"kstorage quorum", "kafka-metadata-quorum.sh", "kstorage", "kafka-storage.sh", "kfeatures", "kafka-features.sh")

func TestCalls(t *testing.T) {
	tier.Long(t)
	bin := install(t)
	for _, level := range []string{"4.4-IV2", "4.4-KIP1262"} {
		t.Run(level, func(t *testing.T) {
			t.Parallel()
			s := startSite(t, bin, level)
			// Too many calls at once would starve the voters, which then count as down. The late ones mostly sleep.
			s.checkAll(t, readyPorts, 8)
			s.checkAll(t, latePorts, math.MaxInt32)
		})
	}
}

// checkAll makes each call through each of the ports, and at most atOnce of them at a time.
func (s site) checkAll(t *testing.T, ports []port, atOnce int) {
	var running sync.WaitGroup
	slots := make(chan struct{}, atOnce)
	for _, c := range underBothNames(calls) {
		for _, p := range ports {
			slots <- struct{}{}
			running.Go(func() {
				t.Run(c.command+"/"+p.name, func(t *testing.T) { s.check(t, c, p) })
				<-slots
			})
			time.Sleep(20 * time.Millisecond) // spreads the load
		}
	}
	running.Wait()
}

func underBothNames(calls []call) (all []call) {
	for _, c := range calls {
		renamed := c
		renamed.command = kafkaNames.Replace(c.command)
		all = append(all, c, renamed)
	}
	return all
}

// install returns a directory with the programs under all their names.
func install(t *testing.T) string {
	bin := t.TempDir()
	for _, name := range []string{"kstorage", "kfeatures"} {
		if *programDir != "" {
			must(t, os.Symlink(filepath.Join(*programDir, name), filepath.Join(bin, name)))
		} else {
			_, err := programs.BuildStatic(bin, name)
			must(t, err)
		}
		must(t, os.Symlink(name, filepath.Join(bin, kafkaNames.Replace(name))))
	}
	must(t, os.Symlink("kstorage", filepath.Join(bin, kafkaNames.Replace("kstorage quorum"))))
	return bin
}

// site is a running cluster, with the programs that talk to it.
type site struct {
	bin, level string
	quorum     cluster.Quorum
}

// steadyLeader keeps the load of the calls from causing an election.
const steadyLeader = "controller.quorum.fetch.timeout.ms=60000"

func startSite(t *testing.T, bin, level string) site {
	return startQuorum(t, bin, cluster.NewQuorum(t.TempDir(), 3, steadyLeader), cluster.ID, level)
}

func startQuorum(t *testing.T, bin string, q cluster.Quorum, id, level string) site {
	kstorage := filepath.Join(bin, "kstorage")
	cluster.KillAfter(t, q...)
	must(t, q.Format(kstorage, "--cluster-id", id, "--release-version", level))
	for _, n := range q {
		must(t, n.Start(kstorage))
	}
	must(t, cluster.Until("the registration of all voters", func() bool {
		return exec.Command(filepath.Join(bin, "kfeatures"), "--config", q[0].Config(),
			"upgrade", "--release-version", level, "--wait").Run() == nil
	}))
	return site{bin: bin, level: level, quorum: q}
}

// start runs a command in a directory of its own. The command knows the cluster only by this address.
func (s site) start(t *testing.T, command, address, settings string) *cluster.Process {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "client.properties"), []byte(settings), 0o600))
	broker := s.quorum.NewBroker(8, "log.dirs=data", "controller.quorum.bootstrap.servers="+address)
	must(t, cluster.WriteProperties(filepath.Join(dir, "new.properties"), broker.Settings...))
	words := strings.Fields(strings.NewReplacer(
		"$AT", "--command-config client.properties --bootstrap-controller "+address,
		"$LEVEL", s.level,
		"$VOTER", s.quorum[0].Config(),
	).Replace(command))
	cmd := exec.Command(filepath.Join(s.bin, words[0]), words[1:]...)
	cmd.Dir = dir
	process, err := cluster.Start(command, cmd)
	must(t, err)
	t.Cleanup(process.Kill)
	return process
}

func (c call) waitsFor(p port) bool {
	if c.waits == asKafka {
		return strings.HasPrefix(c.command, "kafka-") || p.settings != ""
	}
	return c.waits == always
}

func (s site) check(t *testing.T, c call, p port) {
	address := cluster.FreshAddress()
	if !p.isLate {
		publish(t, address, s.quorum[0].Address, p.closes)
	}
	process := s.start(t, c.command, address, p.settings)
	switch {
	case p.isLate && !c.waitsFor(p):
		expect(t, process, 1, "connection refused")
		forbid(t, process, `waiting up to (\d\d|\dm)`)
		return
	case p.isLate:
		must(t, process.Await(regexp.MustCompile(fmt.Sprintf("(?is)waiting .*%s", address))))
		time.Sleep(4 * time.Second) // a command says after two seconds that it waits
		publish(t, address, s.quorum[0].Address, 0)
	}
	expect(t, process, c.exit, strings.ReplaceAll(c.want, "$LEVEL", s.level))
	forbid(t, process, "UNSUPPORTED_VERSION") // the leader has taken the tool for Kafka
}

func expect(t *testing.T, process *cluster.Process, wantExit int, pattern string) {
	t.Helper()
	exit, err := process.End()
	must(t, err)
	if output, _ := process.Read(); exit != wantExit || !regexp.MustCompile(pattern).Match(output) {
		t.Errorf("exit code %d, want %d and %q:\n%s", exit, wantExit, pattern, output)
	}
}

func forbid(t *testing.T, process *cluster.Process, pattern string) {
	t.Helper()
	if output, _ := process.Read(); regexp.MustCompile(pattern).Match(output) {
		t.Errorf("the output matches %q:\n%s", pattern, output)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
