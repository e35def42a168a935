package features

// The commands do not use the names in this file. Programs that import the package do.

// LatestProduction is KIP1262, and keeps that value. Apache Kafka cannot read it: see LatestKafka.
const LatestProduction = KIP1262
