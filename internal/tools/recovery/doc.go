// Package recovery examines copies of the metadata log, and recovers a cluster that has lost a majority of its
// controllers.
//
// # Survey
//
// Every controller and broker has a copy of the metadata log, which package storedlog reads. The furthest copy is the
// longest among those with the highest epoch. A longer log of an older epoch has diverged, and its node would truncate
// it.
//
// No copy proves that it is current, not even the copies of a majority of the voters, because any of them may have been
// restored from a backup. So every recovery checks the brokers too, and assumes that committed records are lost.
//
// For check, Survey.Judge also looks for signs of lost records that a start would accept.
//
// # Guards
//
// Command.Run gathers the evidence into Options, and Survey.Plan judges it without any IO:
//
//	guard                        evidence                                     gathered in  judged in
//	no other controller runs     connections to them, and their calls         probe.go     runningcontrollers.go
//	no broker has a leader       positions that stay the same                 listen.go    brokers.go
//	no broker has more metadata  its copy, or the position in its Fetch       listen.go    brokers.go
//	the copies have one history  checksums, and the epochs of the positions   copies.go    survey.go, brokers.go
//
// A broker without a leader keeps sending Fetch to each controller address. The request has the broker's position: the
// end offset of its log, and the epoch of its last record. So the command listens at the address of the stopped
// controller. It never responds to these requests, and so changes nothing in a broker.
//
// One Fetch is enough to forbid a recovery. To permit one, a broker must send the same position for a second, which
// shows that it has no leader. Beside silent machines its calls are far apart, so the command waits for a broker that
// runs until the timeout.
//
// # Recovery
//
// A recovery is one added file, a snapshot beside the old log:
//
//	__cluster_metadata-0/00000000000000001640-0001000005.checkpoint
//
// It has the state of the furthest copy, an epoch at least a million higher than any copy has seen, and this node as
// the only voter. A node that finds a snapshot of a later epoch than its log drops the log and loads the snapshot. So
// do the replicas that fetch from it, also Kafka's. Until the first start, removing the file undoes everything.
//
// An empty node gets its meta.properties after that file. Otherwise a crash could leave an empty log with the old
// cluster id, whose leader would make the brokers give up their topics.
//
// The end offset of the snapshot is one higher than that of the copy. That offset decides what running brokers do:
//
//   - A broker with the records of the copy, or fewer, loads the snapshot, with the raised epochs of its partitions.
//   - A broker with one more record keeps that record, and the old epochs, until it restarts.
//   - A broker with even more records stops at once. That is intended: if the snapshot ended later, this broker would
//     load it too, and delete the topics that the snapshot lacks.
package recovery
