package features

// The commands do not use the names in this file. Programs that import the package do.

// LatestProduction is the newest stable level. Apache Kafka cannot read it: see LatestKafka.
const LatestProduction = KIP1262
