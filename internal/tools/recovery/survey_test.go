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
