// Package monitor serves the state of a running node over HTTP, for Prometheus, for health checks and for people. It is
// read-only and shows no secrets. An Access adds TLS, and can require a password or a certificate for the metrics and
// the page.
//
//	/metrics  metrics in the text format of Prometheus, version 0.0.4
//	/healthz  200 while the loops of the node respond, else 503 with the reason
//	/readyz   200 when the node is ready, else 503; with what it waits for, unless the page is protected
//	/         a status page that reloads itself; /?reload=off does not
//
// Metrics have the names of Apache Kafka 4.4, as converted by the example rules for KRaft of Prometheus' JMX exporter,
// and in lower case:
//
//	kafka.server:type=raft-metrics, current-leader
//	    kafka_server_raft_metrics_current_leader
//	kafka.server:type=raft-metrics, current-state: leader
//	    kafka_server_raft_metrics_current_state_info{state="leader"}
//	kafka.server:type=broker-metadata-metrics, last-applied-record-offset
//	    kafka_server_broker_metadata_metrics_last_applied_record_offset
//	kafka.controller:type=KafkaController,name=ActiveControllerCount, Value
//	    kafka_controller_kafkacontroller_activecontrollercount
//
// They also have Kafka's values: -1 if a value is unknown, NaN for the average of no values. Latencies and rates cover
// the last 30 to 60 seconds. Metrics that need topics are left out, as are those about Kafka's own threads. There are
// also the usual metrics of a process, and some that only kstorage has:
//
//	kstorage_node_info{version,node_id,roles,cluster_id} 1
//	kstorage_ready                                       1 or 0, as /readyz
//	kstorage_quorum_voters_up                            on the leader
//	kstorage_quorum_replica_lag{replica_id,directory_id,voter}, on the leader
//
// Any client can connect, so none may keep others out: above a few connections, a new one evicts an old one.
//
// Between requests, a node with a Server only measures latencies and rates of the quorum (Meter) and keeps the last
// lines of its log (Events). A node without a Server does neither.
package monitor
