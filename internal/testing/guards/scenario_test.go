package guards

import (
	"flag"
	"math/rand/v2"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var (
	onlyRecover    = flag.Bool("recover", false, "ask no other question than recover")
	onlyElect      = flag.Bool("elect", false, "ask no other question than elect, after a power failure of all brokers")
	onlyProduction = flag.Bool("production", false, "let only clusters with the settings of production lose machines")
)

// scenario is one case of the search.
type scenario struct {
	shape     shape
	accidents []accident
	question  question
}

// shape is a healthy cluster. Its controllers have the ids from 1, and its other brokers those from firstBroker.
type shape struct {
	voters   int
	brokers  int // that are no controllers
	static   bool
	combined bool // the controllers are brokers too

	replicas         int
	dataDisks        int  // of each broker
	separateMetadata bool // a broker has a metadata.log.dir of its own

	minISR       int
	minISRFrom   minISRSource
	strictBroker int32 // only this broker has minISR, in its file or for itself, and the others have 1; 0: all have it
	elr          bool  // eligible leader replicas
	kafka39      bool  // the nodes have the files and responses of Kafka 3.9
	tiered       bool  // tieredTopic has remote storage; only with one replica

	// The two partitions of the topic orders lack so many replicas. The topic then has partitions of different sizes.
	fewerReplicas [2]int
	// As in Kafka 4.4.0, the controller limits min.insync.replicas by the replicas of a topic's partition 0.
	limitedByFirst bool
}

const firstBroker = 11

// minISRSource is the place where min.insync.replicas is set.
type minISRSource string

const (
	inFiles    minISRSource = "files"
	forTopic   minISRSource = "topic"
	forCluster minISRSource = "cluster"
	forBrokers minISRSource = "each broker"
)

// accident is something that happens to a node.
type accident struct {
	kind    accidentKind
	node    int32
	disk    int      // among the node's disks, modulo their number
	api     kmsg.Key // of a request that is refused or ignored
	variant bool     // see accidentKind
	settles bool     // the sessions expire before the next accident or the question
}

type accidentKind string

// The comments say what accident.variant means.
const (
	diskLost      accidentKind = "disk lost"       // the node had stopped cleanly
	diskDropped   accidentKind = "disk dropped"    // the node had stopped cleanly
	diskUnmounted accidentKind = "disk unmounted"  // /etc/fstab does not list it
	logCorrupt    accidentKind = "log corrupt"     // the node had stopped cleanly
	logRemoved    accidentKind = "log removed"     // the node had stopped cleanly
	listEdited    accidentKind = "list edited"     // a static list grows, and a dynamic one has only its node
	idCopied      accidentKind = "node.id copied"  // to a second machine
	hostDead      accidentKind = "dead"            // its name is gone too
	machineLost   accidentKind = "machine lost"    // its name is gone too
	nodeKilled    accidentKind = "killed"          // by a power failure, which takes its newest records
	nameFails     accidentKind = "name fails"      // the name server fails for this name alone
	nodeDeaf      accidentKind = "deaf"            // its controller listener has a wrong bind address
	nodeStale     accidentKind = "stale"           // it still fetches, but gets no further
	nodeRestarted accidentKind = "restarted"       // it had stopped cleanly
	followersLag  accidentKind = "followers lag"   // in all partitions, so each ISR shrinks to its leader
	powerCut      accidentKind = "power cut"       // all nodes stop
	votersLost    accidentKind = "voters lost"     // all controllers lose their disks
	refused       accidentKind = "request refused" // by all nodes
	ignored       accidentKind = "request ignored" // by all nodes

	oldSnapshotLost   accidentKind = "old snapshot zeroed"        // the node had stopped cleanly
	fileFaulty        accidentKind = "file faulty"                // the node had stopped cleanly
	kafkaUpgraded     accidentKind = "Kafka upgraded"             // accident.disk is the novelty
	replicaRemoved    accidentKind = "replica removed"            // the node had stopped cleanly
	topicIDRemoved    accidentKind = "partition.metadata removed" // the node had stopped cleanly
	segmentsRemoved   accidentKind = "segments removed"           // the node had stopped cleanly
	lineErased        accidentKind = "replica removed, and Kafka exits"
	dataDiskGone      accidentKind = "disk of a replica gone"          // it is lost, and not only unmounted
	filesRemoved      accidentKind = "rm -rf *-*"                      // the node had stopped cleanly
	startFailed       accidentKind = "Kafka starts and gives up"       // the node had stopped cleanly
	topicRecreated    accidentKind = "topic deleted and created again" // no power cut follows
	reassignedAndBack accidentKind = "replica reassigned and back"     // no power cut follows
)

// question is what the operator asks after the accidents.
type question struct {
	kind          questionKind
	node          int32
	throughBroker bool
	firewall      bool // the operator's machine reaches only the kind of listener that it asks
	hasty         bool // the operator gives up records where a message offers that, without a look for other replicas

	// These are for askRecover.
	disaster disaster
	twist    twist

	blackout blackout // for askElect
}

type questionKind string

const (
	askBootstrap questionKind = "format --auto on a new cluster"
	askBoot      questionKind = "format --auto"
	askRestart   questionKind = "format --auto on whole disks"
	askCanStop   questionKind = "status --can-stop"
	askHealth    questionKind = "status --partitions"
	askRecover   questionKind = "recover"
	askElect     questionKind = "elect"
)

// disaster is why the operator of a controller finds no majority.
type disaster string

const (
	hostsGone    disaster = "the other controllers' hosts are gone"
	namesGone    disaster = "the other controllers' names are gone"
	disksGone    disaster = "the other controllers' disks are gone"
	noNetwork    disaster = "this machine has no network"
	noNameServer disaster = "this machine has no name server"
	networkSplit disaster = "the other controllers are behind a network split"

	namesFail      disaster = "the name server fails for the other controllers' names"
	restartedEmpty disaster = "the other controllers wait under --auto, with empty disks"
	othersDeaf     disaster = "the other controllers run, but refuse connections"
	hiddenMajority disaster = "only the brokers reach the other controllers"
	dividedBrokers disaster = "a network split leaves one broker on this side"
)

// twist is what has happened to the copies of the metadata log before a disaster.
type twist string

const (
	noTwist        twist = ""
	oldDisk        twist = "the survivor's disk is older than those of the brokers"
	oneBrokerAhead twist = "only one broker has the newest records"
	aheadAndDead   twist = "that broker's machine is dead"
	aheadAndStale  twist = "that broker runs, but does not call"
	brokerDiverged twist = "a broker has records that were never committed"
)

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func oneIn(r *rand.Rand, n int) bool { return r.IntN(n) == 0 }

func newScenario(r *rand.Rand) scenario {
	generate := newRandomScenario
	if oneIn(r, 4) || *onlyProduction {
		generate = newProductionScenario
	}
	if (oneIn(r, 12) && !*onlyRecover) || *onlyElect {
		generate = newBlackoutScenario
	}
	s := generate(r)
	s.question.hasty = oneIn(r, 8)
	return s
}

func newRandomScenario(r *rand.Rand) scenario {
	s := scenario{shape: newShape(r)}
	ids := s.shape.nodeIDs()
	s.question = question{
		kind: pick(r, askBootstrap, askBoot, askBoot, askBoot, askBoot, askBoot, askCanStop, askCanStop, askCanStop,
			askHealth, askRecover, askRestart),
		node:          pick(r, ids...),
		throughBroker: oneIn(r, 2),
		firewall:      oneIn(r, 8),
		disaster: pick(r, hostsGone, namesGone, disksGone, restartedEmpty, restartedEmpty, noNetwork, noNameServer,
			networkSplit, othersDeaf, hiddenMajority, dividedBrokers, namesFail),
	}
	if *onlyRecover {
		s.question.kind = askRecover
	}
	if s.question.kind == askRecover {
		s.question.twist = pick(r, noTwist, oldDisk, oneBrokerAhead, aheadAndDead, aheadAndStale, brokerDiverged)
	}
	asksAuto := s.question.kind == askBoot || s.question.kind == askRestart
	s.shape.tiered = asksAuto && s.shape.replicas == 1 && oneIn(r, 2)
	node := pick(r, ids...)
	for range pick(r, 0, 1, 1, 2, 2, 2, 3, 3, 3, 3) {
		if !oneIn(r, 3) { // some faults need two accidents on one node
			node = pick(r, ids...)
		}
		a := accident{
			kind:    pick(r, likelyAccidents[s.question.kind]...),
			node:    node,
			disk:    r.IntN(6),
			api:     pick(r, refusable...),
			variant: oneIn(r, 3),
			settles: !oneIn(r, 3),
		}
		if a.kind == replicaRemoved && oneIn(r, 2) { // a broker that does not start tempts its operator to delete files
			s.accidents = append(s.accidents, accident{kind: startFailed, node: node, variant: a.variant})
		}
		s.accidents = append(s.accidents, a)
	}
	return s
}

// newProductionScenario hits all brokers of a common cluster, in any order. Random accidents would seldom do that.
func newProductionScenario(r *rand.Rand) scenario {
	s := scenario{question: question{kind: askBoot}, shape: shape{
		voters: 3, static: oneIn(r, 2), combined: oneIn(r, 2), replicas: 3, dataDisks: pick(r, 1, 1, 2),
		separateMetadata: oneIn(r, 4), minISR: 2, minISRFrom: pick(r, inFiles, forCluster), kafka39: oneIn(r, 3),
	}}
	s.shape.elr = !s.shape.kafka39 && !oneIn(r, 4)
	if !s.shape.combined {
		s.shape.brokers = 3
	}
	brokers := s.shape.brokerIDs()
	r.Shuffle(len(brokers), func(i, j int) { brokers[i], brokers[j] = brokers[j], brokers[i] })
	if oneIn(r, 3) || *onlyRecover {
		s.question = question{
			kind: askRecover, node: int32(r.IntN(3)), disaster: pick(r, hostsGone, hostsGone, disksGone, restartedEmpty),
		}
		brokers = brokers[:r.IntN(4)]
	}
	for _, id := range brokers {
		s.accidents = append(s.accidents, accident{
			kind: pick(r, machineLost, machineLost, diskLost, diskLost, diskUnmounted, hostDead, nodeKilled, nodeKilled,
				nodeRestarted),
			node: id, disk: r.IntN(6), variant: oneIn(r, 3), settles: oneIn(r, 2),
		})
	}
	return s
}

func newShape(r *rand.Rand) shape {
	s := shape{
		voters:           pick(r, 1, 2, 3, 3, 3, 4, 5),
		static:           oneIn(r, 2),
		combined:         oneIn(r, 2),
		replicas:         pick(r, 1, 2, 2, 3, 3, 4),
		dataDisks:        pick(r, 1, 2),
		separateMetadata: oneIn(r, 3),
		minISRFrom:       pick(r, inFiles, forTopic, forCluster, forBrokers),
		kafka39:          oneIn(r, 4),
	}
	s.minISR = 1 + r.IntN(s.replicas)
	s.elr = !s.kafka39 && s.minISRFrom != forBrokers && oneIn(r, 2)
	s.brokers = s.replicas
	if s.combined {
		s.brokers = max(s.replicas-s.voters, r.IntN(2))
	}
	if oneIn(r, 2) {
		s.strictBroker = pick(r, s.brokerIDs()...)
	}
	return s
}

func (s shape) brokerIDs() []int32 {
	if s.combined {
		return s.nodeIDs()
	}
	return s.nodeIDs()[s.voters:]
}

func (s shape) nodeIDs() (ids []int32) {
	for i := range int32(s.voters) {
		ids = append(ids, 1+i)
	}
	for i := range int32(s.brokers) {
		ids = append(ids, firstBroker+i)
	}
	return ids
}

// likelyAccidents has the accidents for each question. One that is listed twice is twice as likely.
var likelyAccidents = map[questionKind][]accidentKind{
	askBootstrap: {hostDead, diskUnmounted, refused, ignored, nameFails},
	askBoot: {
		diskLost, diskLost, diskLost, diskDropped, diskDropped, diskUnmounted, logCorrupt, logRemoved, listEdited,
		listEdited, idCopied, hostDead, hostDead, hostDead, nodeDeaf, nodeStale, powerCut, votersLost, refused, ignored,
		machineLost, nameFails, replicaRemoved, replicaRemoved, topicRecreated, reassignedAndBack,
		oldSnapshotLost, fileFaulty, fileFaulty, kafkaUpgraded, kafkaUpgraded, kafkaUpgraded, startFailed,
		dataDiskGone, dataDiskGone, topicIDRemoved, topicIDRemoved, filesRemoved, filesRemoved, segmentsRemoved,
		lineErased,
	},
	askRestart: {
		topicRecreated, topicRecreated, reassignedAndBack, reassignedAndBack, nodeRestarted, nodeKilled, oldSnapshotLost,
		kafkaUpgraded, kafkaUpgraded, kafkaUpgraded, startFailed, startFailed,
	},
	askCanStop: {
		hostDead, hostDead, nodeDeaf, nodeDeaf, nodeStale, nodeStale, nodeRestarted, diskLost, refused, refused, ignored,
		followersLag, followersLag, nameFails,
	},
	askHealth: {hostDead, nodeDeaf, nodeDeaf, nodeStale, nodeRestarted, idCopied, refused, ignored, nameFails},
	askRecover: {
		hostDead, hostDead, nodeStale, nodeStale, nodeStale, diskLost, logCorrupt, logRemoved, nodeRestarted, nameFails,
	},
}

var refusable = []kmsg.Key{
	kmsg.Fetch, kmsg.DescribeQuorum, kmsg.DescribeCluster, kmsg.DescribeConfigs, kmsg.DescribeConfigs, kmsg.DescribeACLs,
	kmsg.Metadata,
}
