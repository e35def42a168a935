package snapshot

import "kstorage/internal/record"

// These functions return values for Writer.Append, which refuses texts of more than 32767 bytes.

// FeatureLevel returns a FeatureLevelRecord of version 0, which finalizes the feature at level (KIP-778).
func FeatureLevel(name string, level int16) []byte {
	return encode(&record.FeatureLevel{Name: name, FeatureLevel: level})
}

// ScramCredential returns a UserScramCredentialRecord of version 0, the credential of a user (KIP-900). The mechanism
// is 1 for SCRAM-SHA-256 and 2 for SCRAM-SHA-512.
func ScramCredential(user string, mechanism int8, salt, storedKey, serverKey []byte, rounds int32) []byte {
	return encode(&record.UserScramCredential{
		Name: user, Mechanism: mechanism, Salt: salt, StoredKey: storedKey, ServerKey: serverKey,
		Iterations: rounds,
	})
}

// ClusterID returns a ClusterIdRecord of version 0 (KIP-1262). Apache Kafka 4.4 cannot read it.
func ClusterID(id string) []byte {
	return encode(&record.ClusterID{ClusterID: id})
}

func encode(r record.Record) []byte {
	// The only possible error is a text of more than 32767 bytes. Writer.Append reports it, because it decodes the value.
	value, _ := r.AppendValue(nil)
	return value
}
