package features

import "slices"

// ClusterIDName is the feature by which a node announces how many levels with the cluster id it knows: the range 0 to 1
// means KIP1262. No cluster finalizes the feature. A range of metadata.version cannot express that: a Kafka controller
// would take 7 to 1262 as a promise to know all levels in between.
const ClusterIDName = "kstorage.cluster.id"

// Range is the range of levels of a feature that a node supports. Nodes claim ranges when they register and in
// ApiVersions responses.
type Range struct {
	Name     string
	Min, Max int16
}

// Claims returns what a node with the levels of this package claims, metadata.version first. Unstable levels are among
// them if unstable is true.
func Claims(unstable bool) []Range {
	claims := []Range{
		{MetadataVersionName, int16(Minimum), int16(NewestRelease().DefaultVersion(unstable))},
		{ClusterIDName, 0, int16(len(clusterIDLevels))},
	}
	for _, f := range registry {
		if highest := f.highestLevel(unstable); highest > 0 { // Kafka does not name the others either
			claims = append(claims, Range{f.name, 0, highest})
		}
	}
	return claims
}

// Supports reports whether a node that claims ranges supports level l. A feature that it does not name is one that it
// supports at level 0 alone.
func Supports(ranges []Range, l Level) bool {
	if v := MetadataVersion(l.Level); l.Name == MetadataVersionName && v.SupportsClusterID() {
		l = Level{ClusterIDName, int16(v-KIP1262) + 1}
	}
	r := RangeOf(ranges, l.Name)
	return r.Min <= l.Level && l.Level <= r.Max
}

// RangeOf returns the range of a feature in ranges, 0 to 0 if they do not name it.
func RangeOf(ranges []Range, name string) Range {
	if i := slices.IndexFunc(ranges, func(r Range) bool { return r.Name == name }); i >= 0 {
		return ranges[i]
	}
	return Range{Name: name}
}
