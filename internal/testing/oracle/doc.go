// Package oracle compares our active controller with Apache Kafka's. It generates requests of brokers and clients,
// lets both controllers decide, and reports where they differ.
//
//	Traffic ──> request ──> Apache Kafka's controller ──> Step ──> Twin: our controller decides the same way
//	                        (a JVM: interop/kafkacontroller)  │
//	                                                          └──> recordings in testdata, which need no JVM
//
// A Traffic sees the metadata image, so that most of its requests are valid and some are not. Each step has its own
// seed, so a test can shrink a failure by leaving out steps.
package oracle
