// Package oracle compares our active controller with Apache Kafka's. It makes up what brokers and clients ask,
// lets both controllers decide, and says where they differ.
//
//	Traffic ──> request ──> Apache Kafka's controller ──> Step ──> Twin: our controller decides the same way
//	                        (a JVM: interop/kafkacontroller)  │
//	                                                          └──> recordings in testdata, which need no JVM
//
// A Traffic knows what its requests have done so far, so that most of them make sense and some do not. Each step of it
// has a seed of its own: a failure is made shorter by leaving out steps.
package oracle
