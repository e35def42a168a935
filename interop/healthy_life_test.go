//go:build interop

package interop

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kstorage/interop/sweep"
)

// TestHealthyLife takes three combined nodes through the life of a cluster in which nothing goes wrong. Operators learn
// to skip a warning that comes every day. So a step that changes nothing prints none, and each other warning is listed.
func TestHealthyLife(t *testing.T) {
	t.Parallel()
	for name, l := range map[string]*life{
		"Kafka":                   {engine: ofKafka, level: "4.4-IV2"},
		"kstorage at 4.4-IV2":     {engine: ofKstorage, level: "4.4-IV2"},
		"kstorage at 4.4-KIP1262": {engine: ofKstorage, level: "4.4-KIP1262"},
	} {
		t.Run(name, func(t *testing.T) {
			if l.isKafka() {
				sweep.Only(t)
			}
			t.Parallel()
			l.t = t
			l.bootstrap()
			l.upgrade()
			l.look()
			l.roll()
			l.replaceDisk(l.nodes[1])
			l.look()
			l.backUpAndCheck()
		})
	}
}

// neededWarning is a warning that a step with a change may print.
type neededWarning struct{ pattern, reason string }

var (
	irreversible  = neededWarning{`cannot be undone`, "after the upgrade, no node can go back to an older release"}
	excludesKafka = neededWarning{`Apache Kafka cannot join`, "the operator must downgrade before adding a Kafka node"}
	anotherDisk   = neededWarning{`mount it instead`, "format cannot tell a new disk from one that is not mounted"}
)

type life struct {
	t       *testing.T
	engine  engine
	level   string // the metadata.version after the upgrade
	nodes   []*node
	servers map[int]*server
	ways    [][]string // the options to reach the controllers, and the brokers
}

func (l *life) isKafka() bool { return l.engine.name == ofKafka.name }

// check requires that a step has succeeded, and has printed no other warnings than those allowed.
func (l *life) check(r result, allowed ...neededWarning) {
	l.t.Helper()
	if r.exit != 0 {
		l.t.Fatal(r)
	}
	for _, line := range regexp.MustCompile(`(?im)^.*warning.*$`).FindAllString(r.stdout+r.stderr, -1) {
		isIt := func(w neededWarning) bool { return regexp.MustCompile(w.pattern).MatchString(line) }
		if i := slices.IndexFunc(allowed, isIt); i >= 0 {
			l.t.Logf("%s\nis needed: %s", line, allowed[i].reason)
		} else {
			l.t.Errorf("%s\nprints %s", r.command, line)
		}
	}
}

// ask runs a command that changes nothing, through the controllers and through the brokers.
func (l *life) ask(command string) {
	l.t.Helper()
	for _, way := range l.ways {
		l.check(runThrough(l.t, way, command))
	}
}

const lifeWait = " --wait --timeout 2m"

// onNode returns the arguments of a command that reads a node's files.
func (l *life) onNode(n *node, command string) []string {
	args := append(strings.Fields(command), "--config", n.config)
	if l.isKafka() && args[0] == "format" {
		args = append(args, "--kafka-version", lab.kafka.version)
	}
	return args
}

func (l *life) run(n *node, command string) {
	l.t.Helper()
	l.check(kstorage(l.t, lab.scratch, nil, l.onNode(n, command)...))
}

const lifeFormat = "format --auto --release-version 4.3 --timeout 2m"

func (l *life) bootstrap() {
	t := l.t
	dir := t.TempDir()
	var brokers []string
	for id := 1; id <= 3; id++ {
		n := newNode(t, dir, id, "broker,controller", []string{"d1"}, noElections,
			"controller.quorum.auto.join.enable=true", "default.replication.factor=3", "min.insync.replicas=2")
		l.nodes = append(l.nodes, n)
		brokers = append(brokers, n.brokerAddress())
	}
	l.ways = [][]string{controllerAdmin(l.nodes...), {"--bootstrap-server", strings.Join(brokers, ",")}}

	// The three wait for each other.
	var formats []*process
	for _, n := range l.nodes {
		n.write(t, bootstrapServers(l.nodes...))
		cmd := exec.Command(lab.kstorage, l.onNode(n, lifeFormat)...)
		cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
		formats = append(formats, runServer(t, n, cmd).process)
	}
	for _, p := range formats {
		output := p.endsByItself(t)
		l.check(result{command: p.cmd.String(), exit: p.cmd.ProcessState.ExitCode(), stderr: output})
	}

	l.servers = map[int]*server{}
	for _, n := range l.nodes {
		l.start(n)
	}
	l.ask("kstorage status --voters 3" + lifeWait)
	if l.isKafka() {
		l.ask("kstorage status --brokers 3" + lifeWait)
		c := &brokerCluster{admin: l.ways[1]}
		c.create(t, "orders", "--partitions 3 --replication-factor 3")
		produce(t, l.nodes[0], "orders")
	}
}

// start runs both kinds of format that services have before the start of a formatted node.
func (l *life) start(n *node) {
	l.t.Helper()
	l.run(n, "format --ignore-formatted --no-initial-controllers --cluster-id="+storedIDs(n).ClusterID)
	l.run(n, lifeFormat)
	l.servers[n.id] = l.engine.start(l.t, n)
}

// look runs the commands that only read.
func (l *life) look() {
	l.ask("kstorage status --partitions" + lifeWait)
	for _, command := range []string{
		"kstorage status", "kstorage quorum describe --status", "kstorage elect", "kfeatures describe", "kfeatures plan",
	} {
		l.ask(command)
	}
	for _, n := range l.nodes {
		l.run(n, "info")
	}
}

func (l *life) upgrade() {
	// The plan is a part of the upgrade: its purpose is to give these warnings in time.
	plan := "kfeatures plan --release-version " + l.level
	command := "kfeatures upgrade --release-version " + l.level + lifeWait
	l.check(runThrough(l.t, l.ways[0], plan), irreversible, excludesKafka)
	l.check(runThrough(l.t, l.ways[0], command), irreversible, excludesKafka)
	l.ask(plan)
	l.ask(command)
}

func (l *life) roll() {
	for i, n := range l.nodes {
		way := l.ways[i%2]
		l.check(runThrough(l.t, way, fmt.Sprint("kstorage status --can-stop ", n.id, lifeWait)))
		stopServers(l.t, l.servers[n.id])
		l.start(n)
		l.check(runThrough(l.t, way, "kstorage status --partitions"+lifeWait))
	}
}

func (l *life) replaceDisk(n *node) {
	l.ask(fmt.Sprint("kstorage status --can-stop ", n.id, lifeWait))
	stopServers(l.t, l.servers[n.id])
	if err := os.RemoveAll(n.metadata); err != nil {
		l.t.Fatal(err)
	}
	l.check(kstorage(l.t, lab.scratch, nil, l.onNode(n, lifeFormat)...), anotherDisk)
	l.start(n)
	l.ask("kstorage status --voters 3 --partitions" + lifeWait)
	waitVoters(l.t, l.nodes...)
}

func (l *life) backUpAndCheck() {
	t := l.t
	backup := filepath.Join(t.TempDir(), "metadata.backup")
	l.check(runThrough(t, l.ways[0], "kstorage backup --output "+backup))
	l.check(kstorage(t, lab.scratch, nil, "check", backup))
	checkAll := []string{"check"}
	for _, n := range l.nodes {
		l.check(kstorage(t, lab.scratch, nil, "check", n.metadata))
		checkAll = append(checkAll, n.metadata)
	}
	l.check(kstorage(t, lab.scratch, nil, checkAll...))
}
