package election

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/base/evidence"
	"kstorage/internal/kraft/metadata"
)

func running(broker int32, end int64, epoch int32) Replica {
	return Replica{Broker: broker, Running: true, Log: evidence.Of(Log{EndOffset: end, LastEpoch: epoch})}
}

func empty(broker int32) Replica { return running(broker, 0, NoEpoch) }

func down(broker int32) Replica { return Replica{Broker: broker} }

func unreadable(broker int32) Replica {
	return Replica{Broker: broker, Running: true, Log: evidence.Missing[Log]("access denied")}
}

func offline(replicas ...Replica) Partition { return Partition{Topic: "orders", Replicas: replicas} }

func mustParse(t *testing.T, list string) Lost {
	t.Helper()
	lost, err := ParseLost(list)
	if err != nil {
		t.Fatal(err)
	}
	return lost
}

func TestDecisions(t *testing.T) {
	of := metadata.BrokersOf
	expired := Replica{Broker: 2, Running: true, Log: evidence.Of(Log{StartOffset: 90, EndOffset: 90, LastEpoch: NoEpoch})}
	for _, c := range []struct {
		name           string
		replicas       []Replica
		isr, elr, last metadata.Brokers
		lost           string
		action         Action
		brokers        []int32 // the leader, or those to start or stop
	}{
		{name: "a lost broker before the survivor may start", replicas: []Replica{down(2), running(1, 9, NoEpoch), down(3)},
			elr: of(2, 3), last: of(1), lost: "2,3", action: Reorder, brokers: []int32{1}},
		{name: "format --auto holds that broker", replicas: []Replica{down(2), running(1, 9, NoEpoch), down(3)},
			isr: of(2), lost: "2,3", action: Elect, brokers: []int32{1}},
		{name: "a disk has failed", replicas: []Replica{running(1, 9, NoEpoch), {Broker: 2, Failed: true}},
			action: RepairDisk, brokers: []int32{2}},
		{name: "an empty broker comes first", replicas: []Replica{empty(2), running(1, 9, NoEpoch), down(3)}, lost: "3",
			elr: of(3), last: of(1), action: Reorder, brokers: []int32{1}},
		{name: "a shorter log comes first", replicas: []Replica{running(1, 8, 4), running(2, 9, 4)},
			action: Reorder, brokers: []int32{2}},
		{name: "a longer log of an older epoch comes first", replicas: []Replica{running(1, 99, 3), running(2, 9, 4)},
			action: Reorder, brokers: []int32{2}},
		{name: "equal logs", replicas: []Replica{running(2, 9, 4), running(1, 9, 4)}, action: Elect, brokers: []int32{2}},
		{name: "all records of the best log have expired", replicas: []Replica{running(1, 50, 4), expired},
			action: Reorder, brokers: []int32{2}},
		{name: "a replica is down", replicas: []Replica{running(1, 9, NoEpoch), down(2), down(3)}, lost: "3",
			action: StartBroker, brokers: []int32{2}},
		{name: "no replica runs", replicas: []Replica{down(1), down(2)}, lost: "2", action: StartBroker, brokers: []int32{1}},
		{name: "this replica is lost", replicas: []Replica{running(1, 9, NoEpoch), down(2)}, lost: "2:orders:0",
			action: Elect, brokers: []int32{1}},
		{name: "another replica of that broker is lost", replicas: []Replica{running(1, 9, NoEpoch), down(2)},
			lost: "2:orders:1,2:refunds:0", action: StartBroker, brokers: []int32{2}},
		{name: "a broker that is declared lost runs", replicas: []Replica{running(1, 8, 4), running(2, 9, 4)}, lost: "2",
			action: Reorder, brokers: []int32{2}},
		{name: "an empty broker is in the ISR", replicas: []Replica{running(1, 9, NoEpoch), empty(2), down(3)},
			isr: of(2), action: StopBroker, brokers: []int32{2}},
		{name: "an empty broker is eligible", replicas: []Replica{running(1, 9, NoEpoch), empty(2)},
			elr: of(2), action: StopBroker, brokers: []int32{2}},
		{name: "an empty broker was the last leader", replicas: []Replica{running(1, 9, NoEpoch), empty(2)},
			last: of(2), action: StopBroker, brokers: []int32{2}},
		{name: "the last leader does not count beside an ELR", replicas: []Replica{running(1, 9, NoEpoch), empty(2), down(3)},
			elr: of(3), last: of(2), lost: "3", action: Elect, brokers: []int32{1}},
		{name: "the best log is in the ISR", replicas: []Replica{empty(2), running(1, 9, NoEpoch)},
			isr: of(1), action: Elect, brokers: []int32{1}},
		{name: "a log is unknown", replicas: []Replica{running(1, 9, NoEpoch), unreadable(2)}, lost: "2", action: ReadLogs},
		{name: "all replicas are lost", replicas: []Replica{down(2), down(3)}, lost: "2,3", action: StartEmpty},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := Partition{Topic: "orders", Replicas: c.replicas, ISR: c.isr, ELR: c.elr, LastKnownELR: c.last}
			plan := NewPlan([]Partition{p}, mustParse(t, c.lost))
			brokers := slices.Concat(plan.Leaders(), plan.Brokers())
			if plan[0].Action != c.action || !slices.Equal(brokers, c.brokers) {
				t.Errorf("got %s of %v, want %s of %v", plan[0].Action, brokers, c.action, c.brokers)
			}
		})
	}
}

// stepsOf writes the files of a plan into the current directory, and returns its steps as lines.
func stepsOf(t *testing.T, partitions []Partition, list string) string {
	t.Helper()
	lost := mustParse(t, list)
	plan := NewPlan(partitions, lost)
	files, err := plan.WriteFiles("e")
	if err != nil {
		t.Fatal(err)
	}
	in := Invocation{Connection: "-c F", Dir: "e", Lost: lost, Broker: "b:1", ClientFile: "my client", Files: files}
	var lines []string
	for _, step := range plan.Steps(in) {
		lines = append(lines, strings.TrimSpace(step.Text+"\n"+step.Command))
	}
	return strings.Join(lines, "\n")
}

func TestStepsAndFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	partitions := []Partition{
		offline(empty(2), running(1, 9, NoEpoch), down(3)),
		offline(running(1, 9, NoEpoch), empty(2), down(3)),
		offline(running(1, 9, NoEpoch), down(4)),
	}
	for i := range partitions {
		partitions[i].ID = int32(i)
	}
	const reassign = "kafka-reassign-partitions.sh --bootstrap-server b:1 --command-config 'my client' " +
		"--execute --additional --reassignment-json-file "
	want := strings.Join([]string{
		"Elect broker 1 for 2 partitions. Do not start broker 3 before that, because an empty replica could win. " +
			"The reassignment keeps Kafka from electing a shorter or empty log.",
		reassign + "e/reorder-1.json && kafka-leader-election.sh --bootstrap-server b:1 --admin.config 'my client' " +
			"--election-type unclean --path-to-json-file e/elect-1.json",
		"Start broker 4 on the old disks, and run this command again. " +
			"A replica that is down may have the longest log of 1 partition. " +
			"If format --auto holds a broker, add the --lost-disks list that it prints instead.",
		"Only if all data disks of broker 4 are lost, run this instead.",
		"kstorage status -c F --partitions --plan-elections e --lost-disks 3,4",
		"Once you have started broker 3 again, restore the assignment of 1 partition. " +
			"Do not skip this step: the reassignment drops the lost replicas, and status does not report that.",
		reassign + "e/restore-1.json",
	}, "\n")
	if got := stepsOf(t, partitions, "3"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}

	// A second plan leaves the files of the first, which the operator still needs.
	stepsOf(t, partitions[2:], "4")
	for name, partitions := range map[string]string{
		"reorder-1.json": `{"topic":"orders","partition":0,"replicas":[1,2]}`,
		"restore-1.json": `{"topic":"orders","partition":0,"replicas":[2,1,3]}`,
		"elect-1.json":   `{"topic":"orders","partition":0},{"topic":"orders","partition":1}`,
		"elect-2.json":   `{"topic":"orders","partition":2}`,
	} {
		got, err := os.ReadFile(filepath.Join("e", name))
		if want := `{"version":1,"partitions":[` + partitions + "]}\n"; err != nil || string(got) != want {
			t.Errorf("%s: got %s, %v, want %s", name, got, err, want)
		}
	}
}

func TestBrokerWithOtherDisksIsNeverOfferedAsLost(t *testing.T) {
	t.Chdir(t.TempDir())
	steps := stepsOf(t, []Partition{offline(running(1, 9, NoEpoch), down(2))}, "2:refunds:0")
	if strings.Contains(steps, "kstorage status") || strings.Contains(steps, "kafka-") {
		t.Error(steps)
	}
}

// After the stop, the printed command must plan the election. It must not ask to start that broker again.
func TestStopLeadsToElection(t *testing.T) {
	t.Chdir(t.TempDir())
	p := offline(running(2, 8, 4), running(1, 9, 4))
	p.LastKnownELR = metadata.BrokersOf(2)
	_, list, _ := strings.Cut(stepsOf(t, []Partition{p}, ""), " --lost-disks ")
	p.Replicas[0] = down(2)
	if steps := stepsOf(t, []Partition{p}, list); !strings.HasPrefix(steps, "Elect broker 1 ") {
		t.Errorf("with the list %q: %s", list, steps)
	}
}

// The printed command gives up the replica on the failed disk. It must not give up the broker's other replicas.
func TestFailedDiskLeadsToElection(t *testing.T) {
	t.Chdir(t.TempDir())
	failed := offline(running(1, 9, NoEpoch), Replica{Broker: 2, Failed: true})
	steps, list, _ := strings.Cut(stepsOf(t, []Partition{failed}, ""), " --lost-disks ")
	if !strings.HasPrefix(steps, "Repair the failed disk of broker 2,") {
		t.Fatal(steps)
	}
	other := offline(running(1, 9, NoEpoch), down(2))
	other.ID = 1
	plan := NewPlan([]Partition{failed, other}, mustParse(t, list))
	if plan[0].Action != Elect || plan[0].Leader != 1 || plan[1].Action != StartBroker {
		t.Errorf("with the list %q: %+v", list, plan)
	}
}

func TestManyPartitionsNeedFewSteps(t *testing.T) {
	t.Chdir(t.TempDir())
	partitions := slices.Repeat([]Partition{offline(running(1, 9, NoEpoch), down(2))}, maxElections+5)
	lines := strings.Split(stepsOf(t, partitions, "2"), "\n")
	if len(lines) != 3 || !strings.Contains(lines[0], "10000 partitions") || !strings.Contains(lines[2], "other 5 part") {
		t.Error(lines)
	}
}

func TestUnwritableDirectory(t *testing.T) {
	_, err := NewPlan([]Partition{offline(empty(1))}, Lost{}).WriteFiles(filepath.Join(os.DevNull, "e"))
	if err == nil || !strings.Contains(err.Error(), "cannot write the files") {
		t.Error(err)
	}
}
