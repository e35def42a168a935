package sim

// scenario is a kind of cluster and the faults that it must survive.
type scenario struct {
	name          string
	voters        []int   // one of these numbers
	observers     int     // the most observers of a cluster
	mixed         bool    // the voters are formatted in different ways
	static        float64 // share of clusters that start with kraft.version 0
	quick         float64 // share with short timeouts: more elections, and more split votes
	autoJoin      float64 // share of controllers with auto-join
	appendEvery   micros
	snapshotBytes int64 // of log between snapshots; 0: never
	brokers       int
	splits        float64 // share of full batches after which the leader resigns
	slowDisks     float64 // share of clusters with fsyncs that take seconds
	startFaults   float64 // share of starts during which the disk fails
	deleteState   float64 // share of starts before which quorum-state is deleted
	barrierFaults float64 // share of barriers after which the process crashes
	unformatted   float64 // share of static voters that start unformatted
	lostDisks     float64 // share of votes and first acknowledgements after which their sender loses its disk
	faultsUntil   micros
	loss          float64 // share of packets; also for duplicates, delays and corruption
	faults        []fault
	prepare       func(*world) // changes the cluster before its nodes start; may be nil
}

// fault is a fault that is repeated.
type fault struct {
	every micros // on average
	make  func(*world)
}

// scenarios are the scenarios that TestSim runs.
var scenarios = []*scenario{
	base("calm"),
	base("partition", fault{3 * second, partition}),
	base("loss", fault{5 * second, reset}, fault{10 * second, partition}).with(func(s *scenario) { s.loss = 0.05 }),
	base("refuse", fault{2 * second, reset}, fault{5 * second, refuse}),
	base("storm",
		fault{700 * millisecond, partition}, fault{4 * second, kill}, fault{4 * second, losePower},
	).with(func(s *scenario) {
		s.voters = []int{3, 5}
		s.appendEvery = 40 * millisecond
	}),
	base("election",
		fault{second, killLeader}, fault{second, hangDisk}, fault{2 * second, partition},
	).with(func(s *scenario) {
		s.voters = []int{3, 5, 5}
		s.quick = 1
		s.slowDisks = 1
		s.appendEvery = 300 * millisecond
		s.barrierFaults = 0.1
		s.loss = 0.06
		s.faultsUntil = 15 * second
	}),
	base("churn",
		fault{600 * millisecond, changeVoters}, fault{1200 * millisecond, partition}, fault{4 * second, losePower},
	).with(dynamic).with(func(s *scenario) {
		s.voters = []int{2, 3, 4}
		s.autoJoin = 0.3
		s.barrierFaults = 0.01
	}),
	base("bootstrap",
		fault{2 * second, partition}, fault{2 * second, kill}, fault{4 * second, losePower},
	).with(func(s *scenario) {
		s.voters = []int{3, 3, 5}
		s.observers = 0
		s.mixed = true
		s.faultsUntil = 10 * second
	}),
	base("other-cluster", fault{500 * millisecond, otherClusterRequest}, fault{5 * second, losePower}),
	base("forgers",
		fault{50 * millisecond, forge}, fault{3 * second, kill}, fault{3 * second, partition}, fault{5 * second, losePower},
	),
	base("crash",
		fault{4 * second, kill}, fault{4 * second, losePower}, fault{30 * second, blackout},
	).with(func(s *scenario) { s.deleteState = 0.1 }),
	base("disk",
		fault{3 * second, failDisk}, fault{3 * second, crashDisk},
	).with(func(s *scenario) { s.startFaults = 0.2 }),
	base("slow",
		fault{8 * second, slowDown}, fault{12 * second, killLeader}, fault{12 * second, partition},
		fault{12 * second, losePower}, fault{15 * second, resign}, fault{10 * second, changeVoters},
	).with(func(s *scenario) {
		s.voters = []int{2, 3, 3, 5}
		s.slowDisks = 0
		s.appendEvery = 500 * millisecond
		s.barrierFaults = 0.01
		s.faultsUntil = 40 * second
	}),
	base("clock", fault{2 * second, pause}, fault{4 * second, jump}),
	base("single",
		fault{3 * second, kill}, fault{3 * second, losePower}, fault{5 * second, crashDisk},
	).with(func(s *scenario) {
		s.voters = []int{1}
		s.snapshotBytes = 3000
	}),
	base("shutdown", fault{4 * second, shutdown}, fault{6 * second, resign}, fault{8 * second, losePower}),
	base("members",
		fault{2 * second, changeVoters}, fault{6 * second, kill}, fault{8 * second, partition}, fault{20 * second, move},
	).with(dynamic),
	base("join",
		fault{3 * second, changeVoters}, fault{4 * second, losePower}, fault{6 * second, partition},
	).with(dynamic).with(func(s *scenario) {
		s.autoJoin = 0.7
	}),
	base("replace",
		fault{3 * second, replaceDisk}, fault{5 * second, changeVoters}, fault{5 * second, losePower},
	).with(dynamic).with(func(s *scenario) {
		s.autoJoin = 0.6
		s.snapshotBytes = 3000
	}),
	base("upgrade",
		fault{2 * second, upgrade}, fault{4 * second, losePower}, fault{5 * second, partition},
		fault{4 * second, changeVoters},
	).with(func(s *scenario) {
		s.static = 1
		s.observers = 2
	}),
	base("snapshot",
		fault{3 * second, replaceObserver}, fault{3 * second, partition}, fault{4 * second, losePower},
		fault{4 * second, kill}, fault{6 * second, crashDisk},
	).with(func(s *scenario) {
		s.observers = 2
		s.snapshotBytes = 900
		s.loss = 0.05
		s.appendEvery = 60 * millisecond
	}),
	base("unformatted",
		fault{2 * second, partition}, fault{2 * second, kill}, fault{4 * second, losePower}, fault{4 * second, hangDisk},
		fault{second / 4, splitVote},
	).with(unformatted).with(func(s *scenario) {
		s.unformatted = 1
		s.voters = []int{2, 3, 5, 5}
		s.quick = 1
		s.lostDisks = 0.1
	}),
	base("mixed",
		fault{2 * second, partition}, fault{2 * second, kill}, fault{4 * second, losePower}, fault{second / 4, splitVote},
	).with(unformatted).with(func(s *scenario) { s.unformatted = 0.3 }),
	base("lost",
		fault{second / 4, splitVote}, fault{4 * second, partition}, fault{4 * second, losePower},
	).with(unformatted).with(func(s *scenario) {
		s.voters = []int{3}
		s.quick = 0
		s.loss = 0
		s.barrierFaults = 0
		s.faultsUntil = 6 * second
	}),
	base("levels",
		fault{700 * millisecond, changeLevel}, fault{4 * second, partition}, fault{4 * second, kill},
		fault{4 * second, losePower}, fault{2 * second, crashDisk}, fault{5 * second, stallMetadata},
	).with(func(s *scenario) {
		s.snapshotBytes = 2000
		s.startFaults = 0.1
	}),
	base("brokers",
		fault{3 * second, crashBroker}, fault{5 * second, stopBroker}, fault{5 * second, loseDirectory},
		fault{6 * second, stallMetadata}, fault{6 * second, pause}, fault{15 * second, jump},
	).with(topics),
	base("evidence",
		fault{500 * millisecond, reportCrash}, fault{5 * second, crashBroker}, fault{8 * second, stopBroker},
		fault{10 * second, killLeader},
	).with(topics).with(func(s *scenario) { s.splits = 0.02 }),
	base("split", fault{second, fenceBroker}).with(topics).with(func(s *scenario) {
		s.splits = 0.2
		s.faultsUntil = 8 * second
	}),
	base("topics",
		fault{4 * second, crashBroker}, fault{6 * second, stopBroker}, fault{6 * second, loseDirectory},
		fault{5 * second, killLeader}, fault{6 * second, partition}, fault{6 * second, losePower},
		fault{8 * second, crashDisk}, fault{8 * second, stallMetadata}, fault{5 * second, changeVoters},
	).with(topics).with(func(s *scenario) {
		s.splits = 0.05
		s.loss = 0.01
		s.snapshotBytes = 5000
	}),
	base("everything",
		fault{4 * second, partition}, fault{8 * second, reset}, fault{15 * second, refuse}, fault{5 * second, kill},
		fault{5 * second, losePower}, fault{40 * second, blackout}, fault{10 * second, failDisk},
		fault{8 * second, crashDisk}, fault{8 * second, pause}, fault{10 * second, jump}, fault{15 * second, shutdown},
		fault{20 * second, resign}, fault{4 * second, changeVoters}, fault{10 * second, replaceDisk},
		fault{5 * second, upgrade}, fault{20 * second, move}, fault{8 * second, stallMetadata},
	).with(func(s *scenario) {
		s.loss = 0.02
		s.observers = 2
		s.autoJoin = 0.4
		s.startFaults = 0.05
		s.deleteState = 0.05
		s.snapshotBytes = 2250
		s.faultsUntil = 40 * second
	}),
}

func base(name string, faults ...fault) *scenario {
	return &scenario{
		name:        name,
		voters:      []int{1, 3, 3, 3, 5},
		observers:   1,
		static:      0.4,
		quick:       0.3,
		slowDisks:   0.3,
		appendEvery: 150 * millisecond,
		faultsUntil: 25 * second,
		faults:      faults,
	}
}

func (s *scenario) with(change func(*scenario)) *scenario {
	change(s)
	return s
}

func dynamic(s *scenario) {
	s.static = 0
	s.observers = 3
}

func topics(s *scenario) {
	s.voters = []int{1, 3, 3}
	s.brokers = 4
	s.slowDisks = 0.1
	s.appendEvery = second
	s.faults = append(s.faults, fault{400 * millisecond, changeTopics}, fault{3 * second, changeFeatures})
}

func unformatted(s *scenario) {
	s.voters = []int{2, 3, 3, 5}
	s.static = 1
	s.quick = 0.6
	s.barrierFaults = 0.05
	s.lostDisks = 0.2
	s.loss = 0.03
	s.faultsUntil = 12 * second
}
