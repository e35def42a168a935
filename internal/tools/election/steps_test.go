package election

import (
	"maps"
	"regexp"
	"testing"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/metadata"
)

func starting(broker int32) Replica { return Replica{Broker: broker, Fetches: true} }

// lastLedBy returns a partition whose ELR has only broker 2.
func lastLedBy(leader int32, replicas ...Replica) Partition {
	p := offline(replicas...)
	p.ELR = metadata.BrokersOf(2)
	p.LastKnownELR = metadata.BrokersOf(leader)
	return p
}

func requireMatch(t *testing.T, text, pattern string) {
	t.Helper()
	if !regexp.MustCompile(pattern).MatchString(text) {
		t.Errorf("got\n%s\nwant %s", text, pattern)
	}
}

func TestOrderOfSteps(t *testing.T) {
	shortLeader := lastLedBy(3, running(3, 60, 0), down(2), running(1, 100, 0))
	lagging := running(1, 60, 0)
	lagging.IsPrefix = evidence.Yes()
	for _, c := range []struct {
		name       string
		partitions []Partition
		lost, want string
	}{
		{"the last leader stops before the ELR starts", numbered(shortLeader), "",
			`^Stop broker 3 first,.*\n.* 3:orders:0\nOnly if all data disks of broker 2 .*\n.*$`},
		{"another partition does not start that ELR", numbered(shortLeader, offline(running(1, 9, 0), down(2), down(4))), "",
			`\nStart broker 4 on .* Do not start broker 2 yet`},
		{"nor the stopped leader", numbered(lastLedBy(3, down(3), down(2), running(1, 100, 0)), offline(down(3))),
			"3:orders:0", `^Start broker 2 on .* Do not start broker 3 yet`},
		{"the ELR starts last", numbered(lastLedBy(3, empty(3), down(2), down(1))), "",
			`^Start broker 1 on .* Do not start broker 2 yet`},
		{"the repair of a disk is a start too",
			numbered(lastLedBy(3, running(3, 60, 0), Replica{Broker: 2, Failed: true}, running(1, 100, 0))), "",
			`^Stop broker 3 first,`},
		{"an election needs the last leader", numbered(shortLeader, offline(running(3, 9, 0), empty(1))), "",
			`^Elect broker 3 for 1 partition. Do not start broker 2 yet.*\n.*\nOnly if`},
		{"two partitions need each other's last leader",
			numbered(shortLeader, lastLedBy(1, running(3, 100, 0), down(2), running(1, 60, 0))), "",
			`^Elect a leader for 2 partitions without broker 2,.* records of broker 2, .*\n.* 2:orders:0:1\n`},
		{"the ELR is already starting", numbered(
			lastLedBy(3, running(3, 60, 0), starting(2), running(1, 100, 0)),
			lastLedBy(3, running(3, 100, 0), starting(2), running(1, 60, 0))), "", `^Stop broker 3 now`},
		{"a third broker has both best logs", numbered(
			lastLedBy(3, running(3, 60, 0), down(2), running(1, 100, 0), running(4, 100, 0)),
			lastLedBy(1, running(3, 100, 0), down(2), running(1, 60, 0), running(4, 100, 0))), "",
			`^Stop brokers 1,3 .*\n.* 1:orders:0:1,3:orders:0:1\n`},
		{"no order helps", numbered(lastLedBy(2, down(2), down(3)), lastLedBy(3, down(2), down(3))), "2:orders:0,3:orders:1",
			`^Start brokers 2,3 .* can delete records of brokers 2,3, so first copy their files of orders-0, orders-1`},
		{"the loser is longer", numbered(offline(running(2, 3, 2), running(1, 100, 0), down(3))), "3",
			`^Elect broker 2 .* only on broker 3.* can delete records of broker 1, so first copy its files of orders-0\.\n`},
		{"the loser could not be compared", numbered(offline(running(2, 100, 2), running(1, 60, 0))), "",
			`can delete records of broker 1`},
		{"the loser only lags", numbered(offline(running(2, 100, 2), lagging)), "", `^Elect broker 2 for 1 partition\.\n`},
		{"a lost broker starts, and could win", numbered(lastLedBy(2, starting(2), running(1, 50, 0))), "2",
			`^Stop broker 2 now, and check its disks.*\nkstorage elect -c F\nOnly if .*\n.* --lost-disks 2$`},
		{"a start blocks only its own partitions", numbered(offline(starting(2), empty(1)), offline(empty(1))), "2",
			`^Elect broker 1 for 1 partition\.\n.*\nWait until broker 2 is in service`},
	} {
		t.Run(c.name, func(t *testing.T) { requireMatch(t, stepsOf(t, c.partitions, c.lost), c.want) })
	}
}

func TestStopNamesPartitionsThatGoOffline(t *testing.T) {
	outage := &Outage{Online: maps.All(map[Key]metadata.Brokers{
		{Topic: "alone"}:  metadata.BrokersOf(3),
		{Topic: "shared"}: metadata.BrokersOf(3, 1),
	})}
	lost := mustParse(t, "3:orders:0")
	failed := offline(Replica{Broker: 3, Failed: true})
	failed.ID = 1
	for _, p := range []Partition{
		lastLedBy(3, running(3, 60, 0), down(2), running(1, 100, 0)),
		lastLedBy(3, starting(3), down(2)),
		moving(offline(empty(3), running(1, 9, 0))),
		failed,
	} {
		steps := NewPlan([]Partition{p}, lost).Steps(Invocation{Lost: lost, Outage: outage})
		requireMatch(t, steps[0].Text, `The stop takes alone-0 offline\.`)
	}
}

func TestCombinedNodeStartsAfterPlan(t *testing.T) {
	node := func(fetches bool, epoch evidence.Value[int64]) Replica {
		return Replica{Broker: 3, IsController: true, Fetches: fetches, BrokerEpoch: epoch}
	}
	var hidden evidence.Value[int64]
	old, renewed := evidence.Of[int64](7), evidence.Of[int64](70)
	for _, c := range []struct {
		name         string
		planned, now Replica
		elects       bool
	}{
		{"only its controller runs", node(true, old), node(true, old), true},
		{"only its controller returns", node(false, old), node(true, old), true},
		{"its broker registers", node(true, old), node(true, renewed), false},
		{"its broker has stopped again", node(true, old), node(false, renewed), true},
		{"a broker shows no change", node(true, hidden), node(true, hidden), true},
		{"a broker shows that the node returns", node(false, hidden), node(true, hidden), false},
	} {
		for _, at := range []moment{beforeSurvey, afterReordering} {
			cluster := &racingCluster{partition: offline(c.planned, running(1, 50, 0)), at: at, change: become(c.now)}
			result, err := cluster.confirm(t)
			if err != nil || result.Done() != c.elects {
				t.Errorf("%s, at %d: %+v, %v", c.name, at, result, err)
			}
			if !c.elects {
				in := Invocation{Connection: shell.Target{"-c", "F"}, Lost: result.Lost, Outage: result.Outage}
				requireMatch(t, result.Plan.Steps(in)[0].Command, `^kstorage elect -c F$`)
			}
		}
	}
}
