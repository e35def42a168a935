package storedlog

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"kstorage/checkpoint"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/raftlog"
	"kstorage/internal/testing/crashdisk"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}

func diskWith(t *testing.T, files map[string][]byte) *crashdisk.Disk {
	d := crashdisk.New()
	for name, data := range files {
		f, err := d.Create(name, 0o644)
		must(t, err)
		_, err = f.Write(data)
		must(t, err, f.Close())
	}
	return d
}

// batches returns one batch for each value, from offset 0 on.
func batches(values ...[]byte) (data []byte) {
	for i, value := range values {
		data = record.AppendBatch(data, record.BatchHeader{BaseOffset: int64(i), LeaderEpoch: 1}, record.Entry{Value: value})
	}
	return data
}

var (
	selected   = snapshot.ClusterID("id")
	unselected = snapshot.FeatureLevel("group.version", 1)
	unknown    = []byte{record.FrameVersion, 99, 0, 0}
	clusterIDs = []*record.Message{record.ClusterIDMessage}
)

// outcome returns an r for each record, and an E for each error.
func outcome(records func(func(record.Record, error) bool)) (text string) {
	for _, err := range records {
		text += map[bool]string{true: "r", false: "E"}[err == nil]
	}
	return text
}

func TestSkip(t *testing.T) {
	intact := batches(selected, unselected, selected)
	corrupt := slices.Clone(intact)
	corrupt[len(batches(selected, unselected))-2] ^= 1
	for _, test := range []struct {
		reason string
		first  []byte // nil: the file is missing; the second one has a selected record
		want   string // for SkipCorruptTail, SkipUndecodable and SkipAll
	}{
		{"intact", intact, "rrr rrr rrr"},
		{"torn", intact[:len(intact)-1], "rr rE rr"},
		{"corrupt", corrupt, "rr rE rr"},
		{"an unknown record", batches(selected, unknown, selected), "rE rrr rrr"},
		{"a malformed record", batches(selected, selected[:5], selected), "rE rrr rrr"},
		{"an empty record", batches(selected, nil, selected), "rE rE rrr"},
		{"missing", nil, "E E r"},
	} {
		files := map[string][]byte{"/second": batches(selected)}
		if test.first != nil {
			files["/first"] = test.first
		}
		var got []string
		for _, skip := range []Skip{SkipCorruptTail, SkipUndecodable, SkipAll} {
			got = append(got, outcome(Scan{Skip: skip, Types: clusterIDs}.Files(diskWith(t, files), "/first", "/second")))
		}
		if got := strings.Join(got, " "); got != test.want {
			t.Errorf("%s: got %q, want %q", test.reason, got, test.want)
		}
	}
}

func TestSkipTornTailSkipsNoOtherCorruption(t *testing.T) {
	intact := batches(selected, selected)
	corrupt := slices.Clone(intact)
	corrupt[len(corrupt)-2] ^= 1
	for reason, test := range map[string]struct {
		file []byte
		want string
	}{
		"torn":               {intact[:len(intact)-1], "r"},
		"torn in its length": {intact[:len(batches(selected))+10], "r"},
		"corrupt":            {corrupt, "rE"},
		"a malformed record": {batches(selected, selected[:5]), "rE"},
	} {
		d := diskWith(t, map[string][]byte{"/file": test.file})
		if got := outcome(Scan{Skip: SkipTornTail, Types: clusterIDs}.Files(d, "/file")); got != test.want {
			t.Errorf("%s: got %q, want %q", reason, got, test.want)
		}
	}
}

func TestScanOfOpenLog(t *testing.T) {
	log, _, err := raftlog.Open(crashdisk.New(), "/log", raftlog.Config{SegmentBytes: 1 << 20})
	must(t, err)
	defer log.Close()
	decoded, err := raft.DecodeBatches(batches(selected, selected, unknown, selected, selected))
	must(t, err, log.Append(raft.AppendLog{Batches: decoded, EndOffset: 5, Generation: 1}, 1))
	scan := Scan{Skip: SkipUndecodable, Types: clusterIDs, From: 1}
	for end, want := range map[raft.Offset]string{1: "", 4: "rr", 5: "rrr"} {
		if got := outcome(scan.Log(log, end)); got != want {
			t.Errorf("up to %d: got %q, want %q", end, got, want)
		}
	}
	must(t, log.Close())
	if got := outcome(scan.Log(log, 5)); got != "E" {
		t.Errorf("a log that cannot be read: got %q", got)
	}
}

func TestList(t *testing.T) {
	zero, at7 := "/"+checkpoint.ZeroName, "/"+snapshot.ID{EndOffset: 7, Epoch: 1}.String()
	segments := []string{"/00000000000000000000.log", "/00000000000000000005.log", "/00000000000000000009.log"}
	files := map[string][]byte{}
	for _, name := range append([]string{zero, at7, at7 + ".part", "/quorum-state"}, segments...) {
		files[name] = nil
	}
	got, err := List(diskWith(t, files), "/")
	want := Files{Zero: []string{zero}, Snapshots: []string{at7}, Segments: segments, SnapshotEnd: 7, Tail: segments[1:]}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
}
