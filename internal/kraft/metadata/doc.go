// Package metadata models the state of the cluster that the metadata log describes (KIP-631). It replays records into
// an image, follows the committed log, and writes the image as a snapshot.
//
//	committed batches ──> Loader ──> published Image ──> cluster id, controller, broker, ApiVersions
//	snapshot          ──>   │                   │
//	                        │                   └──> WriteSnapshot (KIP-630)
//	                        └ open transaction: a clone that is published by EndTransaction, dropped by AbortTransaction
//
// An Image has typed values for what nodes act on: features, the cluster id (KIP-1262), the registrations of brokers
// and controllers, topics with their partitions, configurations, and ACLs. It keeps quotas, SCRAM credentials and
// delegation tokens as records, so that a snapshot loses nothing.
//
// A copy of an Image costs a microsecond, whatever its size. So each decision of the active controller has an image of
// its own.
//
// A Loader reads only committed data. It publishes an image after each part of the log, but never one from the middle
// of a metadata transaction (KIP-868). While a transaction is open, the published image is that of the record before
// BeginTransaction, and its Offset is the last stable offset. The active controller has an image of what it has written
// itself: the Loader takes that instead of replaying the log.
//
// Every published image has a cluster id exactly if its metadata.version supports ClusterIdRecord. A published cluster
// id never changes: the downgrade to 4.4-IV2 drops it, and only the same one may come back.
//
// A snapshot has its records in Kafka's order: features (metadata.version first), the cluster id, brokers, controllers,
// topics (each followed by its partitions), configurations, quotas, producer ids, ACLs, SCRAM credentials, and
// delegation tokens. metadata.version decides which versions the records have. Records of one kind are sorted by name
// or id. Unlike Kafka: there, the order within a kind is that of a hash map.
//
// A record that Kafka refuses, such as a change of a partition or broker that does not exist, is an error here too. The
// node must then stop, because its state would differ from that of the others. Only a TolerantLoader skips such
// records, and those of a newer Kafka. The guards of format --auto use it. For a formatted broker they use
// LoadBrokerView, which keeps only that broker's partitions.
//
// Left out: the records of the zero checkpoint, which only the leader of an empty log uses, and control records, which
// the consensus core reads.
package metadata
