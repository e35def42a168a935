package partitionlog

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/uuid"

	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/record"
)

const (
	at0  = "00000000000000000000"
	at10 = "00000000000000000010"
	at20 = "00000000000000000020"
)

// files has the content of a directory's files, by their names.
type files map[string]string

func (f files) write(t *testing.T) (dir string) {
	dir = t.TempDir()
	for name, content := range f {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func (f files) list(t *testing.T) Log {
	log, err := List(disk.OS, f.write(t))
	if err != nil {
		t.Fatal(err)
	}
	return log
}

// batch has the offsets from first to last.
func batch(first, last int64) string {
	return string(record.AppendBatch(nil, record.BatchHeader{BaseOffset: first}, make([]record.Entry, last-first+1)...))
}

func TestHasSegment(t *testing.T) {
	for _, c := range []struct {
		name, content string
		want          bool
	}{
		{at0 + ".log", "", true},
		{at0 + ".log.swap", "records", true},
		{at0 + ".log.deleted", "", true},
		{at0 + ".log.deleted", "records", false},
		{at0 + ".log.cleaned", "records", false},
		{at0 + ".index.deleted", "", false},
		{at0 + ".bak.log", "records", false},
	} {
		if got := (files{c.name: c.content}).list(t).HasSegment(); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

// The quick look must never pass a partition in which the listing would miss a file.
func TestGlance(t *testing.T) {
	all := files{TopicIDName: "", EpochsName: "", at10 + ".log": ""}
	if dir := all.write(t); !ShowsAllFiles(dir) || !LooksClosed(disk.OS, dir) {
		t.Error("a partition with all its files has not passed")
	}
	for name := range all {
		rest := maps.Clone(all)
		delete(rest, name)
		rest[at0+".log.deleted"] = "records"
		log := rest.list(t)
		listsAll := log.HasTopicID() && log.HasEpochs() && log.HasSegment()
		if listsAll || ShowsAllFiles(log.path) || LooksClosed(disk.OS, log.path) {
			t.Errorf("a partition without %s has passed", name)
		}
	}
}

// Only the time index of the newest segment counts.
func TestGlanceSeesAnUnclosedSegment(t *testing.T) {
	untrimmed := string(make([]byte, 120))
	for segment, want := range map[string]bool{at0: false, at10: false, at20: true} {
		log := files{
			TopicIDName: "", EpochsName: "", at0 + ".log": "r", at10 + ".log": "r", at20 + ".log": "r", at20 + ".index": "",
			segment + ".timeindex": untrimmed,
		}.list(t)
		if _, isUnclosed := log.Unclosed(); isUnclosed != want || LooksClosed(disk.OS, log.path) == want {
			t.Errorf("with zeros in the time index of %s, the two ways do not both find %v", segment, want)
		}
	}
}

// A file system may yield the names in any order.
func TestGlanceKeepsTheNewestSegment(t *testing.T) {
	for _, names := range [][]string{{at10 + ".log", at20 + ".log"}, {at20 + ".log", at10 + ".log"}} {
		var g glance
		for _, name := range names {
			g.add(name)
		}
		if g.newest != at20+".log" {
			t.Errorf("after %q, the newest segment is %q", names, g.newest)
		}
	}
}

func TestCopyOfASegmentHidesNoUnclosedOne(t *testing.T) {
	for _, copied := range []string{at10 + ".bak.log", at10 + ".old.log", at10 + "-bak.log", at20 + ".bak.log"} {
		log := files{
			TopicIDName: "", EpochsName: "", at0 + ".log": "r", at10 + ".log": "r", at10 + ".index": "",
			at10 + ".timeindex": string(make([]byte, 120)), copied: "r",
		}.list(t)
		segment, isUnclosed := log.Unclosed()
		looksClosed := LooksClosed(disk.OS, log.path)
		if !isUnclosed || segment.name != at10 || looksClosed {
			t.Errorf("beside %s: Unclosed returns %q and %v, LooksClosed %v", copied, segment.name, isUnclosed, looksClosed)
		}
	}
}

func TestIsContinuous(t *testing.T) {
	for name, c := range map[string]struct {
		first string // the segment before the one at offset 10
		yes   bool
		no    bool
	}{
		"whole":                 {first: batch(0, 3) + batch(4, 9), yes: true},
		"a gap within":          {first: batch(0, 3) + batch(8, 9), yes: true},
		"a gap at the end":      {first: batch(0, 8), no: true},
		"an overlap":            {first: batch(0, 10), no: true},
		"empty":                 {first: ""},
		"the last batch is cut": {first: batch(0, 3) + batch(4, 9)[:70]},
	} {
		// A crash may have cut the newest segment, which Kafka recovers.
		got := files{at0 + ".log": c.first, at10 + ".log": batch(10, 19), at20 + ".log": "cut"}.list(t).IsContinuous()
		if got.IsYes() != c.yes || got.IsNo() != c.no {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestTopicIDReadsWhatWasEncoded(t *testing.T) {
	want := uuid.UUID{1, 2, 3}
	got, known := TopicID(disk.OS, files{TopicIDName: string(EncodeTopicID(want))}.write(t)).Get()
	if !known || got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestReadOffsetCheckpoint(t *testing.T) {
	for text, want := range map[string]map[string]bool{
		"":                          {},
		"0\n0\n":                    {},
		"0\n2\na 0 7\nb.c-1 12 0\n": {"a-0": true, "b.c-1-12": false},
		"0\r\n1\r\na 0 7\r\n":       {"a-0": true},
		"0\n2\na 0 7\n":             nil,
		"0\n1\na 0":                 nil,
	} {
		path := filepath.Join(files{HighWatermarksName: text}.write(t), HighWatermarksName)
		read, err := ReadOffsetCheckpoint(disk.OS, path)
		got, known := read.Get()
		if err != nil || known != (want != nil) || !maps.Equal(got.AboveZero, want) {
			t.Errorf("%q: got %v, %v", text, read, err)
		}
	}
}
