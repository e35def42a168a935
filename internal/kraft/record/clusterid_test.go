package record

import "testing"

// TestHasClusterID compares the search with the decoding of each record.
func TestHasClusterID(t *testing.T) {
	valueOf := func(r Record) []byte {
		value, err := r.AppendValue(nil)
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
	id := valueOf(&ClusterID{ClusterID: "id"})
	format1ID := append([]byte(format1IDHeader), id[len(currentIDHeader):]...)
	noOp := valueOf(&NoOp{})
	if latest := new(ClusterID).Message().Latest; latest != 0 {
		t.Errorf("HasClusterID and IsClusterID know only version 0, but not %d", latest)
	}
	for _, c := range []struct {
		why    string
		values [][]byte
		want   bool
	}{
		{"other records", [][]byte{noOp, noOp}, false},
		{"the last record", [][]byte{noOp, id}, true},
		{"format 1", [][]byte{[]byte(format1LevelRecord), format1ID}, true},
		{"only the level of format 1", [][]byte{[]byte(format1LevelRecord), noOp}, false},
		{"only the key of format 1", [][]byte{format1ID}, false},
		{"its bytes inside another record", [][]byte{valueOf(&Topic{Name: string(id)})}, false},
	} {
		var entries []Entry
		for _, value := range c.values {
			entries = append(entries, Entry{Value: value})
		}
		data := AppendBatch(nil, BatchHeader{}, entries...)
		b, err := DecodeBatch(data)
		if err != nil || b.HasClusterID() != c.want {
			t.Errorf("%s: %v, %v", c.why, b.HasClusterID(), err)
		}
	}
}
