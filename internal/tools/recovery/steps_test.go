package recovery

import (
	"regexp"
	"slices"
	"testing"

	"kstorage/internal/base/shell"
	"kstorage/internal/config"
	"kstorage/internal/kraft/record"
	"kstorage/internal/testing/crashdisk"
)

// Each case has a step that protects records or the quorum, or must not have one that endangers them.
func TestStepsFitTheNodes(t *testing.T) {
	staticQuorum := func() *history { return static(t, 1, 2, 3).controller(2).controller(3) }
	fencedVoter := bootstrapped(t).voters(voterWith(1), voterWith(4)).
		records(&record.RegisterBroker{BrokerID: 4, Fenced: true})
	offline := record.NewPartition(0)
	offline.TopicID = topicID(7)
	offline.PartitionID = 0
	offline.Replicas = []int32{4, 5}
	offline.Leader = -1
	remoteStorage := &record.Config{ // t7-0 is on the brokers 4 and 5
		ResourceType: config.OfTopic, ResourceName: "t7", Name: "remote.storage.enable", Value: new("true"),
	}
	tiered := func() *history { return bootstrapped(t).records(remoteStorage) }
	staticUntiered := func() *history { return staticQuorum().broker(4).broker(5).topic(7) }
	staticTiered := func() *history { return staticUntiered().records(remoteStorage) }
	for reason, test := range map[string]struct {
		log        *history
		copies     map[int]*history
		options    Options
		has, lacks string // regular expressions
	}{
		"a static voter keeps its short list at first, and gets the full one back": {log: staticQuorum(),
			has: `(?s)must list only the node itself.*1@c1:9093,2@c2:9093,3@c3:9093`},
		"no list is made up for voters without addresses": {log: static(t, 1, 2, 3),
			options: Options{Stopped: []int32{2, 3}}, has: "as the other nodes have it"},
		"a dynamic quorum gets no static list": {log: bootstrapped(t).voters(voterWith(1), voterWith(2)),
			options: Options{Heard: callsOf(4, 5)}, lacks: `controller\.quorum\.voters`},
		"an empty value does not look like a mistake": {log: bootstrapped(t).voters(voterWith(1), voterWith(2)),
			options: Options{Heard: callsOf(4, 5), Secured: true},
			has:     `make it a voter \(the empty value of --bootstrap-controller is intended\)\. \$kstorage quorum`},
		"an empty log is no old disk": {log: staticQuorum(), copies: map[int]*history{2: newHistory(t, 0)},
			has: "Give node 2"},
		"a voter has lost its disk since the copy": {log: staticQuorum(),
			copies:  map[int]*history{2: staticQuorum(), 3: staticQuorum()},
			options: Options{Attempts: Attempts{"c2:9093": emptyVoter(2)}}, has: "(?s)Start node 3.*Stop node 2"},
		"a voter has lost its disks after the copy": {log: staticQuorum(), copies: map[int]*history{2: staticQuorum()},
			options: Options{LostDisks: []int32{2}}, has: "Give node 2", lacks: "old disk"},
		"a voter has lost its log after the copy": {log: staticQuorum(), copies: map[int]*history{2: staticQuorum()},
			options: Options{Lost: []int32{2}}, has: "Give node 2", lacks: "old disk"},
		"voter 0 is not known to be empty": {log: static(t, 0, 1).controller(0), has: "Give node 0"},
		"a combined voter with its disk gives up no replicas": {log: staticQuorum().broker(2),
			copies: map[int]*history{2: staticQuorum().broker(2)}, lacks: "--accept-lost-replicas"},
		"an empty combined voter can start": {log: staticQuorum().broker(2), options: Options{Lost: []int32{2}},
			has: "--accept-lost-replicas", lacks: "Format the new disks"},
		"the recovered node has all its replicas": {log: staticQuorum().broker(1).topic(7),
			options: Options{IsBroker: true, OwnReplicas: Replicas{"t8-0": {}}, Lost: []int32{1}},
			lacks:   "--accept-lost-replicas|Format the new disks"},
		"the file of this node formats no other one": {log: staticQuorum(),
			options: Options{Arguments: shell.Target{"--config", "node1"}}, lacks: "format .*node1"},
		"nor does its override": {log: staticQuorum(),
			options: Options{Arguments: shell.Target{"--override", "log.dirs=own"}}, lacks: "format .*=own"},
		"a broker with a longer branch restarts": {log: bootstrapped(t).lead(2),
			copies:  map[int]*history{5: bootstrapped(t).topic(8)},
			options: Options{Heard: callsOf(4)}, has: "Restart broker 5"},
		"a lost broker neither restarts nor counts as running": {log: bootstrapped(t),
			options: Options{Lost: []int32{5}, Heard: hearingOf(slices.Concat(steadily(4, 1, 8), steadily(5, 0, 0)))},
			has:     "--brokers 1 ", lacks: "Restart broker"},
		"the elections wait for a fenced voter with replicas": {log: fencedVoter, copies: map[int]*history{4: fencedVoter},
			options: Options{Lost: []int32{5}}, has: "--brokers 1 "},
		"an offline partition gets an election": {log: bootstrapped(t).records(offline),
			options: Options{Heard: callsOf(4, 5)}, has: `\$kstorage elect`},
		"a tiered partition without a replica is rebuilt first": {log: tiered(), options: Options{LostDisks: []int32{4, 5}},
			has: "^These tiered partitions have no replica left: t7-0"},
		"not one that may have a replica": {log: tiered(), options: Options{LostDisks: []int32{4}, Lost: []int32{5}},
			lacks: "tiered"},
		"nor an untiered one": {log: bootstrapped(t), options: Options{LostDisks: []int32{4, 5}}, lacks: "tiered"},
		"a static quorum first checks the disks of lost brokers for it": {log: staticTiered(),
			options: Options{LostDisks: []int32{4}, Lost: []int32{5}},
			has:     "^These tiered partitions have replicas only on lost brokers: t7-0", lacks: "no replica left"},
		"not if their disks are declared lost": {log: staticTiered(), options: Options{LostDisks: []int32{4, 5}},
			has: "^These tiered partitions have no replica left: t7-0", lacks: "only on lost brokers"},
		"nor if another broker has a replica": {log: staticTiered(), options: Options{Lost: []int32{5}, Heard: callsOf(4)},
			lacks: "tiered"},
		"nor for an untiered partition": {log: staticUntiered(), options: Options{Lost: []int32{4, 5}}, lacks: "tiered"},
		"an only voter that has run just starts": {log: loneVoter(t).broker(4).broker(5).topic(7),
			has: "^Start node 1.*$"},
	} {
		t.Run(reason, func(t *testing.T) {
			d := crashdisk.New()
			o := test.options
			o.Controller = voterWith(1)
			o.Directory = test.log.store(d, 1)
			o.StaticVoters = configured(1)
			dirs := []string{o.Directory}
			for id, h := range test.copies {
				dirs = append(dirs, h.store(d, id))
			}
			steps := stepLines(mustPlan(t, d, o, dirs...))
			requireSteps(t, steps, test.has)
			if test.lacks != "" && regexp.MustCompile(test.lacks).MatchString(steps) {
				t.Errorf("got\n%s\nwant no %s", steps, test.lacks)
			}
		})
	}
}

// A voter that counts as having its disk would return before the elections, although it may be empty.
func TestBackupIsNoOldDisk(t *testing.T) {
	d := crashdisk.New()
	o := optionsOf(1)
	lostBoth(&o)
	requireSteps(t, stepLines(mustPlan(t, d, o, bootstrapped(t).store(d, 1), backup(t, d, 2))), "Give node 2")
}
