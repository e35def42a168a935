package election

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/metadata"
)

func starting(broker int32) Replica { return Replica{Broker: broker, Fetches: true} }

// combined returns a replica whose controller runs, and whose broker may be starting.
func combined(broker int32) Replica {
	return Replica{Broker: broker, Fetches: true, IsController: true}
}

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
	twoEligible := lastLedBy(1, empty(1), combined(2), combined(3))
	twoEligible.ELR = metadata.BrokersOf(2, 3)
	withoutELR := offline(down(1), down(2))
	withoutELR.ISR = metadata.BrokersOf(2)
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
		{"the ELR is not offered as lost while it waits", numbered(lastLedBy(3, empty(3), down(2), down(1))), "",
			` --lost-disks 1$`},
		{"the repair of a disk is a start too",
			numbered(lastLedBy(3, running(3, 60, 0), Replica{Broker: 2, Failed: true}, running(1, 100, 0))), "",
			`^Stop broker 3 first,.* Wait until the process has ended\. Then run .* only for this outage`},
		{"an election needs the last leader", numbered(shortLeader, offline(running(3, 9, 0), empty(1))), "",
			`^Elect broker 3 for 1 partition. Do not start broker 2 yet.*\n.*\nOnly if`},
		{"two partitions need each other's last leader",
			numbered(shortLeader, lastLedBy(1, running(3, 100, 0), down(2), running(1, 60, 0))), "",
			`^Stop brokers 1,3 first,.*\n.* 1:orders:1,3:orders:0\nOnly if`},
		{"a last leader stops although it has another best log", numbered(
			lastLedBy(3, running(3, 60, 0), down(2), running(1, 70, 0)),
			lastLedBy(3, running(3, 80, 0), down(2), running(1, 70, 0))), "", `^Stop broker 3 first,.*\n.* 3:orders:0\n`},
		{"the ELR is already starting", numbered(
			lastLedBy(3, running(3, 60, 0), starting(2), running(1, 100, 0)),
			lastLedBy(3, running(3, 100, 0), starting(2), running(1, 60, 0))), "", `^Stop broker 3 now`},
		{"a third broker has both best logs", numbered(
			lastLedBy(3, running(3, 60, 0), down(2), running(1, 100, 0), running(4, 100, 0)),
			lastLedBy(1, running(3, 100, 0), down(2), running(1, 60, 0), running(4, 100, 0))), "",
			`^Stop brokers 1,3 .*\n.* 1:orders:0:1,3:orders:0:1\n`},
		{"no order helps", numbered(lastLedBy(2, down(2), down(3)), lastLedBy(3, down(2), down(3))), "2:orders:0,3:orders:1",
			`^Start broker 2 .* Do not start broker 3 yet.* may then elect a replica in --lost-disks for orders-0\. To`},
		{"only the start of the second broker ends an outage",
			numbered(lastLedBy(1, down(1), down(2)), lastLedBy(2, down(1), down(2))), "1:orders:0,2:orders:1",
			`^Start broker 2 .* Do not start broker 1 yet`},
		{"without an ELR, the ISR shows the last leader", numbered(withoutELR), "",
			`^Start broker 2 .* Do not start broker 1 yet`},
		{"a harmful start waits for another step",
			numbered(lastLedBy(2, down(2), unreadable(1)), offline(down(2))), "2:orders:0",
			`^Do not elect .* Do not start broker 2 yet`},
		{"a stop withdraws the declaration of a replica that has records",
			numbered(moving(offline(empty(3), running(1, 9, 4))), offline(running(3, 9, 4), down(2))), "3:orders:1",
			`^Stop broker 3,.*\n.* --lost-disks 3:orders:0\n`},
		{"the loser is longer", numbered(offline(running(2, 3, 2), running(1, 100, 0), down(3))), "3",
			`^Elect broker 2 .* only on broker 3.* can delete records of broker 1, so first copy its files of orders-0\.\n`},
		{"the loser goes beyond an expired winner", numbered(offline(running(3, 99, 3), expired, running(1, 50, 4))), "",
			`^Elect broker 2 .* can delete records of broker 3`},
		{"the loser could not be compared", numbered(offline(running(2, 100, 2), running(1, 60, 0))), "",
			`can delete records of broker 1`},
		{"the loser only lags", numbered(offline(running(2, 100, 2), lagging)), "", `^Elect broker 2 for 1 partition\.\n`},
		{"a lost broker starts, and could win", numbered(lastLedBy(2, starting(2), running(1, 50, 0))), "2",
			`^Stop broker 2 now, and check its disks.*\nkstorage elect -c F\nOnly if .*\n.* --lost-disks 2$`},
		{"a lost combined node could win", numbered(lastLedBy(1, combined(2), running(1, 50, 0))), "2",
			`^Elect broker 1 .* runs on node 2: .* If one is starting, stop it`},
		{"it could win another partition",
			numbered(offline(combined(2), empty(1)), lastLedBy(1, combined(2), down(3))), "2",
			`^Elect broker 1 .* runs on node 2: .* If one is starting, stop it`},
		{"its start could let an empty last leader win", numbered(lastLedBy(1, empty(1), combined(2))), "1,2",
			`^Elect broker 1 .* runs on node 2: .* If one is starting, stop it`},
		{"it could do so together with another node", numbered(offline(combined(2), running(4, 50, 0)), twoEligible),
			"1:orders:1,2:orders:0", `^Elect broker 4 .* runs on node 2: .* If one is starting, stop it`},
		{"only a node of another partition could win",
			numbered(offline(combined(1), running(4, 50, 0)), lastLedBy(2, combined(2), down(5))), "1,2",
			`^Elect broker 4 .* runs on node 1: .* If one is starting, wait until`},
		{"it cannot win", numbered(offline(combined(2), running(1, 50, 0))), "2",
			`^Elect broker 1 .* runs on node 2: .* If one is starting, wait until`},
		{"it wins only against empty logs, and a stop would cost it another ELR",
			numbered(lastLedBy(1, combined(2), empty(1)), lastLedBy(1, empty(1), combined(2))), "2:orders:0",
			`^Elect broker 1 .* runs on node 2: .* If one is starting, wait until`},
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
	unclean := *outage
	unclean.Unclean = map[string]Unclean{"alone": {Allowed: evidence.Yes()}, "shared": {Allowed: evidence.Yes()}}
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
		if plan := NewPlan([]Partition{p}, lost); plan[0].Action != CheckDisks { // a starting broker leads nothing
			steps = plan.Steps(Invocation{Lost: lost, Outage: &unclean})
			requireMatch(t, steps[0].Text, `^Turn off unclean elections for alone until`)
		}
	}
}

func TestStartWarning(t *testing.T) {
	failed := NewPlan([]Partition{offline(running(1, 9, NoEpoch), Replica{Broker: 2, Failed: true})}, Lost{})
	for _, c := range []struct {
		name   string
		plan   Plan
		outage Outage
		lost   string
		warns  bool
	}{
		{name: "all brokers run"},
		{name: "a broker is down", outage: Outage{Down: []int32{2}}, warns: true},
		{name: "it is declared lost", outage: Outage{Down: []int32{2}}, lost: "2"},
		{name: "only one of its replicas is", outage: Outage{Down: []int32{2}}, lost: "2:orders:0", warns: true},
		{name: "a lost broker is starting", outage: Outage{Starting: []int32{2}}, lost: "2", warns: true},
		{name: "a repair will restart a broker", plan: failed, warns: true},
	} {
		if got := c.plan.Warnings(&c.outage, mustParse(t, c.lost)); slices.Contains(got, StartWarning) != c.warns {
			t.Errorf("%s: %q", c.name, got)
		}
	}
}

func TestUncleanTopics(t *testing.T) {
	// lastLed returns a partition whose brokers 1 and 2 have both stopped.
	lastLed := func(topic string, leader int32) Partition {
		return Partition{
			Topic: topic, Leader: metadata.NoLeader, Replicas: []Replica{down(1), down(2)},
			ELR: metadata.BrokersOf(leader), LastKnownELR: metadata.BrokersOf(leader),
		}
	}
	own := Unclean{Allowed: evidence.Yes()}
	inherited := Unclean{Allowed: evidence.Yes(), Inherited: true}
	const line = `kafka-configs\.sh --bootstrap-controller c:1 --alter --add-config ` + UncleanKey + `=false `
	for _, c := range []struct {
		name          string
		setting       Unclean
		partitions    []Partition
		step, warning string
	}{
		{"the topic allows them", own, []Partition{lastLed("a", 2)}, `^Start broker 2 .* Do not start broker 1 yet`,
			` is on for a, .* run this line: ` + line + `--topic a$`},
		{"the cluster allows them", inherited, []Partition{lastLed("a", 2), lastLed("b", 2)}, `^Start broker 2 `,
			` is on for a, b, .* run this line: ` + line + `--entity-type brokers --entity-default$`},
		{"the setting is unknown", Unclean{Allowed: evidence.Unknown("denied")}, []Partition{lastLed("a", 2)},
			`^Start broker 2 `, `^cannot read whether \S+ is on for a: denied$`},
		{"the last leaders differ", own, []Partition{lastLed("a", 2), lastLed("b", 1)},
			`^Turn off unclean elections for a, b .* for each topic that this command still names\.\n` + line + `--topic a$`,
			` is on for a, b,`},
	} {
		t.Run(c.name, func(t *testing.T) {
			outage := &Outage{Unclean: map[string]Unclean{}, Admin: shell.Target{"--bootstrap-controller", "c:1"}}
			for i, p := range c.partitions {
				c.partitions[i].AllowsUnclean = c.setting.Allowed
				outage.Unclean[p.Topic] = c.setting
			}
			plan := NewPlan(c.partitions, Lost{})
			first := plan.Steps(Invocation{Outage: outage})[0]
			requireMatch(t, first.Text+"\n"+first.Command, c.step)
			requireMatch(t, strings.Join(plan.Warnings(outage, Lost{}), "\n"), c.warning)
		})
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
