// Package recovery examines copies of the metadata log, and recovers a cluster that has lost a majority of its
// controllers.
//
// # Survey
//
// Every controller and broker has a copy, which package storedlog reads. The furthest copy is the longest one with the
// highest epoch. A longer log of an older epoch has diverged, and its node would truncate it.
//
// No copy proves that it is current, not even those of a majority of the voters: any of them may be a backup. So every
// recovery asks the brokers, and assumes that records are lost.
//
// # Guards
//
// Command.Run gathers the evidence into Options, and Survey.Plan judges it without any IO:
//
//	guard                        evidence                                     gathered in  judged in
//	no other controller runs     connections to them, and their calls         probe.go     guard.go
//	no broker has a leader       positions that stay the same                 listen.go    brokers.go
//	no broker has more metadata  its copy, or the position in its Fetch       listen.go    brokers.go
//	the copies have one history  checksums, and the epochs of the positions   copies.go    survey.go, brokers.go
//
// A broker without a leader keeps sending Fetch to each controller address. The request has the end offset of its log,
// and the epoch of its last record. So the command serves the address of the stopped controller. It never responds to
// these requests, and changes nothing in a broker. A position speaks against a recovery as soon as it is heard, and for
// one only after it has stayed the same for a while.
//
// # Recovery
//
// A recovery is one added file, a snapshot beside the old log:
//
//	__cluster_metadata-0/00000000000000001640-0001000005.checkpoint
//
// It has the state of the furthest copy, an epoch at least a million higher than any copy has seen, and this node as
// the only voter. A node that finds a snapshot of a later epoch than its log drops the log and continues there. So
// do the replicas that fetch from it, also Kafka's. Until the first start, removing the file undoes everything.
//
// An empty node gets its meta.properties after that file. Otherwise a crash could leave an empty log with the old
// cluster id, whose leader would make the brokers give up their topics.
//
// The end offset of the snapshot is one higher than that of the copy. It decides what running brokers do:
//
//   - One with the same records as the copy, or fewer, loads the snapshot, with the raised epochs of its partitions.
//   - One with a single record more keeps that, and the old epochs, until it restarts.
//   - One with more records than that stops at once. With a higher end offset it would load the snapshot, too, and
//     delete the topics that the snapshot lacks.
package recovery
