//go:build interop

package interop

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// entry is a batch or a record as kstorage dump or DumpLogSegments shows it.
type entry struct {
	Offset    int64 // of a batch: of its first record
	Timestamp int64
	Kind      string // "batch", or the record's type as Kafka prints it: FEATURE_LEVEL_RECORD, LeaderChange
	Version   int64  // of a metadata record
	Data      string // JSON; that of a record is Kafka's text
}

var (
	batchLine = regexp.MustCompile(`^baseOffset: (\d+) lastOffset: (\d+) count: (\d+) ` +
		`.*partitionLeaderEpoch: (-?\d+) .*isControl: (\S+) .*position: (\d+) CreateTime: (\d+) size: (\d+) ` +
		`.*compresscodec: (\S+) crc: (\d+) isvalid: (\S+)$`)
	recordLine  = regexp.MustCompile(`^\| offset: (\d+) CreateTime: (\d+) .*headerKeys: \[\] (\w+):? (\{.*\})$`)
	ignoredLine = regexp.MustCompile(`^(Dumping .*|Log starting offset: .*|Snapshot end offset: .*|)$`)
)

// batchData is the Data of a batch.
const batchData = `{"lastOffset":%v,"count":%v,"partitionLeaderEpoch":%v,"isControl":%v,` +
	`"position":%v,"size":%v,"compression":"%v","crc":%v}`

// kafkaDump reads a metadata log segment or a snapshot with DumpLogSegments, which must find nothing wrong.
func kafkaDump(t *testing.T, path string) []entry {
	t.Helper()
	r := mustKafkaTool(t, dumpTool, "--cluster-metadata-decoder", "--files", path)
	var entries []entry
	for line := range strings.Lines(r.stdout) {
		line = strings.TrimSuffix(line, "\n")
		if m := batchLine.FindStringSubmatch(line); m != nil {
			if m[11] != "true" {
				t.Errorf("%s: DumpLogSegments finds a batch invalid: %s", path, line)
			}
			data := fmt.Sprintf(batchData, m[2], m[3], m[4], m[5], m[6], m[8], m[9], m[10])
			entries = append(entries, entry{Offset: number(t, m[1]), Timestamp: number(t, m[7]), Kind: "batch", Data: data})
		} else if m := recordLine.FindStringSubmatch(line); m != nil {
			e := entry{Offset: number(t, m[1]), Timestamp: number(t, m[2]), Kind: m[3]}
			data := json.RawMessage(m[4])
			if e.Kind == "payload" {
				var payload struct {
					Type    string
					Version int64
					Data    json.RawMessage
				}
				if err := json.Unmarshal(data, &payload); err != nil {
					t.Fatalf("%s: %v: %s", path, err, line)
				}
				e.Kind, e.Version, data = payload.Type, payload.Version, payload.Data
			}
			e.Data = string(data)
			entries = append(entries, e)
		} else if !ignoredLine.MatchString(line) {
			t.Fatalf("DumpLogSegments printed a line that this test does not know: %q", line)
		}
	}
	if len(entries) == 0 {
		t.Fatalf("DumpLogSegments found nothing in %s:\n%s", path, r)
	}
	return entries
}

// kstorageDump is kafkaDump with `kstorage dump --json`.
func kstorageDump(t *testing.T, path string) []entry {
	t.Helper()
	r := kstorage(t, filepath.Dir(path), nil, "dump", "--show-secrets", "--json", path)
	if r.exit != 0 || r.stderr != "" {
		t.Fatal(r)
	}
	var entries []entry
	ended := false
	for line := range strings.Lines(r.stdout) {
		var document struct {
			File  string
			Batch *struct {
				BaseOffset, LastOffset, Count, PartitionLeaderEpoch, Position, Timestamp, Size, CRC int64
				IsControl                                                                           bool
				Compression                                                                         string
			}
			Offset    *int64
			Timestamp int64
			Type      string
			Version   int64
			Data      json.RawMessage
			End       *struct{ Batches, Records int }
		}
		if err := json.Unmarshal([]byte(line), &document); err != nil {
			t.Fatalf("%s: %v: %s", path, err, line)
		}
		switch b := document.Batch; {
		case b != nil:
			entries = append(entries, entry{Offset: b.BaseOffset, Timestamp: b.Timestamp, Kind: "batch",
				Data: fmt.Sprintf(batchData, b.LastOffset, b.Count, b.PartitionLeaderEpoch, b.IsControl, b.Position,
					b.Size, b.Compression, b.CRC)})
		case document.Offset != nil:
			entries = append(entries, entry{Offset: *document.Offset, Timestamp: document.Timestamp,
				Kind: document.Type, Version: document.Version, Data: string(document.Data)})
		case document.End != nil:
			ended = document.End.Batches+document.End.Records == len(entries)
		case document.File != path:
			t.Errorf("%s: an unknown document: %s", path, line)
		}
	}
	if !ended {
		t.Errorf("%s: the last document should count %d batches and records", path, len(entries))
	}
	return entries
}

func number(t *testing.T, s string) int64 {
	t.Helper()
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// checkInfo runs info of both tools on each node. Both must succeed and print the same.
func checkInfo(t *testing.T, nodes ...*node) {
	t.Helper()
	for _, n := range nodes {
		want, got := byKafka.run(t, n, "info"), byKstorage.run(t, n, "info")
		if want.exit != 0 || got.exit != 0 || want.stdout != got.stdout {
			t.Errorf("node %d: the tools don't agree:\n%s\n%s", n.id, want, got)
		}
	}
}

// checkDumps compares the tools' dumps of every segment and snapshot in the metadata log of n. It returns the number
// of records of each type and version.
func checkDumps(t *testing.T, n *node) map[string]int {
	t.Helper()
	types := map[string]int{}
	files := 0
	for _, pattern := range []string{"*.log", "*.checkpoint"} {
		paths, err := filepath.Glob(filepath.Join(n.metadataDir(), pattern))
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range paths {
			files++
			for _, e := range checkDump(t, path) {
				types[fmt.Sprintf("%s v%d", e.Kind, e.Version)]++
			}
		}
	}
	if files == 0 {
		t.Errorf("node %d has no metadata log in %s", n.id, n.metadataDir())
	}
	checkQuorumState(t, filepath.Join(n.metadataDir(), "quorum-state"))
	return types
}

// checkQuorumState compares kstorage's dump of a quorum-state with the file, which is JSON.
func checkQuorumState(t *testing.T, path string) {
	t.Helper()
	type state struct {
		LeaderID, LeaderEpoch, VotedID int
		VotedDirectoryID               string
	}
	var want state
	if err := json.Unmarshal([]byte(readFile(t, path)), &want); err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	r := kstorage(t, filepath.Dir(path), nil, "dump", "--json", path)
	var got struct{ QuorumState state }
	for line := range strings.Lines(r.stdout) {
		if strings.HasPrefix(line, `{"quorumState":`) {
			if err := json.Unmarshal([]byte(line), &got); err != nil {
				t.Errorf("%v: %s", err, line)
			}
		}
	}
	if r.exit != 0 || got.QuorumState != want {
		t.Errorf("quorum-state is %+v: %s", want, r)
	}
}

// checkDump compares the tools' dumps of a file, entry by entry. It returns that of Kafka's tool.
func checkDump(t *testing.T, path string) []entry {
	t.Helper()
	want, got := kafkaDump(t, path), kstorageDump(t, path)
	for i := range max(len(want), len(got)) {
		switch {
		case i >= len(got):
			t.Errorf("%s: kstorage dump ends early, DumpLogSegments has %+v", path, want[i])
		case i >= len(want):
			t.Errorf("%s: only kstorage dump has %+v", path, got[i])
		case want[i] != got[i]:
			t.Errorf("%s: entry %d differs\n DumpLogSegments: %+v\n   kstorage dump: %+v", path, i, want[i], got[i])
		default:
			continue
		}
		break // one difference is enough
	}
	return want
}
