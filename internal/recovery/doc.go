// Package recovery examines copies of the metadata log, and recovers a cluster that has lost a majority of its
// controllers.
//
// # Survey
//
// Every controller and broker has a copy, which package storedlog reads. The furthest copy is the longest one with the
// highest epoch. A longer log of an older epoch has diverged, and its node would truncate it.
//
// No copy proves that it is current, not even those of a majority of the voters: any of them may be a backup. So every
// recovery asks for the copies of the brokers, and assumes that records are lost.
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
// The end offset of the snapshot is one higher than that of the copy. It decides what running brokers do:
//
//   - One with the same records as the copy, or fewer, loads the snapshot, with the raised epochs of its partitions.
//   - One with a single record more keeps that, and the old epochs, until it restarts.
//   - One with more records than that stops at once. With a higher end offset it would load the snapshot, too, and
//     delete the topics that the snapshot lacks.
package recovery
