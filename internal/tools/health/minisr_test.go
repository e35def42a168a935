package health

import (
	"strings"
	"testing"

	"kstorage/features"
	"kstorage/internal/base/evidence"
	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/metadata"
)

// The test has each combination of the values of the leader, of two brokers, and of the cluster.
func TestWhoseMinimumMayChange(t *testing.T) {
	const unseen = -1
	elr := features.Level{Name: metadata.EligibleReplicasFeature, Level: 1}
	values := []int{unseen, 1, 2}
	for i := range len(values) * len(values) * len(values) * 2 {
		leader, first, second, shared := values[i%3], values[i/3%3], values[i/9%3], i/27*2
		v := upgradable()
		v.DefaultMinISR = evidence.Of(shared)
		for id, value := range map[int32]int{1: leader, 4: first, 5: second} {
			v.Node(id).File = fileWith(value)
			if value == unseen {
				v.Node(id).File = unreadFile
			}
		}
		changes := func(broker int) bool { return broker != unseen && broker != max(leader, 1) }
		isSeen := shared == NotSet && (changes(first) || changes(second))
		isInDoubt := shared == NotSet && (first == unseen || second == unseen)

		why := v.Obstacle(elr)
		v.Request = ByName
		if (why != "") != (isSeen || isInDoubt) || (v.Obstacle(elr) != "") != isSeen {
			t.Errorf("%d, %d, %d and %d: %q, and by name %q", leader, first, second, shared, why, v.Obstacle(elr))
		}
		knowsValue := first == second && first != unseen
		if why != "" && strings.Contains(why, "min.insync.replicas=N") == knowsValue {
			t.Errorf("%d, %d and %d: a wrong value in %q", leader, first, second, why)
		}
	}
}

func TestWayOutForTheMinimum(t *testing.T) {
	elr := features.Level{Name: metadata.EligibleReplicasFeature, Level: 1}
	const setTwo = "kafka-configs.sh KAFKA --alter --entity-type brokers --entity-default --add-config " +
		"min.insync.replicas=2, then run: kfeatures OURS upgrade --feature eligible.leader.replicas.version=1"
	for name, test := range map[string]struct {
		change      func(*View)
		want, lacks string
	}{
		"all is seen": {func(v *View) { v.Node(1).File = fileWith(1) }, setTwo, "plan"},
		"it rises":    {func(v *View) { v.Node(1).File = fileWith(3) }, "brokers 4,5 rises from 2 to 3", "plan"},
		"a secured controller": {throughBroker,
			"run: kfeatures --config NODE.properties plan; or, to enable the feature, first set the present value", "=N"},
		"a secured broker": {func(v *View) {
			v.ThroughController = true
			v.Node(5).File = unreadFile
			v.Node(5).BrokerAddress = evidence.Of("b5:1")
		}, "run: kfeatures --bootstrap-server b5:1 --command-config CLIENT.properties plan; or, ", "replicas=2"},
		"no controller serves clients": {func(v *View) {
			throughBroker(v)
			at(v, "3.6")
		}, setTwo, "--config"},
		"a broker's own value": {func(v *View) {
			v.DefaultMinISR = evidence.Of(2)
			v.Node(5).DynamicMinISR = evidence.Of(3)
		}, "to give each broker the cluster's value, run: kfeatures OURS upgrade --feature", "kafka-configs"},
	} {
		v := upgradable()
		v.Connection = shell.Target{"OURS"}
		v.KafkaConnection = shell.Target{"KAFKA"}
		test.change(v)
		if why := v.Obstacle(elr); !strings.Contains(why, test.want) || strings.Contains(why, test.lacks) {
			t.Errorf("%s: %q", name, why)
		}
	}
}
