package features

import "testing"

func TestSupports(t *testing.T) {
	const unstable = int16(latestKafkaUnstable)
	metadata := func(max int16) Range { return Range{MetadataVersionName, 7, max} }
	own := Range{ClusterIDName, 0, 1}
	for _, tt := range []struct {
		name   string
		ranges []Range
		level  Level
		want   bool
	}{
		{"the newest level of Apache Kafka", Claims(false), Level{MetadataVersionName, int16(LatestKafka)}, true},
		{"the next level, which is not stable", Claims(false), Level{MetadataVersionName, int16(LatestKafka) + 1}, false},
		{"with unstable levels, the highest", Claims(true), Level{MetadataVersionName, unstable}, true},
		{"a level of Apache Kafka to come", Claims(true), Level{MetadataVersionName, unstable + 1}, false},
		{"our level", Claims(false), Level{MetadataVersionName, 1262}, true},
		{"our level on Apache Kafka", []Range{metadata(33)}, Level{MetadataVersionName, 1262}, false},
		{"our level, in the range of metadata.version", []Range{metadata(32767)}, Level{MetadataVersionName, 1262}, false},
		{"our level, the feature alone counts", []Range{own, metadata(7)}, Level{MetadataVersionName, 1262}, true},
		{"our level, known no more", []Range{{ClusterIDName, 0, 0}, metadata(33)}, Level{MetadataVersionName, 1262}, false},
		{"a feature that is not named, off", nil, Level{"group.version", 0}, true},
		{"a feature that is not named", nil, Level{"group.version", 1}, false},
		{"our number for another feature", Claims(false), Level{"group.version", 1262}, false},
		{"below the range", []Range{metadata(33)}, Level{MetadataVersionName, 6}, false},
	} {
		if got := Supports(tt.ranges, tt.level); got != tt.want {
			t.Errorf("%s: %v", tt.name, got)
		}
	}
}

// Levels are not ordered by number: what follows 4.4-IV2 in Apache Kafka is no part of 4.4-KIP1262.
func TestIncludes(t *testing.T) {
	for _, tt := range []struct {
		v, other MetadataVersion
		want     bool
	}{
		{33, 33, true}, {33, 7, true}, {33, 34, false}, {34, 33, true},
		{KIP1262, KIP1262, true}, {KIP1262, 33, true}, {KIP1262, 7, true}, {KIP1262, 34, false}, {KIP1262, 35, false},
		{33, KIP1262, false}, {34, KIP1262, false}, {latestKafkaUnstable + 1, 7, false}, {0, 7, false}, {7, 0, true},
	} {
		if got := tt.v.Includes(tt.other); got != tt.want {
			t.Errorf("%v includes %v: %v", tt.v, tt.other, got)
		}
		l, other := Level{MetadataVersionName, int16(tt.v)}, Level{MetadataVersionName, int16(tt.other)}
		if got := l.Includes(other); got != tt.want {
			t.Errorf("%v includes %v: %v", l, other, got)
		}
	}
}
