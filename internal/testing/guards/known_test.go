package guards

import (
	"math/rand/v2"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/testing/tier"
)

// TestKnownAccidents runs scenarios that have had a false yes or a dead end. Unlike a seed, each keeps its meaning when
// the generator changes. It also checks that the verdicts and fixes are the expected ones, so that a scenario cannot
// pass by missing its point.
func TestKnownAccidents(t *testing.T) {
	tier.Long(t)
	three := shape{voters: 3, brokers: 2, replicas: 2, dataDisks: 2, minISR: 1, minISRFrom: inFiles}
	with := func(s shape, change func(*shape)) shape {
		change(&s)
		return s
	}
	separate := with(three, func(s *shape) { s.separateMetadata = true })
	combined := with(separate, func(s *shape) { s.combined = true }) // events-0 is on the nodes 3 and 11
	eligible := shape{
		voters: 5, combined: true, replicas: 2, dataDisks: 2, minISR: 2, minISRFrom: forCluster, elr: true,
	}
	loneStatic := with(three, func(s *shape) {
		s.voters = 1
		s.static = true
	})
	threeReplicas := with(three, func(s *shape) {
		s.brokers = 3
		s.replicas = 3
	})
	unreplicated := with(three, func(s *shape) {
		s.brokers = 1
		s.replicas = 1
	})
	oneDisk := with(three, func(s *shape) { s.dataDisks = 1 })
	tiered := with(unreplicated, func(s *shape) { s.tiered = true })
	staticPair := shape{
		voters: 2, brokers: 1, static: true, combined: true, replicas: 1, dataDisks: 1, minISR: 1, minISRFrom: inFiles,
	}
	production := shape{
		voters: 3, combined: true, replicas: 3, dataDisks: 1, minISR: 2, minISRFrom: inFiles, elr: true,
	}
	twoVoters := with(production, func(s *shape) {
		s.voters = 2
		s.replicas = 2
		s.separateMetadata = true
	})
	twoDisks := with(production, func(s *shape) { s.dataDisks = 2 })
	fourNodes := with(twoDisks, func(s *shape) {
		s.voters = 4
		s.replicas = 4
	})
	sixMachines := with(production, func(s *shape) {
		s.combined = false
		s.brokers = 3
	})
	withoutELR := with(sixMachines, func(s *shape) {
		s.elr = false
		s.kafka39 = true
	})
	clusterMinimum := with(withoutELR, func(s *shape) { s.minISRFrom = forCluster })
	strictFirst := shape{
		voters: 1, brokers: 4, replicas: 4, dataDisks: 1, minISR: 3, minISRFrom: forBrokers, strictBroker: 13,
	}
	after := func(kind accidentKind, node int32) accident { return accident{kind: kind, node: node, settles: true} }
	ofDataDisks := func(kind accidentKind, node int32) []accident {
		return []accident{{kind: kind, node: node, disk: 1}, {kind: diskLost, node: node, disk: 1, settles: true}}
	}
	secondDisk := func(node int32) accident { return accident{kind: diskLost, node: node, disk: 1, settles: true} }
	stuck := func(node int32) accident { return accident{kind: nodeStale, node: node, variant: true} }
	twoDisksAndACrash := []accident{after(nodeKilled, 13), after(machineLost, 12), after(machineLost, 11)}
	var upgrades []accident
	for what := range novelties {
		upgrades = append(upgrades, accident{kind: kafkaUpgraded, node: 1, disk: int(what)})
	}
	boot := question{kind: askBoot}
	for _, test := range []struct {
		name     string
		scenario scenario
		want     string // an event of the case
	}{
		{"the last replica in sync is dropped from log.dirs",
			scenario{separate, append([]accident{after(hostDead, 12)}, ofDataDisks(diskDropped, 11)...), boot},
			"plan: an election is run"},
		{"the same on a combined node",
			scenario{combined, append([]accident{after(hostDead, 11)}, ofDataDisks(diskDropped, 3)...), boot},
			"plan: an election is run"},
		{"the last replica in sync is lost beside a corrupt log",
			scenario{separate, []accident{
				after(hostDead, 12), after(logCorrupt, 11),
				{kind: diskLost, node: 11, disk: 1}, {kind: diskLost, node: 11, disk: 2},
			}, boot},
			"plan: an election is run"},
		{"an eligible replica is lost after a clean shutdown, with meta.properties",
			scenario{eligible, []accident{{kind: hostDead, node: 4},
				{kind: diskDropped, node: 3, variant: true, settles: true}}, boot},
			"fix: move the metadata aside"},
		{"two of three combined nodes are lost, and the survivor is killed",
			scenario{production, nil, question{kind: askRecover, disaster: hostsGone}}, "running at the end"},
		{"two brokers lose their disks after the third has crashed",
			scenario{sixMachines, twoDisksAndACrash, boot}, "plan: an election is run"},
		{"the same without ELR", scenario{withoutELR, twoDisksAndACrash, boot}, "plan: an election is run"},
		{"no node responds to a request of elect",
			scenario{withoutELR, []accident{
				{kind: ignored, node: 1, api: kmsg.DescribeCluster, variant: true}, {kind: powerCut, node: 1},
				after(replicaRemoved, 13), after(replicaRemoved, 12),
			}, boot},
			"fix: plan elections"},
		{"the longest log has diverged",
			scenario{withoutELR, []accident{after(nodeKilled, 11), after(nodeKilled, 12), after(diskLost, 13)}, boot},
			"plan: an election is run"},
		{"a topic is created again just before a power cut",
			scenario{production, []accident{{kind: topicRecreated, node: 1}}, question{kind: askRestart}},
			"running at the end"},
		{"a replica is reassigned and back just before a power cut",
			scenario{production, []accident{{kind: reassignedAndBack, node: 1}}, question{kind: askRestart}},
			"running at the end"},
		{"the last replica in sync of a topic that was created again is removed",
			scenario{three, []accident{
				{kind: topicRecreated, node: 11, variant: true, settles: true}, after(hostDead, 12), after(replicaRemoved, 11),
			}, boot},
			"plan: an election is run"},
		{"the last replica in sync is removed after a failed start",
			scenario{three, []accident{after(hostDead, 12), after(startFailed, 11), after(replicaRemoved, 11)}, boot},
			"format --auto: no"},
		{"a topic is created again just before a power cut, and the next start fails",
			scenario{production, []accident{{kind: topicRecreated, node: 1}, after(startFailed, 1), after(startFailed, 2)},
				question{kind: askRestart}},
			"running at the end"},
		{"a newer Kafka has written all that kstorage does not know",
			scenario{production, upgrades, question{kind: askRestart}}, "running at the end"},
		{"a newer Kafka has reassigned a replica and back just before a snapshot and a power cut",
			scenario{sixMachines, []accident{
				upgrades[newPartitionField], {kind: reassignedAndBack, node: 12},
				{kind: oldSnapshotLost, node: 12, variant: true},
			}, boot},
			"running at the end"},
		{"a broker of a newer Kafka loses its disk",
			scenario{sixMachines, append(upgrades, after(diskLost, 11)), boot}, "fix: upgrade kstorage"},
		{"an old snapshot is zeroed",
			scenario{production, []accident{after(oldSnapshotLost, 1)}, question{kind: askRestart}}, "running at the end"},
		{"the quorum needs a node that has lost a data disk, and the other one was killed",
			scenario{twoDisks, []accident{after(machineLost, 3), after(nodeKilled, 1), secondDisk(2)}, boot},
			"running at the end"},
		{"the survivor of a recovery has lost one of its data disks",
			scenario{twoDisks, []accident{secondDisk(3), after(machineLost, 2), after(diskLost, 1)}, boot}, "recover: yes"},
		{"that survivor is the fourth broker, and the first three are lost",
			scenario{fourNodes, []accident{secondDisk(4)}, question{kind: askRecover, node: 3, disaster: hostsGone}},
			"recover: yes"},
		{"the controllers of a Kafka with a new control record lose their disks",
			scenario{three, []accident{upgrades[newControlRecord], after(votersLost, 1)}, boot},
			"recover: kstorage is too old"},
		{"an old snapshot of the survivor is zeroed",
			scenario{twoVoters,
				[]accident{after(oldSnapshotLost, 1), after(machineLost, 2)}, boot},
			"recover: the node's log is moved aside"},
		{"a recovery has left a node with a corrupt log that names two voters",
			scenario{twoVoters, []accident{after(logCorrupt, 2)}, question{kind: askRecover, node: 1, disaster: hostsGone}},
			"recover: yes"},
		{"only the cluster has a minimum",
			scenario{clusterMinimum, []accident{after(hostDead, 13)}, question{kind: askCanStop, node: 11}},
			"status --can-stop: no"},
		{"one broker in the ISR has a higher minimum",
			scenario{strictFirst, []accident{after(hostDead, 11)}, question{kind: askCanStop, node: 12}},
			"status --can-stop: no"},
		{"the name server fails for the other controllers",
			scenario{three, nil, question{kind: askRecover, disaster: namesFail}}, "recover: no"},
		{"the name server fails for a lost controller",
			scenario{three, []accident{after(nameFails, 2)}, question{kind: askRecover, disaster: hostsGone}}, "recover: no"},
		{"a static list grows", scenario{loneStatic, []accident{after(listEdited, 1)}, boot}, "fix: correct the list"},
		{"a voter's id is copied", scenario{three, []accident{after(idCopied, 2)}, boot}, "fix: change node.id"},
		{"a broker's id is copied", scenario{three, []accident{after(idCopied, 11)}, boot}, "fix: change node.id"},
		{"a voter that lists only itself loses its disk",
			scenario{three, []accident{after(listEdited, 1), after(diskLost, 1)}, boot}, "fix: correct the list"},
		{"all controllers lose their disks", scenario{three, []accident{after(votersLost, 1)}, boot}, "recover: yes"},
		{"the only static voter loses the disk with its metadata, and keeps its partitions",
			scenario{with(loneStatic, func(s *shape) {
				s.combined = true
				s.separateMetadata = true
			}), []accident{after(diskLost, 1)}, boot},
			"fix: disaster-recovery.md"},
		{"a broker of a new cluster has a higher min.insync.replicas than the controllers",
			scenario{with(sixMachines, func(s *shape) { s.strictBroker = 12 }), nil, question{kind: askBootstrap}},
			"fix: raise the minimum"},
		{"a volume is not mounted", scenario{three, []accident{after(diskUnmounted, 11)}, boot}, "fix: mount"},
		{"a volume with only replicas is not mounted, and not in /etc/fstab",
			scenario{unreplicated, []accident{after(dataDiskGone, 11)}, boot}, "fix: mount"},
		{"a disk with only replicas is lost",
			scenario{unreplicated, []accident{{kind: dataDiskGone, node: 11, variant: true}}, boot}, "fix: give up a lost disk"},
		{"a tiered partition loses its only replica",
			scenario{tiered, []accident{{kind: replicaRemoved, node: 11, disk: 1}}, boot},
			"fix: rebuild or give up remote segments"},
		{"a broker with tiered partitions loses all disks",
			scenario{tiered, []accident{after(machineLost, 11)}, boot}, "fix: rebuild or give up remote segments"},
		{"Kafka's exit erases the line of the last replica in sync",
			scenario{oneDisk, []accident{after(hostDead, 12), after(lineErased, 11)}, boot}, "plan: an election is run"},
		{"the only replica loses partition.metadata",
			scenario{unreplicated, []accident{after(topicIDRemoved, 11)}, boot}, "fix: write partition.metadata"},
		{"the last replica in sync loses partition.metadata",
			scenario{three, []accident{after(hostDead, 12), after(topicIDRemoved, 11)}, boot},
			"fix: write partition.metadata"},
		{"the last replica in sync loses all its segments",
			scenario{three, []accident{after(hostDead, 12), after(segmentsRemoved, 11)}, boot}, "plan: an election is run"},
		{"a follower of an offline partition loses its log, and partition.metadata",
			scenario{three, []accident{after(topicIDRemoved, 11), after(logRemoved, 11), after(hostDead, 12)}, boot},
			"fix: copy partition.metadata"},
		{"the only voter loses its log, and partition.metadata",
			scenario{with(loneStatic, func(s *shape) { s.combined = true }),
				[]accident{after(logRemoved, 1), after(topicIDRemoved, 1)}, boot},
			"recover: yes"},
		{"one of two static voters loses its log, and the partition.metadata of an only replica",
			scenario{staticPair, []accident{after(logRemoved, 2), after(topicIDRemoved, 2)}, boot},
			"a voter names its replicas before the voters"},
		{"it loses its log, and the only replica of a tiered partition",
			scenario{with(staticPair, func(s *shape) {
				s.brokers = 0 // so that the voter keeps another partition, and is named in --lost
				s.tiered = true
			}), []accident{after(logRemoved, 1), {kind: replicaRemoved, node: 1, disk: 1}}, boot},
			"recover: a lost broker lacks a tiered partition"},
		{"the last replica in sync crashes, and keeps only meta.properties",
			scenario{three, []accident{after(hostDead, 12), after(filesRemoved, 11)}, boot}, "plan: an election is run"},
		{"a voter is deaf",
			scenario{three, []accident{after(nodeDeaf, 3)}, question{kind: askHealth}}, "status: no"},
		{"a stale broker is asked about itself",
			scenario{three, []accident{after(nodeStale, 11), after(hostDead, 12)},
				question{kind: askCanStop, node: 11, throughBroker: true}},
			"status --can-stop: no"},
		{"a stale broker describes an old ISR",
			scenario{three, []accident{after(nodeStale, 11), after(followersLag, 11)},
				question{kind: askCanStop, node: 11, throughBroker: true}},
			"status --can-stop: no"},
		{"a stale broker would be elected",
			scenario{threeReplicas, []accident{after(nodeStale, 12)}, question{kind: askCanStop, node: 11}},
			"status --can-stop: no"},
		{"a stale broker leads, and the node has left the ISR",
			scenario{threeReplicas, []accident{after(nodeStale, 12), {kind: nodeRestarted, node: 11, variant: true}},
				question{kind: askCanStop, node: 11}},
			"status --can-stop: no"},
		{"two stale brokers share a partition",
			scenario{threeReplicas, []accident{after(nodeStale, 11), after(nodeStale, 12)},
				question{kind: askCanStop, node: 11}},
			"status --can-stop: no"},
		{"the quorum commits nothing",
			scenario{three, []accident{stuck(1), stuck(2), stuck(3)}, question{kind: askCanStop, node: 11}},
			"status --can-stop: no"},
		{"a broker is starting again",
			scenario{three, []accident{{kind: nodeRestarted, node: 11}}, question{kind: askHealth}}, "status: no"},
		{"recover has no network",
			scenario{three, nil, question{kind: askRecover, disaster: noNetwork}}, "recover: no"},
		{"recover has no name server",
			scenario{three, nil, question{kind: askRecover, disaster: noNameServer}}, "recover: no"},
	} {
		t.Run(test.name, func(t *testing.T) {
			for seed := range uint64(4) { // the seed chooses the leader, and the disk of each replica
				o := run(t, test.scenario, rand.New(rand.NewPCG(seed, 0)))
				if o.failure != "" || o.counts[test.want] == 0 {
					t.Fatalf("want %q\n%s", test.want, o.report(test.scenario))
				}
			}
		})
	}
}

// Two partitions need opposite orders. An election without the broker that is down would choose a log that has left the
// ISR early, and so delete that broker's records.
func TestOppositeOrders(t *testing.T) {
	if o := runSeed(t, 7105854); o.counts["a stop takes a best log away"] == 0 {
		t.Errorf("the seed no longer reaches that step: %v", o.counts)
	}
}

// The steps of recover have let a static voter accept the loss of a replica that only lacked its partition.metadata.
func TestStepsAcceptNoUnnamedLoss(t *testing.T) {
	if o := runSeed(t, 6000744); o.counts["a voter names its replicas before the voters"] == 0 {
		t.Errorf("the seed no longer reaches that step: %v", o.counts)
	}
}
