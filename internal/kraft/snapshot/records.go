package snapshot

import "kstorage/internal/kraft/record"

// These functions return values for Writer.Append, which refuses texts of more than 32767 bytes.

// FeatureLevel returns a FeatureLevelRecord of version 0, which finalizes the feature at level (KIP-778).
func FeatureLevel(name string, level int16) []byte {
	return Encode(&record.FeatureLevel{Name: name, FeatureLevel: level})
}

// ClusterID returns a ClusterIdRecord of version 0 (KIP-1262). Apache Kafka 4.4 cannot read it.
func ClusterID(id string) []byte {
	return Encode(&record.ClusterID{ClusterID: id})
}

// Encode returns the value of any record.
func Encode(r record.Record) []byte {
	// The only possible error is a text of more than 32767 bytes. Writer.Append reports it, because it decodes the value.
	value, _ := r.AppendValue(nil)
	return value
}
