package recovery

import (
	"encoding/json"
	"errors"
	"path"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/storage/storedlog"
	"kstorage/internal/testing/crashdisk"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// TestFindings prepares a directory for each finding. Each has its sentence, and reading changes no file.
func TestFindings(t *testing.T) {
	tests := []struct {
		reason  string
		prepare func(d disk.FS) (dirs []string)
		want    []string // parts of the problems, in their order
	}{
		{"a healthy cluster", func(d disk.FS) []string {
			h := bootstrapped(t)
			dirs := []string{h.store(d, 1), h.store(d, 4)}
			return append(dirs, h.topic(8).store(d, 2))
		}, nil},
		{"an unfinished write at the end", func(d disk.FS) []string {
			h := bootstrapped(t).topic(8)
			dir := h.store(d, 1)
			name := path.Join(dir, checkpoint.MetadataDir, "00000000000000000000.log")
			data, err := d.ReadFile(name)
			must(t, err)
			put(t, d, name, data[:len(data)-3])
			return []string{dir}
		}, nil},
		{"a branch that the cluster has given up", func(d disk.FS) []string {
			return []string{bootstrapped(t).topic(8).topic(9).store(d, 1), bootstrapped(t).lead(2).store(d, 2)}
		}, nil},
		{"corruption in the middle", func(d disk.FS) []string {
			dir := bootstrapped(t).topic(8).topic(9).store(d, 1)
			corrupt(t, d, dir, 300)
			return []string{dir}
		}, []string{"the metadata log is corrupt"}},
		{"no meta.properties", func(d disk.FS) []string {
			dir := bootstrapped(t).store(d, 1)
			must(t, d.Remove(path.Join(dir, "meta.properties")))
			return []string{dir}
		}, []string{"there is no usable meta.properties"}},
		{"a record of a later release", func(d disk.FS) []string {
			return []string{bootstrapped(t).add(false, record.Entry{Value: []byte{record.FrameVersion, 99, 0, 0}}).store(d, 1)}
		}, []string{"the metadata cannot be read to its end"}},
		{"another directory id than the voter's", func(d disk.FS) []string {
			dir := bootstrapped(t).store(d, 1)
			put(t, d, path.Join(dir, "meta.properties"), []byte("version=1\nnode.id=1\ncluster.id="+clusterID+
				"\ndirectory.id=AAAAAAAAAAAAAAAAAAAAEA\n"))
			return []string{dir}
		}, []string{"node 1 can neither vote nor lead"}},
		{"a disk that was copied", func(d disk.FS) []string {
			h := bootstrapped(t)
			dirs := []string{h.store(d, 1)}
			h.root = "/copy"
			return append(dirs, h.store(d, 1))
		}, []string{"two directories have the id"}},
		{"two clusters of one id", func(d disk.FS) []string {
			return []string{bootstrapped(t).store(d, 1), newHistory(t, 1).level().topic(1).store(d, 4)}
		}, []string{"different histories: they diverge at offset 0"}},
		{"a broker whose copy was read later", func(d disk.FS) []string {
			return []string{bootstrapped(t).store(d, 1), bootstrapped(t).topic(8).store(d, 4)}
		}, nil},
		{"topics that the cluster does not know", func(d disk.FS) []string {
			dir := bootstrapped(t).store(d, 4)
			must(t, d.MkdirAll(path.Join(dir, "late-0.8a1a70b1ce2c4bf3b2a6ab8fb9f9cd55-stray"), 0o755))
			return []string{dir}
		}, []string{"node 4 has data of partitions that the cluster does not know"}},
		{"an old controller beside a recovered one", func(d disk.FS) []string {
			dirs := []string{bootstrapped(t).store(d, 1), bootstrapped(t).store(d, 2)}
			o := optionsOf(1)
			lostBoth(&o)
			must(t, mustPlan(t, d, o, dirs...).write(d))
			return dirs
		}, []string{"node 2 is from before a recovery"}},
	}
	for _, test := range tests {
		t.Run(test.reason, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { // a corrupt copy is read twice
				d := crashdisk.New()
				dirs := test.prepare(d)
				before := tree(t, d, "/")
				var copies []*storedlog.Copy
				for _, dir := range dirs {
					copies = append(copies, readCopy(t, d, dir))
				}
				got := Compare(copies, nil).Problems
				if len(got) != len(test.want) {
					t.Fatalf("problems %v, want %q", got, test.want)
				}
				for i, p := range got {
					if !strings.Contains(p.What, test.want[i]) || p.Where == "" || p.Fix == "" {
						t.Errorf("problem %#v, want %q", p, test.want[i])
					}
				}
				if tree(t, d, "/") != before {
					t.Error("files have changed")
				}
			})
		})
	}
}

// The advice to format again gives up a cluster, so it needs an intact and empty copy of each voter.
func TestFindingsInReports(t *testing.T) {
	type copies = []*storedlog.Copy
	voters := []storedlog.Voter{{NodeID: 1, DirectoryID: "A"}, {NodeID: 2, DirectoryID: "A"}}
	const recovered = 2 * storedlog.EpochJump
	for reason, test := range map[string]struct {
		copies  copies
		want    string // in the only problem
		fix     string // in its fix
		formats bool   // the fix says to format again
	}{
		"no records": {copies: copies{{NodeID: 1, Voters: voters}}, want: "has no metadata"},
		"no records beside a corrupt log": {copies: copies{{NodeID: 1}, {NodeID: 2, Corrupt: true}},
			want: "has no metadata"},
		"two clusters, of which one has records": {want: "different clusters",
			copies: copies{{NodeID: 1, ClusterID: "a", EndOffset: 9}, {NodeID: 2, ClusterID: "b"}}},
		"two new clusters with unknown voters": {want: "different clusters",
			copies:  copies{{NodeID: 1, ClusterID: "a"}, {NodeID: 2, ClusterID: "b"}},
			formats: true, fix: "only if no node has a record"},
		"different initial voters": {want: "different --initial-controllers", formats: true,
			copies: copies{{NodeID: 1, Voters: voters}, {NodeID: 2, Voters: voters[1:]}}},
		"the same, and no copy of a voter": {want: "different --initial-controllers",
			copies: copies{{NodeID: 1, Voters: voters}, {NodeID: 3, Voters: voters[1:]}}},
		"two disks of one node": {want: "two nodes have the id 1",
			copies: copies{{NodeID: 1, EndOffset: 9}, {NodeID: 1}}},
		"a voter's disk, copied for another node": {want: "two directories have the id A", copies: copies{
			{NodeID: 1, DirectoryID: "A", Voters: voters, EndOffset: 9}, {NodeID: 3, DirectoryID: "A", Voters: voters},
		}},
		"the same, and the copy is ahead": {want: "two directories have the id A", copies: copies{
			{NodeID: 1, DirectoryID: "A", Voters: voters}, {NodeID: 3, DirectoryID: "A", Voters: voters, EndOffset: 9},
		}},
		"voters share an id that the voter set lacks": {want: "two directories have the id B", copies: copies{
			{NodeID: 1, DirectoryID: "B", Voters: voters, EndOffset: 9}, {NodeID: 2, DirectoryID: "B", Voters: voters},
		}},
		"lost records, after a later snapshot": {want: "node 4 has 2 records that are missing", copies: copies{
			{NodeID: 1, Epoch: recovered, EndOffset: 99, Snapshot: 50, Marks: []storedlog.Mark{{Offset: 9}}},
			{NodeID: 4, Epoch: 1, EndOffset: 10},
		}},
	} {
		got := Compare(test.copies, nil).Problems
		if len(got) != 1 || !strings.Contains(got[0].What, test.want) {
			t.Errorf("%s: got %v, want only %q", reason, got, test.want)
			continue
		}
		if fix := got[0].Fix; strings.Contains(fix, moveAside) != test.formats || !strings.Contains(fix, test.fix) {
			t.Errorf("%s: got the fix %q, want %q in it, and a new format: %t", reason, fix, test.fix, test.formats)
		}
	}
}

func TestVoterIsSeenOnlyOnItsIntactDisk(t *testing.T) {
	for c, want := range map[*storedlog.Copy]bool{
		{NodeID: 1, DirectoryID: "A", EndOffset: 9}:                true,
		{NodeID: 1, DirectoryID: "B", EndOffset: 9}:                false,
		{NodeID: 1, DirectoryID: "A", EndOffset: 9, Corrupt: true}: false,
	} {
		if got := Compare([]*storedlog.Copy{c}, nil).Seen(storedlog.Voter{NodeID: 1, DirectoryID: "A"}); got != want {
			t.Errorf("%+v: got %t, want %t", c, got, want)
		}
	}
}

// TestFurthest: the highest epoch counts first. A longer log of an older epoch is a branch that was given up.
func TestFurthest(t *testing.T) {
	d := crashdisk.New()
	long := bootstrapped(t).topic(8).topic(9).store(d, 1)
	short := bootstrapped(t).lead(2).store(d, 2)
	s := Compare([]*storedlog.Copy{readCopy(t, d, long), readCopy(t, d, short)}, nil)
	if s.Copies[0].Path != short {
		t.Errorf("the furthest is %+v", s.Copies[0])
	}
}

// The records before a corruption can still be the best copy.
func TestCorruptCopyEndsBeforeTheCorruption(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := crashdisk.New()
		own := newHistory(t, 0).store(d, 1)
		h := bootstrapped(t)
		end := h.next
		dir := h.topic(8).topic(9).store(d, 2)
		corrupt(t, d, dir, len(encoded(bootstrapped(t)))+70)
		if c := readCopy(t, d, dir); c.EndOffset != int64(end) || len(c.Problems) != 1 {
			t.Errorf("the copy ends at %d, want %d; problems %v", c.EndOffset, end, c.Problems)
		}
		o := optionsOf(1)
		lostBoth(&o)
		if p := mustPlan(t, d, o, own, dir); p.From.Path != dir {
			t.Errorf("plan %+v", p)
		}
	})
}

// A snapshot covers the corrupt segment, so the later segments still count.
func TestCorruptionBeforeSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := crashdisk.New()
		n := newNode(t, d, 300)
		n.topics(2)
		n.snapshot(d, raft.SnapshotID{EndOffset: n.next, Epoch: n.epoch})
		n.topics(2)
		must(t, n.log.Close())
		corrupt(t, d, n.dir, 300)
		c := readCopy(t, d, n.dir)
		if c.EndOffset != int64(n.next) || !c.Corrupt || len(c.Problems) != 1 {
			t.Errorf("the copy ends at %d, want %d; problems %v", c.EndOffset, n.next, c.Problems)
		}
		if topics, _ := c.Image.Topics(); topics != 5 {
			t.Errorf("%d topics", topics)
		}
	})
}

func encoded(h *history) (data []byte) {
	for _, b := range h.batches {
		data = append(data, b.Bytes...)
	}
	return data
}

// A quorum without a majority is reported, with a fix.
func TestUnreachableVoters(t *testing.T) {
	d := crashdisk.New()
	one := bootstrapped(t).store(d, 1)
	two := bootstrapped(t).store(d, 2)
	ahead := bootstrapped(t).topic(8).store(d, 4)
	silent := func(addresses ...string) Describe {
		return func(voter remote.Member) (*health.Quorum, error) {
			if strings.Contains(strings.Join(addresses, " "), voter.Address) {
				return nil, errors.New("connection refused")
			}
			return nil, ErrUndescribed
		}
	}
	for _, test := range []struct {
		dirs   []string
		silent []string
		want   string // in the first problem
	}{
		{[]string{one}, nil, ""},
		{[]string{one}, []string{"c2:9093"}, "voter 2 does not respond"},
		{[]string{one}, []string{"c2:9093", "c3:9093"}, "docs/disaster-recovery.md"},
		{[]string{one, two}, []string{"c1:9093", "c2:9093"}, "If their disks are permanently lost"},
		{[]string{one, ahead}, []string{"c2:9093"}, "voter 2 does not respond"},
		{[]string{one, ahead}, []string{"c2:9093", "c3:9093"}, "broker 4 has 2 more records than any controller here"},
	} {
		var copies []*storedlog.Copy
		for _, dir := range test.dirs {
			copies = append(copies, readCopy(t, d, dir))
		}
		problems := Compare(copies, silent(test.silent...)).Problems
		text := ""
		for _, p := range problems {
			text += p.What + p.Fix
		}
		if !strings.Contains(text, test.want) || (text == "") != (test.want == "") {
			t.Errorf("%v silent: %q, want %q", test.silent, text, test.want)
		}
	}
}

// A voter that cannot be asked may lead, so the survey reports neither a leader nor the lack of one.
func TestLeaderOfSecuredVoters(t *testing.T) {
	d := crashdisk.New()
	copies := []*storedlog.Copy{readCopy(t, d, bootstrapped(t).store(d, 1))}
	for _, test := range []struct {
		secured, leader string
		unknown         bool
		problems        int
	}{{"", "", false, 1}, {"c2:9093", "", true, 0}, {"c2:9093", "c3:9093", false, 0}} {
		s := Compare(copies, func(voter remote.Member) (*health.Quorum, error) {
			switch voter.Address {
			case test.secured:
				return nil, ErrUndescribed
			case test.leader:
				return &health.Quorum{LeaderID: 3}, nil
			}
			return nil, nil
		})
		if s.LeaderUnknown != test.unknown || len(s.Problems) != test.problems {
			t.Errorf("%+v: unknown: %t, problems %v", test, s.LeaderUnknown, s.Problems)
		}
	}
}

// Node 3 claims to lead, node 2 is down, and node 1 follows. A false outage would send the operator to recover.
func TestLeaderMustBeOfThisQuorum(t *testing.T) {
	d := crashdisk.New()
	copies := []*storedlog.Copy{readCopy(t, d, bootstrapped(t).store(d, 1))}
	for reason, test := range map[string]struct {
		disk  int
		epoch int32
		want  string // in the first problem
	}{
		"on its disk":                     {3, 1, "voter 2 does not respond"},
		"on a new disk":                   {33, 1, "no majority"},
		"on a new disk, in a later epoch": {33, 2, "voter 2 does not respond"},
	} {
		s := Compare(copies, func(voter remote.Member) (*health.Quorum, error) {
			if voter.ClusterID != clusterID {
				t.Errorf("the voter must show the cluster id %q, want %q", voter.ClusterID, clusterID)
			}
			switch voter.ID {
			case 1:
				return nil, nil
			case 2:
				return nil, errors.New("connection refused")
			}
			leader := health.Replica{NodeID: 3, DirectoryID: directoryOf(test.disk)}
			return &health.Quorum{LeaderID: 3, LeaderEpoch: test.epoch, Voters: []health.Replica{leader}}, nil
		})
		if len(s.Problems) == 0 || !strings.Contains(s.Problems[0].What, test.want) {
			t.Errorf("%s: got %v, want %q first", reason, s.Problems, test.want)
		}
	}
}

func TestVotersThatCannotBeAskedAreNoOutage(t *testing.T) {
	unused := func(remote.Member) (*health.Quorum, error) { return nil, nil }
	for _, voters := range [][]storedlog.Voter{nil, {{NodeID: 1}}} {
		s := Compare([]*storedlog.Copy{{NodeID: 1, EndOffset: 9, Voters: voters}}, unused)
		if len(s.Problems) > 0 || !s.LeaderUnknown {
			t.Errorf("voters %v: got %v, want no problem, and an unknown leader", voters, s.Problems)
		}
	}
}

// TestCopyOfAnotherMachine: what check --json says is enough to compare, but not to recover from.
func TestCopyOfAnotherMachine(t *testing.T) {
	d := crashdisk.New()
	own := bootstrapped(t).store(d, 1)
	there := bootstrapped(t).topic(8).store(d, 4)
	here := readCopy(t, d, own)
	copied := readCopy(t, d, there)
	text, err := json.Marshal(copied)
	must(t, err)
	var sent storedlog.Copy
	must(t, json.Unmarshal(text, &sent))
	s := Compare([]*storedlog.Copy{here, &sent}, nil)
	if want := Compare([]*storedlog.Copy{here, copied}, nil).Problems; !reflect.DeepEqual(s.Problems, want) {
		t.Errorf("problems %v, want %v", s.Problems, want)
	}
	o := optionsOf(1)
	o.Lost = []int32{5}
	o.Attempts = ended(Refused, "c2:9093", "c3:9093")
	if _, err := s.Plan(o); err == nil || strings.Contains(err.Error(), "\n") ||
		!strings.HasPrefix(err.Error(), "the newest copy is not on this machine") {
		t.Errorf("a recovery from a description: %v", err)
	}

	// The copy itself does, whatever else is said about the same node.
	for _, copies := range [][]*storedlog.Copy{{here, &sent, copied}, {copied, &sent, here}} {
		DropImages(copies)
		if p, err := Compare(copies, nil).Plan(o); err != nil || p.From != copied {
			t.Errorf("with the copy: %+v, %v", p, err)
		}
	}
}

// After retention, the files of a static quorum's broker name no voter. Another copy of its cluster still does.
func TestVotersOfAnotherCopy(t *testing.T) {
	voters := []storedlog.Voter{{NodeID: 1, Addresses: []string{"n1:9093"}}}
	for cluster, wantOutage := range map[string]bool{clusterID: true, "another": false} {
		broker := &storedlog.Copy{Path: "broker", ClusterID: clusterID, NodeID: 4, Epoch: 1, EndOffset: 9}
		voter := &storedlog.Copy{Path: "voter", ClusterID: cluster, NodeID: 1, Epoch: 1, EndOffset: 8, Voters: voters}
		s := Compare([]*storedlog.Copy{broker, voter}, silentVoters(1))
		if (s.outage != nil) != wantOutage || s.LeaderUnknown == wantOutage {
			t.Errorf("a voter of the cluster %s: outage %v, unknown leader %v", cluster, s.outage, s.LeaderUnknown)
		}
	}
}

// Before a second recovery, the broker's directory has the snapshot of the first. Only its saved log has the topics.
func TestBrokerAheadByARecovery(t *testing.T) {
	for epoch, namesSavedLog := range map[int32]bool{3: false, 3 + storedlog.EpochJump: true} {
		s := Compare([]*storedlog.Copy{
			{NodeID: 1, Role: "controller", Epoch: 2, EndOffset: 10},
			{NodeID: 4, Role: "broker", Epoch: epoch, EndOffset: 11},
		}, nil)
		fix := s.brokerAhead()[0].Fix
		if strings.Contains(fix, "saved log") != namesSavedLog || !strings.HasSuffix(fix, "with --from") {
			t.Errorf("epoch %d: %q", epoch, fix)
		}
	}
}
