package format

import (
	"errors"
	"strings"
	"syscall"
	"testing"

	"kstorage/checkpoint"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
)

// A static voter gets the given cluster id only if its log is known to have no other one.
func TestIdentifyReadsTheLog(t *testing.T) {
	batch := func(value []byte) string {
		return string(record.AppendBatch(nil, record.BatchHeader{}, record.Entry{Value: value}))
	}
	id, other := batch(snapshot.ClusterID(otherID)), batch(level(33))
	const first, second = "00000000000000000000.log", "00000000000000000009.log"
	for _, test := range []struct {
		reason string
		files  files
		want   string // in the refusal; "" for none
	}{
		{"an id in a segment", files{first: other + id}, "has the cluster id"},
		{"an id in a snapshot", files{"00000000000000000007-0000000001.checkpoint": id}, "has the cluster id"},
		{"a proposal", files{checkpoint.ZeroName: id, first: other}, ""},
		{"a torn id", files{first: other + id[:len(id)-1]}, ""},
		{"an id after a corrupt segment", files{first: other[1:], second: id}, "has the cluster id"},
		{"an unknown record", files{first: batch([]byte{record.FrameVersion, 99, 0, 0})}, "cannot be read"},
		{"an unreadable segment", files{first: other, second + "/": ""}, "cannot be read"},
	} {
		d := diskWith(t, files{"/d1/meta.properties": v2WithoutID})
		for name, content := range test.files {
			put(t, d, metadataLog+name, content)
		}
		o := standaloneOptions("/d1")
		o.Standalone, o.StaticVoters, o.ClusterID = false, true, ptr(storedID)
		_, err := newPlan(o, d)
		refusal, refused := errors.AsType[*Refusal](err)
		if (test.want == "" && err != nil) || (test.want != "" && !(refused && strings.Contains(refusal.Reason, test.want))) {
			t.Errorf("%s: %v, want %q", test.reason, err, test.want)
		}
	}
}

func TestBrokerWithDataGetsNoID(t *testing.T) {
	for file, want := range map[string]string{
		"/d2/orders-0/00000000000000000000.log":  "/d2 has partitions",
		metadataLog + "00000000000000000000.log": "has metadata",
		metadataLog + checkpoint.ZeroName:        "has metadata",
		"/d2":                                    "not a directory",
	} {
		d := diskWith(t, map[string]string{"/d1/meta.properties": v2WithoutID, file: "data"})
		o := nodeOptions("/d1", "/d2")
		o.ClusterID, o.IgnoreFormatted = ptr(otherID), true
		p, err := newPlan(o, d)
		if err != nil || p.ClusterID != "" || len(p.Identified) > 0 || !strings.Contains(p.Warnings[0], want) {
			t.Errorf("%s: %+v, %v", file, p, err)
		}
		if hint := p.IDRefusal.Hint; !strings.Contains(hint, "with --auto") || strings.Contains(hint, "command again") {
			t.Errorf("%s: the hint is %q", file, hint)
		}
		o.Server = release("4.4")
		if _, err := newPlan(o, d); !refused(BrokerHasData)(err) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s, for Kafka: %v", file, err)
		}
	}
}

func TestBrokerThatFetchesAfterThePlanGetsNoID(t *testing.T) {
	d := diskWith(t, map[string]string{"/d1/meta.properties": v2WithoutID})
	o := nodeOptions("/d1")
	o.ClusterID = ptr(otherID)
	p, err := newPlan(o, d)
	if err != nil {
		t.Fatal(err)
	}
	put(t, d, metadataLog+"00000000000000000000.log", "data")
	if err := p.Apply(); !refused(ReplacedMeanwhile)(err) {
		t.Errorf("got %v", err)
	}
}

func TestLateClusterIDOfAController(t *testing.T) {
	voter := all(withoutID, withVoters("1@c1:9093:"+idA))
	records := controlBatch(t)
	notStored := refused(ClusterIDNotStored)
	verdicts{
		"a voter": {accepted, node{first: voter, files: files{firstSegment: records}}},
		"the voter had another directory id": {notStored, node{first: voter,
			files: files{firstSegment: records, "/d1/meta.properties": v2WithoutID + "directory.id=" + idB}}},
		"an observer without records": {accepted, node{first: all(withoutID, joining)}},
		"an empty metadata directory": {notStored, node{files: files{"/d1/meta.properties": v2WithoutID},
			change: all(staticVoters, func(o *Options) { o.MetadataLogDir = "/d2" })}},
		"a log that cannot be listed": {notStored,
			node{first: voter, faults: faults{listLog: syscall.EIO}, change: staticVoters}},
		"another directory has the id": {accepted,
			node{files: files{"/d1/meta.properties": v2WithoutID, "/d2/meta.properties": v2Learned, firstSegment: records}}},
		"no id for a known server": {accepted, node{first: voter, change: all(withoutID, forServer("4.4"))}},
	}.check(t)
}

func TestLogThatCannotBeListedIsReportedOnce(t *testing.T) {
	voter := all(withoutID, withVoters("1@c1:9093:"+idA))
	_, err := node{first: voter, faults: faults{listLog: syscall.EIO}, change: staticVoters}.plan(t)
	refusal, isRefused := errors.AsType[*Refusal](err)
	if !isRefused || strings.Count(refusal.Reason, syscall.EIO.Error()) != 1 {
		t.Errorf("got %q", err)
	}
}

func TestLateClusterIDOfABroker(t *testing.T) {
	first := all(asBroker, withoutID)
	forKafka := all(asBroker, forServer("4.4"))
	needsRepair := func(err error) bool {
		r, ok := errors.AsType[*Refusal](err)
		return ok && r.Rule == BrokerHasData && strings.HasPrefix(r.Hint, "repair")
	}
	verdicts{
		"partitions that cannot be listed": {needsRepair,
			node{first: first, faults: faults{"ReadDir /d2": syscall.EIO}, change: forKafka}},
		"a log that cannot be listed": {needsRepair,
			node{first: first, faults: faults{listLog: syscall.EIO}, change: forKafka}},
		"a corrupt meta.properties": {needsRepair,
			node{first: first, files: files{"/d2/meta.properties": "version=7"}, change: forKafka}},
		"an unused log, and partitions in a directory with the id": {accepted,
			node{first: first, files: files{firstSegment: "", "/d2/meta.properties": v1, "/d2/orders-0/": ""},
				change: forKafka}},
		"no id for a known server": {refused(ServerNeedsClusterID), node{first: first, change: all(forKafka, withoutID)}},
		"no id for version 0": {accepted, node{change: all(forKafka, withoutID),
			files: files{"/d1/meta.properties": v0WithoutID, "/d2/meta.properties": v0WithoutID}}},
	}.check(t)
}

func TestIDThatAnotherRunStoresAfterThePlanStays(t *testing.T) {
	for _, role := range []func(*Options){defaults, asBroker} {
		p := node{first: all(role, withoutID), change: role}.mustPlan(t)
		other := p.options
		other.ClusterID = ptr(otherID)
		if err := formatOn(p.disk, other); err != nil {
			t.Fatal(err)
		}
		before := tree(t, p.disk, "/")
		if err := p.Apply(); !refused(ReplacedMeanwhile)(err) {
			t.Errorf("got %v", err)
		}
		unchanged(t, p.disk, before)
	}
}
