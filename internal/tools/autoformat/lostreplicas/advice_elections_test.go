package lostreplicas

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/uuid"

	"kstorage/internal/base/shell"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/tools/election"
)

// offlineCluster has the partitions of the topic orders, the fenced broker 3, and the running brokers 1 and 2. Each
// broker has a directory whose id ends with its own.
func offlineCluster(t *testing.T, partitions ...metadata.Partition) *metadata.Image {
	image := metadata.NewImage()
	must(t, image.Replay(&record.Topic{Name: "orders", TopicID: uuid.UUID{1}}, 0))
	for id := range int32(3) {
		b := metadata.Broker{
			ID: id + 1, Fenced: id == 2, LogDirs: []uuid.UUID{diskOf(id + 1)},
			Endpoints: []metadata.Endpoint{{Name: "B", Host: "b", Port: uint16(id + 1), SecurityProtocol: 3}},
		}
		must(t, image.Replay(b.Record(30), image.Offset+1))
	}
	for i, p := range partitions {
		p.ID = int32(i)
		p.Leader = metadata.NoLeader
		p.Epoch = 5
		var directories []uuid.UUID
		for _, id := range p.Replicas.IDs() {
			directories = append(directories, diskOf(id))
		}
		p.Directories = metadata.DirectoriesOf(directories...)
		must(t, image.SetPartition(uuid.UUID{1}, p))
	}
	return image
}

func diskOf(broker int32) uuid.UUID { return uuid.UUID{0: 9, 15: byte(broker)} }

// brokerThree has these partitions on its disk.
func brokerThree(t *testing.T, kept ...string) *Guard {
	dir := t.TempDir()
	for _, name := range kept {
		must(t, os.Mkdir(filepath.Join(dir, name), 0o777))
	}
	conf := &config.Config{NodeID: 3, LogDirs: []string{dir}, MetadataLogDir: dir, Arguments: shell.Target{"-c", "F"}}
	return guardOf(t, conf)
}

func TestAdviceForHeldBroker(t *testing.T) {
	of := metadata.BrokersOf
	const (
		plan  = "kstorage elect --bootstrap-server b:1,b:2 --command-config CLIENT.properties --lost-disks 3"
		elect = "follow the steps that this command prints before you start another broker:\n" + plan
	)
	ledByOne := metadata.Partition{Replicas: of(2, 1, 3), ELR: of(3), LastKnownELR: of(1)}
	ledByThree := metadata.Partition{Replicas: of(2, 1, 3), ELR: of(3), LastKnownELR: of(3)}
	for _, c := range []struct {
		name       string
		partitions []metadata.Partition
		kept       []string
		want       string
	}{
		{"the last leader runs", []metadata.Partition{ledByOne}, nil, elect + "\n"},
		{"the last leader is the only other replica",
			[]metadata.Partition{{Replicas: of(1, 3), ELR: of(3), LastKnownELR: of(1)}}, nil, elect + "\n"},
		{"two other replicas", []metadata.Partition{ledByThree}, nil, elect + "\n"},
		{"one other replica", []metadata.Partition{{Replicas: of(1, 3), ISR: of(3)}}, nil, elect + "\n"},
		{"this broker has led one of them", []metadata.Partition{ledByOne, ledByThree}, nil, elect + "\n"},
		{"this broker has kept one of them", []metadata.Partition{ledByThree, ledByThree, ledByThree},
			[]string{"orders-1"}, strings.Replace(elect, "b:2", "b:2,b:3", 1) + ":orders:0:2\n"},
	} {
		p := brokerThree(t, c.kept...).ReasonToWait(clusterOf(offlineCluster(t, c.partitions...)))
		if p == nil || !strings.Contains(p.Fix, c.want) || strings.Contains(p.Fix, "kafka-leader-election") {
			t.Errorf("%s: got %#v, want %q", c.name, p, c.want)
		}
	}
}

func TestAdviceWhileNoBrokerRuns(t *testing.T) {
	const ask = "if no broker runs, do not start one yet, but ask a controller:\n" +
		"kstorage elect --bootstrap-controller n2:9093 "
	const saveFirst = "below metadata.version 3.7-IV0, only brokers serve that command. If none runs, " +
		"save the replicas, and then start only one other broker. Warning: " + election.StartWarning
	for _, c := range []struct {
		name        string
		level       int16
		credentials shell.Target // for the controllers
		kept        []string
		want        string
	}{
		{"3.7-IV0", 15, nil, nil, ask + "--lost-disks 3"},
		{"the controllers need credentials", 15, shell.Target{"-c", "F"}, nil, ask + "-c F --lost-disks 3"},
		{"the broker has kept a partition", 15, nil, []string{"orders-1"}, ask + "--lost-disks 3:orders:0"},
		{"3.6-IV2", 14, nil, nil, saveFirst},
	} {
		offline := metadata.Partition{Replicas: metadata.BrokersOf(1, 3), ISR: metadata.BrokersOf(3)}
		image := offlineCluster(t, offline, offline)
		must(t, image.Replay(&record.FeatureLevel{Name: "metadata.version", FeatureLevel: c.level}, image.Offset+1))
		cluster := clusterOf(image)
		cluster.Controller = append(cluster.Controller, c.credentials...)
		_, afterPlan, _ := strings.Cut(brokerThree(t, c.kept...).ReasonToWait(cluster).Fix, "--bootstrap-server")
		_, advice, _ := strings.Cut(afterPlan, "\n")
		if !strings.HasPrefix(advice, c.want+"\nonly if no other replica has the data") {
			t.Errorf("%s: got %q, want %q", c.name, advice, c.want)
		}
	}
}

func TestEmptyBrokerWarnsOfOfflinePartitions(t *testing.T) {
	of := metadata.BrokersOf
	image := offlineCluster(t,
		metadata.Partition{Replicas: of(3, 1, 4), ISR: of(4)},
		metadata.Partition{Replicas: of(1, 4), ISR: of(4)},
		metadata.Partition{Replicas: of(3), ISR: of(3)})
	warningsOf := func(g *Guard) (warnings []string) {
		g.Warn = func(format string, args ...any) { warnings = append(warnings, fmt.Sprintf(format, args...)) }
		g.warnOfOfflinePartitions(image)
		return warnings
	}
	const want = "broker 3 starts without its replicas of offline partitions: orders-0. An unclean election"
	if warnings := warningsOf(brokerThree(t)); len(warnings) != 1 || !strings.HasPrefix(warnings[0], want) {
		t.Error(warnings)
	}
	if warnings := warningsOf(brokerThree(t, "orders-0")); warnings != nil {
		t.Error(warnings)
	}
}

// A failed disk may still have other replicas, so the advice must not declare the whole broker lost.
func TestAdviceBesideFailedDiskNamesTheReplicas(t *testing.T) {
	g := brokerThree(t)
	failed := t.TempDir()
	must(t, os.Mkdir(filepath.Join(failed, "meta.properties"), 0o777))
	g.Config.LogDirs = append(g.Config.LogDirs, failed)
	g = guardOf(t, g.Config)
	image := offlineCluster(t, metadata.Partition{Replicas: metadata.BrokersOf(3, 1), ISR: metadata.BrokersOf(3)})
	matches(t, g.ReasonToWait(clusterOf(image)).Fix, `.* --lost-disks 3:orders:0\n`)
}
