// Package client queries and changes a running cluster, for kfeatures and `kstorage quorum`. These are drop-in
// replacements for kafka-features (KIP-584, KIP-778, KIP-1022) and kafka-metadata-quorum (KIP-836, KIP-853). It also
// fetches the metadata for `kstorage backup`, and the view of the cluster that package health judges: see Survey.
//
// A Cluster has the connections and the timeout. Its parts each ask for one thing: Features, Quorum, Voters,
// Registrations, Elections and Log. Package remote sends their requests, and classifies the failures.
//
//	bootstrap addresses --DescribeCluster--> the node that is responsible for the cluster --> the request
//
// The client tries the bootstrap addresses in order until one responds. If they are controllers (KIP-919), the response
// has the address of the active controller, and the request goes there. If they are brokers, the request goes to the
// broker that responded, which forwards it to the active controller. An address that the cluster names may lead to
// another cluster, so the client sees the cluster id there first: see remote.Member.
//
// An attempt only says what has happened. retry_policy.go alone decides whether another attempt follows, and retry.go
// has the loop. If a change of the voters ends with an error, the voter set decides whether the change was made.
//
// Settings come from the properties file of a Java client. Package security reads those for TLS and SASL. Other Java
// classes and config providers than Kafka's own are not supported: a file that needs one to secure a connection is
// refused.
//
// Errors are *problem.Problem, joined with errors.Join if there are several. An error that a server sent wraps the
// *kerr.Error of its code. No error contains a secret.
package client
