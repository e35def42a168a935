package features

// The commands do not use the names in this file. Programs that import the package do.

// LatestProduction is KIP1262, and keeps that value.
//
// Deprecated: Apache Kafka cannot read this level. Use [LatestKafka] for one that it can read, or else [KIP1262].
const LatestProduction = KIP1262
