// Package age serves the tests of a controller that has run for a long time. It has their workload, their bounds on
// leaks, and a metadata log that begins at a high offset.
//
//	TestYear             this package    a year on fake time, with bounds on leaks
//	TestAge              interop         real processes and Kafka brokers under churn, with bounds on leaks; make age
//	TestHighOffsets      this package    nodes and tools, while the offsets pass 2^31 and 2^32
//	TestKafkaHighOffsets interop         Kafka's broker, controller and tools on such a log
//
// The tests of leaks work in rounds. Each round creates as much as it deletes, so the metadata keeps its size, and
// whatever grows with the rounds is a leak. Slopes are measured against rounds, not time, so that they do not depend on
// the speed of the machine.
package age
