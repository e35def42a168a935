package features

// The commands do not use the names in this file. Programs that import the package do.

// LatestProduction is the newest stable level. Apache Kafka cannot read it: see LatestKafka.
const LatestProduction = KIP1262

// SupportsControllerRegistration reports whether controllers register with the active one (KIP-919, 3.7-IV0).
func (v MetadataVersion) SupportsControllerRegistration() bool { return v.Includes(15) }

// SupportsCordonedDirectories reports whether brokers can cordon log directories (KIP-1066, 4.3-IV0).
func (v MetadataVersion) SupportsCordonedDirectories() bool { return v.Includes(30) }
