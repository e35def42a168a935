// Package sim is a deterministic simulation of whole clusters. It runs the node's real runtime (package replica), with
// its consensus core, log and active controller, on disks that crash, a network that loses packets, and clocks that
// jump. It is for tests only.
//
// # The world
//
// A world has a clock, a queue of events ordered by time, and one source of randomness. Everything that happens is an
// event, and nothing runs in parallel. So the seed determines the whole run: ids, delays, faults and jitter. Without
// -once, each run is made twice, and the two traces (hashes of all inputs and effects of all cores) must be equal.
//
//	world       clock, events, randomness; clients; the end of the faults, and the progress required after it
//	scenario    the kind of cluster, and its faults
//	network     delays, losses, duplicates, partitions, refused connections
//	machine     a computer: disk (crashdisk), directory, addresses; start and crash
//	slowdisk    disks on which every fsync is slow, also those for which the node waits
//	process     a node on a machine: the host of its consensus side
//	metadata    the host of its metadata side, which lags behind
//	broker      a Kafka broker: registers, sends heartbeats, changes ISRs, loses directories, shuts down
//	crashes     reports crashes of brokers, mostly false ones, and checks the early fencings
//	clients     write, create, delete, reassign, upgrade and downgrade
//	history     replays the committed log, and compares views and snapshots with it
//	responses   checks what the active controller acknowledges
//	decisions   checks each record of the active controller
//	checker     checks Raft's guarantees after every event
//	tamper      plants bugs from outside, to test the checker
//
// # What is checked
//
// All the time:
//   - Each epoch has one leader, according to every node. Each directory has one vote in each epoch, even across
//     restarts.
//   - Epochs and high watermarks never decrease, epochs not even across restarts.
//   - Logs that have a batch in common are equal up to it. A new leader has everything that was ever committed.
//   - What is below a high watermark is on the disks of a majority of the voters. Only a leader of that epoch counts
//     it.
//   - Committed batches never change and are never truncated. Snapshots contain only what is committed.
//   - Voter sets change by one voter at a time, and only when the set before is committed.
//   - No voter gets the address of another node.
//   - All nodes apply the same records and reach the same image. The image has a cluster id exactly if its level has
//     cluster ids, and the id never changes ("Cluster ids" in docs/design.md).
//   - A voter with a cluster id never votes for a node that would bootstrap the cluster without one. The voters that
//     must stop because they were formatted differently from the cluster are a minority.
//   - A log that is opened has everything that was synced, and nothing that was not written.
//   - Each request gets one response. What a response acknowledges is committed.
//   - A partition's leader comes from the ISR or the eligible replicas, unless an unclean election was allowed.
//   - Epochs of brokers and partitions never go back. No producer id is handed out twice.
//   - A broker whose heartbeats arrive is not fenced, except for one broker in each session timeout, on false evidence
//     of a crash.
//   - An early fencing leaves each replicated partition two ISR members that have outlived the evidence.
//   - A node is ready only when it has caught up.
//   - Recent records are retained. A node that has finished a downgrade has no file that Kafka cannot read.
//   - A static voter that has lost its disk doesn't vote again where it has voted. An unformatted one is not refused if
//     it never had another disk, and doesn't bootstrap a cluster if a formatted one can.
//
// At the end, after the faults: all nodes follow one leader, appends are acknowledged, all nodes have applied the same
// records, including every acknowledged append, and each request has its response. All brokers are active, and every
// partition that can have a leader has one. If all machines lost power at once, a majority of the disks would still
// have everything.
//
// On slow disks, the tests also limit the time without a commit. With -v they print it, for -gap-seeds seeds.
//
// # Left out
//
// Data corruption on disk, disks that lie about fsync, malicious nodes, and monotonic clocks that go back.
package sim
