package election

import (
	"strings"
	"testing"

	"kstorage/internal/base/evidence"
)

func tiered(isTiered evidence.Fact, p Partition) Partition {
	p.IsTiered = isTiered
	return p
}

func TestEmptyReplicaOfTieredPartition(t *testing.T) {
	yes, no, denied := evidence.Yes(), evidence.No(), evidence.Unknown("denied")
	starting := Replica{Broker: 2, Fetches: true}
	const elects = `^Elect broker \d for 1 partition\.[^\n]* it can give up the best log\.`
	const rebuilds = ` An empty leader would delete all remote segments of orders-0\. .*"If a tiered partition has lost`
	for _, c := range []struct {
		name      string
		partition Partition
		lost      string
		action    Action
		steps     string
	}{
		{"the other replica is lost", tiered(yes, offline(empty(1), down(2))), "2", StartEmpty,
			`^No replica of 1 partition is left, apart from empty logs on broker 1\.` + rebuilds + `.* start broker 2 on new`},
		{"it is lost with a failed disk", tiered(yes, offline(empty(1), Replica{Broker: 2, Failed: true})), "2:orders:0",
			StartEmpty, rebuilds + `.* start broker 2\. If format`},
		{"two replicas are empty", tiered(yes, offline(down(2), empty(1), empty(3))), "2", StartEmpty, `on brokers 1,3\.`},
		{"no replica runs", tiered(yes, offline(down(1), down(2))), "1,2", StartEmpty, ` is left\.` + rebuilds},
		{"nor is it tiered", tiered(no, offline(down(1), down(2))), "1,2", StartEmpty, ` is left\. After the elections`},
		{"or it may be", tiered(denied, offline(down(1), down(2))), "1,2", StartEmpty, ` is left\. If a partition has`},
		{"a third replica may have records", tiered(yes, offline(empty(1), down(2), down(3))), "2", StartBroker,
			`^Start broker 3 `},
		{"a third one has records", tiered(yes, offline(empty(1), down(2), running(3, 9, 0))), "2", Reorder, elects + `$`},
		{"no replica is lost", tiered(yes, offline(empty(1), empty(2))), "", Elect, `^Elect broker 1 for 1 partition\.$`},
		{"the lost broker is starting, and led last", tiered(yes, lastLedBy(2, empty(1), starting)), "2", CheckDisks,
			`^Stop broker 2 now, and check its disks`},
		{"it is starting, but is not eligible", tiered(yes, offline(empty(1), starting)), "2", Wait, `^Wait until broker 2`},
		{"it is not declared lost", tiered(yes, lastLedBy(2, empty(1), starting)), "", Wait, `^Wait until broker 2`},
		{"its topic is not tiered", tiered(no, lastLedBy(2, empty(1), starting)), "2", Wait, `^Wait until broker 2`},
		{"the topic is not tiered", tiered(no, offline(empty(1), down(2))), "2", Elect, elects + `$`},
		{"only the local records have expired", tiered(yes, offline(expired, down(1))), "1", Elect, elects + `$`},
		{"the setting is unknown", tiered(denied, offline(empty(1), down(2))), "2", Elect, elects +
			` Only empty logs are left of orders-0, and remote.storage.enable could not be read \(denied\)\. .* deletes all`},
		{"it is unknown, but does not matter", tiered(denied, offline(expired, down(1))), "1", Elect, elects + `$`},
	} {
		t.Run(c.name, func(t *testing.T) {
			lost := mustParse(t, c.lost)
			plan := NewPlan([]Partition{c.partition}, lost)
			if plan[0].Action != c.action {
				t.Errorf("got %s, want %s", plan[0].Action, c.action)
			}
			requireMatch(t, textOfSteps(plan, lost), c.steps)
		})
	}
}

func textOfSteps(plan Plan, lost Lost) string {
	var texts []string
	for _, step := range plan.Steps(Invocation{Lost: lost, Outage: &Outage{}}) {
		texts = append(texts, step.Text)
	}
	return strings.Join(texts, "\n")
}

func TestStepNamesEachTieredPartition(t *testing.T) {
	partitions := []Partition{tiered(evidence.No(), offline(down(2)))}
	for range 2 * shownNames {
		partitions = append(partitions, tiered(evidence.Yes(), offline(empty(1), down(2))))
	}
	lost := mustParse(t, "2")
	plan := NewPlan(numbered(partitions...), lost)
	requireMatch(t, textOfSteps(plan, lost), ` of orders-1, (orders-\d+, ){18}orders-20\.`)
}

// Broker 2 has lost only one of its disks, and another partition needs its start.
func TestStartWaitsForRebuild(t *testing.T) {
	lost := mustParse(t, "2:orders:0")
	stepsWith := func(other Partition) string {
		emptied := tiered(evidence.Yes(), lastLedBy(2, empty(1), down(2)))
		return textOfSteps(NewPlan(numbered(emptied, other), lost), lost)
	}
	requireMatch(t, stepsWith(offline(down(2))),
		`^Start broker 2 .* see the last step, or Kafka may delete the remote segments of orders-0\.\nNo replica of .*$`)
	if steps := stepsWith(offline(down(3))); strings.Contains(steps, "see the last step") {
		t.Errorf("the start of another broker is harmless: %s", steps)
	}
}
