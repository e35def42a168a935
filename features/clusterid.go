package features

// clusterIDLevel is a level that Apache Kafka lacks: the highest stable level of a release, and ClusterIdRecord.
type clusterIDLevel struct {
	level MetadataVersion
	name  string
	base  MetadataVersion // the same without the record
}

// clusterIDLevels has a row for each release from 4.4 on. The numbers count up from KIP1262, and each level includes
// those before it. A node that knows n rows announces the range 0 to n of ClusterIDName.
var clusterIDLevels = []clusterIDLevel{
	{KIP1262, "4.4-KIP1262", BaseOfKIP1262},
}

// SupportsClusterID reports whether the cluster's metadata includes its id (KIP-1262). At such a level nodes can be
// formatted without a cluster id.
func (v MetadataVersion) SupportsClusterID() bool {
	return v >= KIP1262 && int(v-KIP1262) < len(clusterIDLevels)
}

// WithClusterID returns the lowest level that includes v and supports the cluster id, such as 4.4-KIP1262 for 4.4-IV2
// and for 4.0-IV3. It returns 0 if v is not a stable level.
func (v MetadataVersion) WithClusterID() MetadataVersion {
	for _, own := range clusterIDLevels {
		if v.Production() && own.level.Includes(v) {
			return own.level
		}
	}
	return 0
}

// WithoutClusterID returns the level of Apache Kafka to which v adds the cluster id, such as 4.4-IV2 for 4.4-KIP1262.
// It returns v if that does not support the cluster id.
func (v MetadataVersion) WithoutClusterID() MetadataVersion {
	if !v.SupportsClusterID() {
		return v
	}
	return clusterIDLevels[v-KIP1262].base
}

// DropsClusterID reports whether going from v to next only removes the cluster id from the metadata, as the downgrade
// from 4.4-KIP1262 to 4.4-IV2 does. That loses nothing, because every node has the id on disk.
func (v MetadataVersion) DropsClusterID(next MetadataVersion) bool {
	return v.SupportsClusterID() && next == v.WithoutClusterID()
}
