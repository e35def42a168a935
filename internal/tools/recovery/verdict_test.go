package recovery

import (
	"bytes"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/storage/raftlog"
	"kstorage/internal/storage/storedlog"
	"kstorage/internal/testing/crashdisk"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
	"kstorage/metaprops"
)

const firstSegment = "00000000000000000000.log"

// nodeFiles changes the files of a node that has the history bootstrapped, and a zero checkpoint.
type nodeFiles struct {
	t   *testing.T
	d   disk.FS
	dir string
	end raft.Offset
}

func storeFiles(t *testing.T, d disk.FS, node int) nodeFiles {
	h := bootstrapped(t)
	n := nodeFiles{t, d, h.store(d, node), h.next}
	n.snapshot(snapshot.ID{})
	return n
}

func (n nodeFiles) inLog(name string) string     { return path.Join(n.dir, checkpoint.MetadataDir, name) }
func (n nodeFiles) put(name string, data []byte) { put(n.t, n.d, n.inLog(name), data) }

func (n nodeFiles) segment() []byte {
	data, err := n.d.ReadFile(n.inLog(firstSegment))
	must(n.t, err)
	return data
}

func (n nodeFiles) snapshot(id snapshot.ID) {
	var file bytes.Buffer
	w, err := snapshot.NewWriter(&file, snapshot.Header{LeaderEpoch: int32(id.Epoch), KRaftVersion: 1,
		Voters: []raft.Voter{voterWith(1), voterWith(2), voterWith(3)}})
	must(n.t, err)
	must(n.t, w.Close())
	n.put(id.String(), file.Bytes())
}

func (n nodeFiles) epochs(starts ...raft.EpochStart) {
	n.put(raftlog.EpochStartsName, raftlog.AppendEpochStarts(nil, starts))
}

// The steps of the cases.
func (n nodeFiles) cut()         { n.put(firstSegment, nil) }
func (n nodeFiles) zero()        { n.put(firstSegment, make([]byte, len(n.segment()))) }
func (n nodeFiles) tear()        { n.put(firstSegment, n.segment()[:len(n.segment())-3]) }
func (n nodeFiles) pad()         { n.put(firstSegment, append(n.segment(), 0, 0, 0)) }
func (n nodeFiles) remove()      { must(n.t, n.d.Remove(n.inLog(firstSegment))) }
func (n nodeFiles) emptyNext()   { n.put(fmt.Sprintf("%020d.log", n.end), nil) }
func (n nodeFiles) snapshotEnd() { n.snapshot(snapshot.ID{EndOffset: int64(n.end), Epoch: 1}) }
func (n nodeFiles) firstEpoch()  { n.epochs(raft.EpochStart{Epoch: 1}) }
func (n nodeFiles) nextEpoch() {
	n.epochs(raft.EpochStart{Epoch: 1}, raft.EpochStart{Epoch: 2, Start: n.end})
}
func (n nodeFiles) lostEpoch() {
	n.epochs(raft.EpochStart{Epoch: 1}, raft.EpochStart{Epoch: 2, Start: 99})
}
func (n nodeFiles) kafkaFile() { put(n.t, n.d, path.Join(n.dir, logdir.CleanShutdownName), nil) }
func (n nodeFiles) corrupt()   { corrupt(n.t, n.d, n.dir, 300) }
func (n nodeFiles) onlyZero()  { n.keepOnly(checkpoint.ZeroName) }

func (n nodeFiles) onlyOtherFile() { n.keepOnly(raftlog.PartitionMetadataName) }

func (n nodeFiles) keepOnly(name string) {
	entries, err := n.d.ReadDir(n.inLog(""))
	must(n.t, err)
	for _, e := range entries {
		if e.Name() != name {
			must(n.t, n.d.Remove(n.inLog(e.Name())))
		}
	}
}

func (n nodeFiles) mark() {
	must(n.t, logdir.WriteMarker(n.d, metaprops.Load(nil, n.dir, n.d).Dirs[0], time.Time{}))
}

func (n nodeFiles) vote() {
	state := raft.QuorumState{Version: 1, Epoch: 3, LeaderID: raft.None, Voted: voterWith(2).Key}
	n.put(raftlog.QuorumStateName, raftlog.AppendQuorumState(nil, state))
}

// silentVoters is a Describe for a cluster in which these voters are down, and any other one leads.
func silentVoters(ids ...int32) Describe {
	return func(voter remote.Member) (*health.Quorum, error) {
		if slices.Contains(ids, voter.ID) {
			return nil, errors.New("connection refused")
		}
		return &health.Quorum{LeaderID: 9}, nil
	}
}

func TestVerdictOnFiles(t *testing.T) {
	type n = nodeFiles
	type steps = []func(n)
	const (
		sound, start  = "shows no corruption", "start them\n"
		noRecords     = "no records after its snapshot"
		notThis, lost = "but do not start one whose log", "use kstorage recover"
		onlyIfNew     = "only if it has never had records"
	)
	for name, test := range map[string]struct {
		steps   steps
		finding string
		fix     string // of the last error
	}{
		"sound":                          {steps{n.mark, n.firstEpoch}, sound, start},
		"a snapshot at the log's end":    {steps{n.snapshotEnd}, sound, start},
		"a leader that has not appended": {steps{n.nextEpoch}, sound, start},
		"formatted":                      {steps{n.onlyZero}, "no sign that its node has run", fixNew},
		"a torn tail":                    {steps{n.tear}, "ends in unreadable bytes", start},
		"zeros at the end":               {steps{n.pad}, "ends in unreadable bytes", start},
		"corrupt":                        {steps{n.corrupt}, "is corrupt", notThis},
		"cut":                            {steps{n.mark, n.cut}, "marker shows that it had some", lost},
		"cut, of Kafka":                  {steps{n.firstEpoch, n.cut}, "seems to have lost", lost},
		"cut, without other signs":       {steps{n.cut}, "is empty", onlyIfNew},
		"zeroed, of Kafka":               {steps{n.firstEpoch, n.zero}, "seems to have lost", lost},
		"zeroed, without other signs":    {steps{n.zero}, "is empty", onlyIfNew},
		"no segment":                     {steps{n.remove}, "is empty", onlyIfNew},
		"only the marker is left":        {steps{n.mark, n.onlyZero}, "marker shows that it had some", lost},
		"only a file of Kafka is left":   {steps{n.kafkaFile, n.onlyZero}, "is empty", onlyIfNew},
		"no zero checkpoint":             {steps{n.onlyOtherFile}, "is empty", onlyIfNew},
		"it has only voted":              {steps{n.onlyZero, n.vote}, "is empty", onlyIfNew},
		"cut, beside a snapshot":         {steps{n.snapshotEnd, n.cut}, noRecords, notThis},
		"zeroed, beside a snapshot":      {steps{n.snapshotEnd, n.zero}, noRecords, notThis},
		"a snapshot without a log":       {steps{n.snapshotEnd, n.remove}, noRecords, notThis},
		"the last segment is cut":        {steps{n.emptyNext}, "a segment without records", notThis},
		"the last segment is deleted":    {steps{n.lostEpoch}, "seems to have lost", notThis},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { // the read of a corrupt log waits
				d := crashdisk.New()
				files := storeFiles(t, d, 1)
				for _, step := range test.steps {
					step(files)
				}
				v := Compare([]*storedlog.Copy{readCopy(t, d, files.dir)}, silentVoters(1, 2, 3)).Judge(d)
				if !strings.Contains(v.Findings[0], test.finding) {
					t.Errorf("finding %q, want %q", v.Findings[0], test.finding)
				}
				wantErrors := 1
				if name == "corrupt" {
					wantErrors = 2
				}
				if len(v.Errors) != wantErrors || !strings.Contains(v.Errors[wantErrors-1].Fix, test.fix) {
					t.Fatalf("errors %+v, want %d, and the fix %q", v.Errors, wantErrors, test.fix)
				}
				if test.fix != fixNew && strings.Contains(v.Errors[0].Fix, fixNew) {
					t.Errorf("the log passes for new: %q", v.Errors[0].Fix)
				}
			})
		})
	}
}

func TestVerdictOnCluster(t *testing.T) {
	type n = nodeFiles
	keep := func(n) {}
	lose := func(files n) { files.mark(); files.cut() }
	for name, test := range map[string]struct {
		nodes    []func(n)
		silent   []int32
		errors   []string
		problems int
		fix      string // of the first error
		warning  string
	}{
		"healthy":              {nodes: []func(n){keep, keep}},
		"one voter is silent":  {nodes: []func(n){keep}, silent: []int32{2}, errors: []string{"voter 2"}, problems: 1},
		"a majority is silent": {[]func(n){keep}, []int32{2, 3}, []string{"no majority", "voter 2", "voter 3"}, 3, "", ""},
		"all are silent":       {[]func(n){keep, keep}, []int32{1, 2, 3}, []string{"voter 3 at c3:9093"}, 4, "", ""},
		"new":                  {[]func(n){n.onlyZero, n.onlyZero}, []int32{2, 3}, []string{"no metadata"}, 4, fixNew, ""},
		"new beside lost":      {[]func(n){n.onlyZero, lose}, nil, []string{"no metadata"}, 1, logdir.FixLostLog, ""},
		"new beside empty":     {[]func(n){n.onlyZero, n.cut}, nil, []string{"no metadata"}, 1, fixEmpty, ""},
		"sound beside lost":    {nodes: []func(n){keep, lose}, warning: "do not start a node on the metadata log in /n2"},
	} {
		d := crashdisk.New()
		var copies []*storedlog.Copy
		for i, change := range test.nodes {
			files := storeFiles(t, d, i+1)
			change(files)
			copies = append(copies, readCopy(t, d, files.dir))
		}
		s := Compare(copies, silentVoters(test.silent...))
		v := s.Judge(d)
		if len(v.Errors) != len(test.errors) || len(s.Problems) != test.problems {
			t.Errorf("%s: errors %v of the problems %v", name, v.Errors, s.Problems)
			continue
		}
		for i, p := range v.Errors {
			if !strings.Contains(p.Error(), test.errors[i]) || !strings.Contains(v.Errors[0].Fix, test.fix) {
				t.Errorf("%s: error %#v, want %q and the fix %q", name, p, test.errors[i], test.fix)
			}
		}
		got := strings.Join(v.Warnings, "\n")
		if !strings.HasPrefix(got, test.warning) || (got == "") != (test.warning == "") {
			t.Errorf("%s: warnings %q, want %q", name, got, test.warning)
		}
	}
}

// A report does not show what else was in the directory.
func TestReportIsNeitherNewNorSound(t *testing.T) {
	for _, end := range []int64{0, 9} {
		v := Compare([]*storedlog.Copy{{Path: "1.json: d1", NodeID: 1, EndOffset: end}}, nil).Judge(crashdisk.New())
		passesForNew := end == 0 && !strings.Contains(v.Errors[0].Fix, fixEmpty)
		if passesForNew || !strings.Contains(v.Findings[0], "was not read here") {
			t.Errorf("end offset %d: %+v", end, v)
		}
	}
}
