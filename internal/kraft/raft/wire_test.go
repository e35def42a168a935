package raft_test

// replays has an entry for each run of each recorded process, seen from its side. wire_replay_test.go explains the
// steps.
//
// Where this core differs from Kafka 4.4.0 on purpose, the replays allow for it:
//   - The leader counts only what its fsync covers, because an acknowledged record must survive a power loss. Kafka's
//     leader counts its whole log, so with one voter the response that brings a record already counts it, while ours
//     still has the previous high watermark. In the replays the Fetch comes after the fsync, and the bytes are the
//     same.
//   - After a response with error 6 or 74 that brings nothing new, Kafka asks the same node again at once: 40 Fetches
//     in 200 ms. This core waits for the retry backoff and asks a bootstrap server. The step pick chooses which one,
//     and the bytes are the same.
//   - If the connection to the leader breaks, Kafka waits for the fetch timer, 2 s. This core reconnects once, at once.
//     So the replays have the step failed twice.
//   - If the new connection is refused, this core sends an early pre-vote (testdata/refused.txtar). The replays leave
//     that out: they follow Kafka's timers.
//   - Kafka delays appends by 25 ms (linger). This node appends as soon as the disk is idle. The bytes are the same.
//   - In both, a shutdown ends when the leader is known, or after 5 s. This core then sends nothing more, so the last
//     response is the last frame.
//   - Because of a bug, Kafka sends the top-level error -1 for any partition error of a FetchSnapshot. This core sends
//     the partition error, with empty bytes (TestWireProbes).
//   - Error messages are our own, but the codes are equal (TestWireProbes).
var replays = []replay{
	{
		title: "elects a leader, upgrades, takes over when it is killed, stops", trace: "static", node: "1",
		bootstrap: []string{"1", "2", "3"}, static: []string{"1", "2", "3"},
		steps: "static-1",
	},
	{
		title: "is elected, upgrades, is killed", trace: "static", node: "2",
		bootstrap: []string{"1", "2", "3"}, static: []string{"1", "2", "3"},
		steps: "static-2",
	},
	{
		title: "restarts, is elected, stops", trace: "static", node: "2",
		bootstrap: []string{"1", "2", "3"}, static: []string{"1", "2", "3"},
		disk: "leader to=28 upgrade=1,2,3 to=42", epoch: 1, leader: 2,
		steps: "static-2-again",
	},
	{
		title: "follows three leaders, is elected, stops", trace: "static", node: "3",
		bootstrap: []string{"1", "2", "3"}, static: []string{"1", "2", "3"},
		steps: "static-3",
	},
	{
		title: "begins with a snapshot", trace: "static", node: "10", broker: true,
		bootstrap: []string{"1", "2", "3"},
		steps:     "static-10",
	},
	{
		title: "leads alone, adds and removes voters, is killed", trace: "dynamic", node: "1",
		bootstrap: []string{"1"}, zero: []string{"1"},
		steps: "dynamic-1",
	},
	{
		title: "restarts, follows, is elected", trace: "dynamic", node: "1",
		bootstrap: []string{"1", "2"}, zero: []string{"1"},
		disk: "start=1 to=38 voters=1,2 to=63 voters=1,2,3 to=91 voters=1,2 to=95", epoch: 1, leader: 1,
		steps: "dynamic-1-again",
	},
	{
		title: "joins, waits for its leader, is elected, stops", trace: "dynamic", node: "2",
		bootstrap: []string{"1"}, zero: []string{}, autoJoin: true,
		steps: "dynamic-2",
	},
	{
		title: "observes, is added and removed", trace: "dynamic", node: "3",
		bootstrap: []string{"1"}, zero: []string{},
		steps: "dynamic-3",
	},
	{
		title: "joins as a broker", trace: "dynamic", node: "10", broker: true,
		bootstrap: []string{"1"},
		steps:     "dynamic-10",
	},
	{
		title: "leads, a voter's disk is replaced, check quorum, is elected again", trace: "dynamic2", node: "1",
		bootstrap: []string{"1", "2", "3"}, zero: []string{"1", "2", "3old"},
		steps: "dynamic2-1",
	},
	{
		title: "follows", trace: "dynamic2", node: "2",
		bootstrap: []string{"1"}, zero: []string{"1", "2", "3old"},
		disk: "start=1,2,3old to=38", epoch: 1, leader: 1,
		steps: "dynamic2-2",
	},
	{
		title: "moves to another port, is frozen", trace: "dynamic2", node: "2moved",
		bootstrap: []string{"1"}, zero: []string{"1", "2", "3old"},
		disk: "start=1,2,3old to=45 voters=1,2 voters=1,2,3 to=64", epoch: 1, leader: 1,
		steps: "dynamic2-2moved",
	},
	{
		title: "has a new disk, is frozen", trace: "dynamic2", node: "3",
		bootstrap: []string{"1"}, zero: []string{}, autoJoin: true,
		steps: "dynamic2-3",
	},
}
