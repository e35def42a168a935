// Package clustercalls tests each command that talks to a cluster, as a process and against real controllers: under our
// names and Kafka's, with and without ClusterIdRecord, and through a port that is open, late, or closes connections.
// TestTunnel reaches the cluster only through a tunnel, also beside another cluster at the advertised addresses.
// TestNewerKafka runs the commands beside the jar, the levels and the records of a release that they do not know.
// TestKinds checks the kind of the errors of all commands, and TestRetryExample the script that acts on it.
//
// To compare with another release, pass the directory of its programs:
//
//	go test ./internal/testing/clustercalls -programs=DIR
package clustercalls
