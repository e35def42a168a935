package health

import (
	"strings"
	"testing"

	"kstorage/features"
	"kstorage/internal/base/evidence"
	"kstorage/internal/base/shell"
)

// The test has each combination of the leader's file, the cluster's value, and the files and dynamic values of two
// brokers. It compares the verdict with what Kafka does to a cluster, for each value that an unknown one may have.
func TestNoMinimumChangesUnasked(t *testing.T) {
	const unseen = -1
	known := func(value int) evidence.Value[int] {
		if value == unseen {
			return evidence.Value[int]{}
		}
		return evidence.Of(value)
	}
	files := []int{unseen, 1, 2}
	dynamic := []int{unseen, NotSet, 1, 2}
	for i := range 3 * 3 * 3 * 4 * 4 * 4 {
		ofCluster := dynamic[i/27%4]
		file := map[int32]int{1: files[i%3], 4: files[i/3%3], 5: files[i/9%3]}
		own := map[int32]int{4: dynamic[i/108%4], 5: dynamic[i/432]}
		v := upgradable()
		v.DefaultMinISR = known(ofCluster)
		for id, value := range file {
			v.Node(id).File = fileWith(value)
			if value == unseen {
				v.Node(id).File = unreadFile
			}
		}
		applies := map[int32]int{}
		for id, value := range own {
			v.Node(id).DynamicMinISR = known(value)
			for _, source := range []int{file[id], ofCluster, value} { // the last one that is set applies
				if source != NotSet {
					applies[id] = source
				}
			}
		}
		agree := ofCluster != unseen && applies[4] != unseen && applies[4] == applies[5]
		isSafe := agree && (ofCluster == NotSet || ofCluster == applies[4])
		wantStored := NotSet
		if isSafe && ofCluster == NotSet {
			wantStored = applies[4]
		}

		ofRelease := v.Obstacle(eligibleReplicas)
		v.Request = ByName
		byName := v.Obstacle(eligibleReplicas)
		if (ofRelease == "") != isSafe || (byName == "") != (isSafe || ofCluster > 0) || v.MinISRToStore() != wantStored {
			t.Errorf("files %v, dynamic %v and %d: stores %d, with %q, and by name %q",
				file, own, ofCluster, v.MinISRToStore(), ofRelease, byName)
		}
		warnings := Consequences(v, []features.Level{eligibleReplicas})
		if wantsWarning := byName == "" && !isSafe; wantsWarning != (warnings != nil) {
			t.Errorf("files %v, dynamic %v and %d: the warnings are %q", file, own, ofCluster, warnings)
		}
	}
}

// Without the metadata log, a controller shows neither stopped brokers nor those of combined nodes.
func TestUnlistedBrokerMayHaveAnotherMinimum(t *testing.T) {
	for _, brokers := range [][]int32{nil, ids(4, 5)} {
		v := cluster{voters: ids(1, 2, 3), brokers: brokers}.view()
		v.HasFencedBrokers = evidence.Fact{}
		v.Request = ByName
		if v.Obstacle(eligibleReplicas) == "" || v.MinISRToStore() != NotSet {
			t.Errorf("with the brokers %v, the feature is enabled, or %d is stored", brokers, v.MinISRToStore())
		}
	}
}

func TestWayOutForTheMinimum(t *testing.T) {
	const (
		feature = " upgrade --feature eligible.leader.replicas.version=1"
		enable  = "\n  kfeatures OURS" + feature
		setN    = "\n  kafka-configs.sh KAFKA --alter --entity-type brokers --entity-default --add-config " +
			"min.insync.replicas=N" + enable
		orSetN = "\nor choose one value N for all brokers, and run:" + setN
	)
	hideBroker := func(v *View) { v.Node(5).File = unreadFile }
	for name, test := range map[string]struct {
		down   []int32
		change func(*View)
		ending string
	}{
		"two values": {nil, func(v *View) { v.Node(5).File = fileWith(3) },
			"range from 2 to 3\nchoose the value N, and run:" + setN},
		"a stopped broker": {ids(5), hideBroker, "broker 5, which is not known\nonce broker 5 is up, run:" + enable + orSetN},
		"a firewall":       {nil, hideBroker, "\nrun this on a machine that reaches all brokers:" + enable + orSetN},
		"two logins": {nil, func(v *View) {
			hideBroker(v)
			v.ThroughController = true
			v.Node(5).BrokerAddress = evidence.Of("b5:1")
		}, "\nask a broker at any of its listeners, with the client settings for that listener:" +
			"\n  kfeatures --bootstrap-server b5:1 --command-config BROKER-LOGIN.properties" + feature + orSetN},
		"no permission to read": {nil, func(v *View) {
			hideBroker(v)
			v.ConfigsDenied = true
			v.DefaultMinISR = evidence.Value[int]{}
		}, "DESCRIBE_CONFIGS and ALTER_CONFIGS permissions on the cluster:" + enable},
		"no permission to store": {nil, func(v *View) { v.StoreRefusal = &StoreRefusal{Denied: true} },
			"\nrun this as a user with the ALTER_CONFIGS permission on the cluster:" + enable},
		"a policy": {nil, func(v *View) { v.StoreRefusal = &StoreRefusal{Reason: "a reason"} },
			"refuses: a reason\nonce the cluster accepts that value, run:" + enable},
		"a broker's own value": {nil, func(v *View) {
			v.DefaultMinISR = evidence.Of(2)
			v.Node(5).DynamicMinISR = evidence.Of(3)
		}, "\nto give each broker the cluster-wide default, run:" + enable},
	} {
		v := cluster{voters: ids(1, 2, 3), brokers: ids(4, 5), down: test.down}.view()
		v.Connection = shell.Target{"OURS"}
		v.KafkaConnection = shell.Target{"KAFKA"}
		test.change(v)
		if why := v.Obstacle(eligibleReplicas); !strings.HasSuffix(why, test.ending) {
			t.Errorf("%s: %q", name, why)
		}
	}
}
