// Package client queries and changes a running cluster, for kfeatures and `kstorage quorum`. These are drop-in
// replacements for kafka-features (KIP-584, KIP-778, KIP-1022) and kafka-metadata-quorum (KIP-836, KIP-853). It also
// fetches the metadata for `kstorage backup`, and the view of the cluster that package health judges: see Survey.
//
// A Cluster has the connections and the timeout. Its parts each ask for one thing: Features, Quorum, Voters,
// Registrations, Elections and MetadataLog. Package remote sends their requests, and classifies the failures.
//
//	bootstrap addresses --DescribeCluster--> the node that is responsible for the cluster --> the request
//
// The client tries the bootstrap addresses in order until one responds. If they are controllers (KIP-919), the response
// has the address of the active controller, and the request goes there. If they are brokers, the request goes to the
// broker that responded, which forwards it to the active controller. An address that the cluster names may lead to
// another cluster, so the client sees the cluster id there first: see remote.Member.
//
// An attempt only says what has happened. retry_policy.go decides whether another attempt follows, and retry.go has
// that loop. Within an attempt, a few short loops poll one node, such as Quorum.watch. If a change of the voters ends
// with an error, the voter set decides whether the change was made.
//
// Settings come from the properties file of a Java client. Package security reads those for TLS and SASL. Other Java
// classes and config providers than Kafka's own are not supported: a file that needs one to secure a connection is
// refused.
//
// Errors are *problem.Problem, joined with errors.Join if there are several. An error that a server sent wraps the
// *kerr.Error of its code. No error contains a secret.
//
// # Files
//
//	cluster, settings, properties, address      the options of a Cluster
//	connections, discovery, members, node       reach a node; leader* find the active controller
//	request, change, retry*                     send a request, and repeat an attempt
//	exception, refusals, slowread, zookeeper    explain a failure
//	survey*, census, question                   gather a view, and have package health judge it
//	features*, levelchange, upgrade*, downgrade describe and change the levels
//	quorum*, voter*, controller, unregister*    describe and change the voters and the registrations
//	elections*, backup                          serve the commands elect and backup
//
// # The four waits for voters
//
//	surveyor.awaitRegistrations  before a plan, while a node runs a newer release than it has registered
//	PlanLatest                   makes new plans while only restarting voters block upgrade --latest
//	voterWait                    repeats an update that the leader refuses until it has heard from each voter
//	levelWait                    after an update, until each voter is listed (checkListed) and reports the levels
package client
