package record

import (
	"slices"
	"testing"
)

func TestFormat1(t *testing.T) {
	encode := func(r Record) string {
		value, err := r.AppendValue(nil)
		if err != nil {
			t.Fatal(err)
		}
		return string(value)
	}
	feature := func(name string, level int16) string { return encode(&FeatureLevel{Name: name, FeatureLevel: level}) }
	id, oldID := encode(&ClusterID{ClusterID: "ab"}), "\x01\x1e\x00\x03ab\x00"
	level, oldLevel, other := feature("metadata.version", 1262), feature("metadata.version", 35), feature("other", 35)

	for name, test := range map[string]struct{ stored, translated []string }{
		"both":                {[]string{oldLevel, other, oldID}, []string{level, other, id}},
		"the id first":        {[]string{oldID, oldLevel}, []string{id, level}},
		"level 35 alone":      {stored: []string{oldLevel}},
		"record 30 alone":     {stored: []string{other, oldID}},
		"another level":       {stored: []string{feature("metadata.version", 36), oldID}},
		"another version":     {stored: []string{oldLevel, "\x01\x1e\x01\x03ab\x00"}},
		"another field":       {stored: []string{oldLevel, "\x01\x1e\x00\x03ab\x00\x00"}},
		"a tagged field":      {stored: []string{oldLevel, "\x01\x1e\x00\x03ab\x01\x00\x01x"}},
		"an empty id or list": {stored: []string{oldLevel, "\x01\x1e\x00\x01\x00"}},
	} {
		t.Run(name, func(t *testing.T) {
			var entries []Entry
			for _, value := range test.stored {
				entries = append(entries, Entry{Value: []byte(value)})
			}
			b, err := DecodeBatch(AppendBatch(nil, BatchHeader{}, entries...))
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for e, err := range b.Entries() {
				if err != nil || e.Format1 == (string(e.Value) == test.stored[e.Offset]) {
					t.Fatalf("%+v, %v", e, err)
				}
				got = append(got, string(e.Value))
			}
			want := test.translated
			if want == nil {
				want = test.stored
			}
			if !slices.Equal(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}
