// Package recovery examines copies of the metadata log, and recovers a cluster that has lost most of its controllers.
//
// # Survey
//
// Read opens a copy as a starting node would, but on a file system that keeps nothing (see readOnlyFS). So it has the
// same rules about torn tails, epochs and snapshots, repairs what they repair, and leaves the files as they are. A node
// may run on them meanwhile.
//
// Every node has a copy: controllers and brokers. The one that has got furthest is that with the highest epoch, and
// among those the longest. A longer log of an older epoch is a branch that the cluster has given up.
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
// the only voter. A node that finds a snapshot of a later epoch than its log drops the log and goes on from there. So
// do all that fetch from it, Apache Kafka's nodes too. Until the first start, removing the file undoes everything.
//
// The end offset of the snapshot is one higher than that of the copy. It decides what running brokers do:
//
//   - One with the same records as the copy, or fewer, loads the snapshot, with the raised epochs of its partitions.
//   - One with a single record more keeps that, and the old epochs, until it restarts.
//   - One with more records than that stops at once. With a higher end offset it would load the snapshot, too, and
//     delete the topics that the snapshot lacks.
package recovery
