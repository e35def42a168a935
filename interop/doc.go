// Package interop tests kstorage and kfeatures against real Apache Kafka. Kafka's tools and servers read what kstorage
// wrote, and kstorage reads what they wrote. kfeatures and kafka-features send the same requests to clusters of both.
//
//	make interop                                              all tests
//	go test -count=1 -tags interop ./interop -run TestRoll    one test
//
// The build tag keeps these tests out of `go test ./...`, which needs only Go. They need a JDK, version 17 or newer,
// and Maven until the jars are fetched. If one of them is missing, the tests fail and name it: a skipped interop test
// proves nothing. The longest scenarios and the repetitions run only with INTEROP_ALL: see package sweep.
//
// Maven fetches Kafka's jars with pom.xml, once per version, into the user's cache directory. Environment variables
// change the defaults:
//
//	INTEROP_KAFKA     the version of Kafka (default: the one in pom.xml). The tests expect what 4.4.0 does. Tests of
//	                  older releases choose their own.
//	INTEROP_ALL       1: also run the sweeps, such as every metadata.version from 3.3-IV3 to 4.4-IV2
//	INTEROP_CACHE     the directory for the jars, and for archives with which servers start faster (default: kstorage in
//	                  the user's cache directory)
//	INTEROP_KRB5      a directory with Debian's unpacked packages of MIT Kerberos (default: the installed programs)
//	INTEROP_KSTORAGE  the kstorage binary to test (default: built from cmd/kstorage)
//	INTEROP_KFEATURES the kfeatures binary to test (default: built from cmd/kfeatures)
//
// One JVM (java/InteropHost.java) runs all of Kafka's tools, another one clients that go on while nodes fail
// (java/Traffic.java). Each server, Kafka's or `kstorage start`, is a process group that ends with its test, and also
// when the test process disappears. This needs Linux, and so does the loopback address that each test process has to
// itself. No test sleeps: it waits for a line in a server's log, or polls until the response is right, always with a
// timeout. A test that fails prints the end of its servers' logs.
//
// # The harness
//
// The name of a test file in this directory begins with support_ if, and only if, the file has no test. TestMain does
// not count as one. All scenarios build on these files:
//
//	support_kafka_test.go       TestMain, which fetches the jars and builds the programs
//	support_node_test.go        writes a node's server.properties, and formats the node
//	support_host_test.go        runs Kafka's tools and ours
//	support_process_test.go     starts, awaits and stops a process
//	support_callback_test.go    runs a script that stops and starts the test's servers
//	support_start_host_test.go  runs nodes with Kafka or with kstorage, and waits for their quorum
//
// Each other support file serves a few scenarios. Most are named after them, as support_outage_cluster_test.go is after
// outage_test.go. The others run a third party's server (kdc, samba, keycloak), stand in for one (sidecar,
// simulated_broker), disturb a cluster (churn, leader_changes), or compare the tools (trial, deliberate, dump,
// quorum_tools).
//
// # A new scenario
//
// Add a file that is named after the scenario, and has the build tag interop. Begin as envelope_test.go does: its first
// lines format and start a kstorage controller and a Kafka broker.
//
// # Other packages
//
// Package kafkacontroller, in a subdirectory, compares the decisions of active controllers. Package examples runs the
// deployment examples. Package drill follows our advice after accidents. Command record writes testdata again.
// Package kafkajars starts every JVM, and package namespaces runs a test in Linux namespaces.
package interop
