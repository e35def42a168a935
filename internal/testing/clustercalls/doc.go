// Package clustercalls tests each command that talks to a cluster, as a process and against real controllers: under our
// names and Kafka's, with and without ClusterIdRecord, and through a port that is open, late, or closes connections.
//
// To compare with another release, pass the directory of its programs:
//
//	go test ./internal/testing/clustercalls -programs=DIR
package clustercalls
