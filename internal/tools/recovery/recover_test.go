package recovery

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/raftlog"
	"kstorage/internal/storage/storedlog"
	"kstorage/internal/testing/crashdisk"
)

// plan plans a recovery of node 1 from all directories. An address that o.Attempts lacks refuses the connection.
func plan(t testing.TB, fsys disk.FS, o Options, dirs ...string) (*Plan, error) {
	t.Helper()
	var copies []*storedlog.Copy
	for _, dir := range dirs {
		copies = append(copies, readCopy(t, fsys, dir))
	}
	s := Compare(copies, nil)
	given := o.Attempts
	o.Attempts = ended(Refused, s.controllerAddresses(o)...)
	for address := range o.Attempts {
		if attempt, ok := given[address]; ok {
			o.Attempts[address] = attempt
		}
	}
	return s.Plan(o)
}

// ended returns attempts with one outcome.
func ended(outcome Outcome, addresses ...string) Attempts {
	attempts := Attempts{}
	for _, address := range addresses {
		attempts[address] = Attempt{Outcome: outcome}
	}
	return attempts
}

func mustPlan(t testing.TB, fsys disk.FS, o Options, dirs ...string) *Plan {
	t.Helper()
	p, err := plan(t, fsys, o, dirs...)
	must(t, err)
	return p
}

// openAsNode opens the log as a starting node does.
func openAsNode(t testing.TB, fsys disk.FS, dir string) (raft.Recovered, *metadata.Image) {
	t.Helper()
	log, found, err := raftlog.Open(fsys, path.Join(dir, checkpoint.MetadataDir), raftlog.Config{SegmentBytes: 1 << 30})
	must(t, err)
	defer log.Close()
	c := readCopy(t, fsys, dir) // the files as the node has repaired them
	must(t, c.ReplayErr)
	return found, c.Image
}

// TestRecovery: the node becomes the only voter of the same cluster, in a much later epoch, at the same offset.
func TestRecovery(t *testing.T) {
	d := crashdisk.New()
	own := bootstrapped(t).store(d, 1)
	broker := bootstrapped(t).topic(8).lead(2).topic(9)
	from := broker.store(d, 4)
	o := optionsOf(1)
	o.Lost = []int32{5}
	p := mustPlan(t, d, o, own, from)
	if p.From.Path != from || p.Topics != 3 {
		t.Errorf("plan %+v", p)
	}
	must(t, p.write(d))
	found, image := openAsNode(t, d, own)
	// One offset behind the copy: a broker that has all of it loads only what is later.
	if found.LogStart != broker.next+1 || found.LogEnd != broker.next+1 || len(found.Snapshots) != 1 ||
		found.Snapshots[0].ID.Epoch != 2+storedlog.EpochJump+99 {
		t.Errorf("the node starts with %+v, and the best copy ended at %d", found, broker.next)
	}
	if v := found.Snapshots[0].Voters; len(v) != 1 || v[0].Key != voterWith(1).Key || v[0].Endpoints[0] != endpointOf(1) {
		t.Errorf("the voters are %+v", v)
	}
	part, ok := image.Partition(topicID(9), 0) // which the lost broker has left
	const jump = storedlog.EpochJump
	if !ok || part.LeaderEpoch != 3+jump || part.Epoch != 8+1+jump || image.NextProducerID() != jump {
		t.Errorf("partition %+v, next producer id %d: they must be above all that was given before", part,
			image.NextProducerID())
	}

	again := mustPlan(t, d, o, own, from)
	if !again.Recovered {
		t.Errorf("after the recovery there is still something to do: %+v", again)
	}
}

// TestStaticVoters: the configuration has the voters, so the recovered log has none.
func TestStaticVoters(t *testing.T) {
	d := crashdisk.New()
	own := newHistory(t, 1).level().topic(3).store(d, 1)
	o := optionsOf(1)
	o.StaticVoters = configured(1)
	o.Lost = []int32{1}
	must(t, mustPlan(t, d, o, own).write(d))
	if found, image := openAsNode(t, d, own); found.Snapshots[0].KRaftVersion != 0 || image == nil {
		t.Errorf("the node starts with %+v", found)
	}
	if again := mustPlan(t, d, o, own); !again.Recovered {
		t.Errorf("after the recovery there is still something to do: %+v", again)
	}
}

// TestNewDisks: in a quorum with fixed voters, a new disk of a voter does not have what the voter had.
func TestNewDisks(t *testing.T) {
	d := crashdisk.New()
	dir := newHistory(t, 1).level().topic(3).store(d, 1)
	log, _, err := raftlog.Open(d, path.Join(dir, checkpoint.MetadataDir), raftlog.Config{SegmentBytes: 1 << 30})
	must(t, err)
	must(t, log.WriteQuorumState(raft.QuorumState{LeaderID: 1, Epoch: 1, Voted: raft.ReplicaKey{NodeID: raft.None},
		Voters: []raft.NodeID{1, 2, 3}}), log.Close())
	old := readCopy(t, d, dir)
	empty := readCopy(t, d, newHistory(t, 0).store(d, 2))
	if s := Compare([]*storedlog.Copy{old, empty}, nil); len(s.Voters) != 3 || s.Seen(s.Voters[1]) {
		t.Errorf("voters %+v", s.Voters)
	}
	third := readCopy(t, d, newHistory(t, 1).level().store(d, 3))
	if s := Compare([]*storedlog.Copy{old, third}, nil); !s.Seen(s.Voters[2]) {
		t.Error("two of three voters are here")
	}
}

// A copy that turns up after the recovery may have more records than the earlier copies. They are reported.
func TestLostRecords(t *testing.T) {
	d := crashdisk.New()
	h := bootstrapped(t)
	own := h.store(d, 1)
	o := optionsOf(1)
	lostBoth(&o)
	must(t, mustPlan(t, d, o, own).write(d))
	same := bootstrapped(t).store(d, 4)
	more := bootstrapped(t).topic(8).store(d, 5)
	check := func() {
		t.Helper()
		if p := mustPlan(t, d, o, own, same); !p.Recovered {
			t.Errorf("a copy with the same records: %+v", p)
		}
		want := fmt.Sprintf("node 5 has 2 records that are missing from the recovered cluster: /n5, from offset %d on",
			bootstrapped(t).next)
		if _, err := plan(t, d, o, own, same, more); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("a copy with more records: %v, want %s", err, want)
		}
	}
	check()

	// It stays so while the recovered cluster goes on.
	log, found, err := raftlog.Open(d, path.Join(own, checkpoint.MetadataDir), raftlog.Config{SegmentBytes: 1 << 30})
	must(t, err)
	h.next = found.LogEnd
	h.batches = nil
	h.lead(found.Snapshots[0].ID.Epoch + 1).topic(9).topic(10)
	must(t, log.Append(raft.AppendLog{Batches: h.batches, EndOffset: h.next, Generation: 1}, 1))
	_, err = log.Sync()
	must(t, err, log.Close())
	check()
}

// TestLostBrokersLeadNothing: a broker that is left leads at once, as if the others had failed before it.
func TestLostBrokersLeadNothing(t *testing.T) {
	d := crashdisk.New()
	own := bootstrapped(t).store(d, 1)
	left := bootstrapped(t).store(d, 5)
	o := optionsOf(1)
	o.Lost = []int32{4}
	must(t, mustPlan(t, d, o, own, left).write(d))
	_, image := openAsNode(t, d, own)
	part, _ := image.Partition(topicID(7), 0)
	if part.Leader != 5 || part.ISR != metadata.BrokersOf(5) || !image.Broker(4).Fenced || image.Broker(5).Fenced {
		t.Errorf("partition %+v", part)
	}
}

// backup writes the directory of a node with a snapshot in place of its log. The default voters are 1, 2 and 3.
func backup(t testing.TB, fsys disk.FS, node int, voters ...raft.Voter) string {
	if voters == nil {
		voters = []raft.Voter{voterWith(1), voterWith(2), voterWith(3)}
	}
	dir := bootstrapped(t).store(fsys, node)
	c := readCopy(t, fsys, dir)
	log := path.Join(dir, checkpoint.MetadataDir)
	var file bytes.Buffer
	w, err := snapshot.NewWriter(&file, snapshot.Header{LeaderEpoch: c.Epoch, KRaftVersion: 1, Voters: voters})
	must(t, err)
	entries, err := fsys.ReadDir(log)
	must(t, err, c.Image.WriteSnapshot(w), w.Close())
	for _, e := range entries {
		must(t, fsys.Remove(path.Join(log, e.Name())))
	}
	put(t, fsys, path.Join(log, snapshot.ID{EndOffset: c.EndOffset, Epoch: c.Epoch}.String()), file.Bytes())
	return dir
}

// TestUndo: without the added file, the log is what it was.
func TestUndo(t *testing.T) {
	d := crashdisk.New()
	dir := bootstrapped(t).store(d, 1)
	before := tree(t, d, dir)
	o := optionsOf(1)
	o.Lost = []int32{4, 5}
	p := mustPlan(t, d, o, dir)
	must(t, p.write(d), d.Remove(p.File))
	after := tree(t, d, dir)
	for line := range strings.Lines(after) {
		if !strings.Contains(line, storedlog.KeptPrefix) && !strings.Contains(before, line) {
			t.Errorf("changed: %.100s", line)
		}
	}
	if len(after) < 2*len(before)-len(before)/2 {
		t.Error("the old files are not kept")
	}
}

// TestInterruptedRecovery: whenever the power fails, the directory is the old one or the recovered one.
func TestInterruptedRecovery(t *testing.T) {
	o := optionsOf(1)
	o.Lost = []int32{4, 5}
	for step := 1; ; step++ {
		d := crashdisk.New()
		h := bootstrapped(t)
		dir := h.store(d, 1)
		p := mustPlan(t, d, o, dir)
		d.CrashAt(d.Steps() + step)
		err := p.write(d)
		if err != nil && !errors.Is(err, crashdisk.ErrCrashed) {
			t.Fatal(err)
		}
		for _, seed := range []uint64{crashdisk.Lost, crashdisk.Kept, 2, 3, 4} {
			after := d.Restart(seed)
			found, _ := openAsNode(t, after, dir)
			recovered := len(found.Snapshots) > 0
			end := h.next
			if recovered {
				end++
			}
			finishedButLost := err == nil && !recovered
			if found.LogEnd != end || recovered != (found.LogStart == end) || finishedButLost {
				t.Errorf("crash at step %d (%s), seed %d: %+v", step, d.LastStep(), seed, found)
			}
			if !recovered { // it can be done again
				must(t, mustPlan(t, after, o, dir).write(after))
			}
		}
		if err == nil {
			return
		}
	}
}

type withoutLinks struct{ disk.FS }

func (withoutLinks) Link(string, string) error { return syscall.ENOTSUP }

func TestOldLogIsCopiedWithoutHardLinks(t *testing.T) {
	o := optionsOf(1)
	lostBoth(&o)
	linked, copied := crashdisk.New(), crashdisk.New()
	for _, d := range []disk.FS{linked, withoutLinks{copied}} {
		must(t, mustPlan(t, d, o, bootstrapped(t).store(d, 1)).write(d))
	}
	if got, want := tree(t, copied.Restart(crashdisk.Lost), "/n1"), tree(t, linked, "/n1"); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

// TestFailedRecovery: whatever fails, such as a full disk, the files are as before.
func TestFailedRecovery(t *testing.T) {
	o := optionsOf(1)
	lostBoth(&o)
	for step := 1; ; step++ {
		d := crashdisk.New()
		dir := bootstrapped(t).store(d, 1)
		before := tree(t, d, dir)
		p := mustPlan(t, d, o, dir)
		d.FailAt(d.Steps()+step, syscall.ENOSPC)
		err := new(Directory).Write(withoutLinks{d}, p) // a link that fails is no failure
		if !d.Faulted() {
			must(t, err)
			return
		}
		if after := tree(t, d, dir); !errors.Is(err, syscall.ENOSPC) || after != before {
			t.Errorf("step %d (%s): got %v, want ENOSPC and unchanged files\n%s", step, d.LastStep(), err, after)
		}
	}
}

// failingReads is a disk whose files can be opened, but not read.
type failingReads struct{ disk.FS }

func (d failingReads) Open(name string) (disk.Reader, error) {
	r, err := d.FS.Open(name)
	return failingReader{r}, err
}

type failingReader struct{ disk.Reader }

func (failingReader) Read([]byte) (int, error) { return 0, syscall.EIO }

// The node deletes its old log at the first start, so a recovery that cannot keep that log must fail.
func TestOldLogThatCannotBeKept(t *testing.T) {
	d := crashdisk.New()
	o := optionsOf(1)
	lostBoth(&o)
	p := mustPlan(t, d, o, bootstrapped(t).store(d, 1))
	failing := func(call string) disk.FS { return crashdisk.WithFaults(d, crashdisk.Faults{call: syscall.EIO}) }
	for call, fsys := range map[string]disk.FS{
		"ReadDir": failing("ReadDir " + p.logDir),
		"Open":    failing("Open " + p.logDir + "/00000000000000000000.log"),
		"SyncDir": failing("SyncDir /n1"),
		"Read":    failingReads{d},
	} {
		if err := p.write(withoutLinks{fsys}); !errors.Is(err, syscall.EIO) {
			t.Errorf("%s: got %v, want EIO", call, err)
		}
	}
}

// The disk reports no error here, but the snapshot would lack records.
func TestImageThatCannotBeWritten(t *testing.T) {
	d := crashdisk.New()
	o := optionsOf(1)
	lostBoth(&o)
	p := mustPlan(t, d, o, bootstrapped(t).store(d, 1))
	p.image = readCopy(t, d, newHistory(t, 0).store(d, 2)).Image
	wantRefusal(t, p.write(d), "without metadata.version")
}

// A broker's copy may name this node as the only voter, but the node itself still lacks those records.
func TestOnlyVoterBehindABroker(t *testing.T) {
	d := crashdisk.New()
	h := loneVoter(t).broker(4)
	if p := mustPlan(t, d, optionsOf(1), h.store(d, 1), h.topic(8).store(d, 4)); p.Recovered {
		t.Error("there is nothing to recover, want a recovery from the broker's copy")
	}
}

// TestRefusals: each reason not to recover is named, with the way on.
func TestRefusals(t *testing.T) {
	tests := []struct {
		reason  string
		prepare func(d disk.FS) (dirs []string)
		change  func(*Options)
		want    string
	}{
		{"brokers without a copy",
			func(d disk.FS) []string { return []string{bootstrapped(t).store(d, 1)} }, nil,
			"brokers 4,5 may have newer metadata"},
		{"one of them", func(d disk.FS) []string {
			return []string{bootstrapped(t).store(d, 1), bootstrapped(t).store(d, 5)}
		}, nil,
			"broker 4 may have newer metadata"},
		{"copies of a majority of the voters", func(d disk.FS) []string {
			return []string{bootstrapped(t).store(d, 1), bootstrapped(t).store(d, 2)}
		}, nil, "brokers 4,5 may have newer metadata"},
		{"a backup of a voter", func(d disk.FS) []string {
			return []string{bootstrapped(t).store(d, 1), backup(t, d, 2)}
		}, nil, "brokers 4,5 may have newer metadata"},
		{"a backup of a broker", func(d disk.FS) []string {
			return []string{bootstrapped(t).store(d, 1), backup(t, d, 4), bootstrapped(t).store(d, 5)}
		}, nil, "broker 4 may have newer metadata"},
		{"a broker that may have been unfenced since", func(d disk.FS) []string {
			b := record.NewRegisterBroker(3)
			b.BrokerID = 6
			b.Fenced = true
			return []string{bootstrapped(t).records(b).store(d, 1)}
		}, lostBoth, "broker 6 may have newer metadata"},
		{"the only voter, restored from a backup", func(d disk.FS) []string {
			return []string{backup(t, d, 1, voterWith(1))}
		}, nil, "brokers 4,5 may have newer metadata"},
		{"an old copy of a broker", func(d disk.FS) []string {
			old := bootstrapped(t)
			dirs := []string{old.store(d, 4), old.store(d, 5)}
			later := bootstrapped(t)
			later.time = freshMillis + 1
			return append(dirs, later.topic(8).store(d, 1))
		}, nil, "brokers 4,5 may have newer metadata"},
		{"a corrupt copy of a broker", func(d disk.FS) []string {
			dirs := []string{
				bootstrapped(t).store(d, 1), bootstrapped(t).topic(8).topic(9).store(d, 4), bootstrapped(t).store(d, 5),
			}
			corrupt(t, d, dirs[1], len(encoded(bootstrapped(t)))+70)
			return dirs
		}, nil, "broker 4 may have newer metadata"},
		{"an unfinished migration", func(d disk.FS) []string {
			state := &record.ZkMigrationState{ZkMigrationState: 1}
			return []string{bootstrapped(t).records(state).store(d, 1)}
		}, lostBoth, "migration from ZooKeeper"},
		{"another cluster", func(d disk.FS) []string {
			dirs := []string{bootstrapped(t).store(d, 1), bootstrapped(t).store(d, 4)}
			put(t, d, "/n4/meta.properties", []byte("version=1\nnode.id=4\ncluster.id=AAAAAAAAAAAAAAAAAAAAAA\n"))
			return dirs
		}, lostBoth, "the copies belong to different clusters"},
		{"two histories", func(d disk.FS) []string {
			other := newHistory(t, 1).level().topic(1)
			return []string{bootstrapped(t).store(d, 1), other.store(d, 4)}
		}, lostBoth, "different histories"},
		{"voters that only the configuration knows", func(d disk.FS) []string {
			return []string{newHistory(t, 1).level().topic(3).store(d, 1)}
		}, func(o *Options) {
			o.StaticVoters = configured(1, 2, 3)
			o.Lost = []int32{1}
		}, "voters defines this static quorum"},
		{"a corrupt log of its own", func(d disk.FS) []string {
			dir := bootstrapped(t).topic(8).topic(9).store(d, 1)
			corrupt(t, d, dir, 300)
			return []string{dir}
		}, lostBoth, "the metadata log of this node is corrupt"},
		{"a copy that may be of any cluster", func(d disk.FS) []string {
			dirs := []string{bootstrapped(t).store(d, 1), bootstrapped(t).store(d, 4)}
			must(t, d.Remove("/n4/meta.properties"))
			return dirs
		}, lostBoth, "there is no usable meta.properties"},
		{"nothing to go on with", func(d disk.FS) []string { return []string{newHistory(t, 0).store(d, 1)} }, nil,
			"there is no metadata to recover the cluster from"},
		{"an epoch that would overflow", func(d disk.FS) []string {
			return []string{bootstrapped(t).lead(math.MaxInt32-storedlog.EpochJump).store(d, 1)}
		}, lostBoth, "too high for another recovery"},
		{"the only voter, with a record that this release does not know", func(d disk.FS) []string {
			unknown := record.Entry{Value: []byte{record.FrameVersion, 99, 0, 0}}
			return []string{loneVoter(t).add(false, unknown).store(d, 1)}
		}, nil, "cannot be read to its end"},
		{"a record that this release does not know", func(d disk.FS) []string {
			unknown := record.Entry{Value: []byte{record.FrameVersion, 99, 0, 0}}
			return []string{bootstrapped(t).add(false, unknown).store(d, 1)}
		}, lostBoth, "cannot be read to its end"},
	}
	for _, test := range tests {
		t.Run(test.reason, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { // a corrupt copy is read twice
				d := crashdisk.New()
				dirs := test.prepare(d)
				before := tree(t, d, "/")
				o := optionsOf(1)
				if test.change != nil {
					test.change(&o)
				}
				_, err := plan(t, d, o, dirs...)
				all := problem.All(err)
				if len(all) != 1 {
					t.Fatalf("errors %v, want %q", all, test.want)
				}
				if p, ok := errors.AsType[*problem.Problem](all[0]); !ok || !strings.Contains(p.What, test.want) || p.Fix == "" {
					t.Errorf("error %v, want %q", err, test.want)
				}
				if tree(t, d, "/") != before {
					t.Error("files have changed")
				}
			})
		})
	}
}

func lostBoth(o *Options) { o.Lost = []int32{4, 5} }

// Only a caller that asks for it gets the image of a corrupt log.
func TestCorruptLogHasNoImage(t *testing.T) {
	d := crashdisk.New()
	dir := bootstrapped(t).topic(8).topic(9).store(d, 1)
	corrupt(t, d, dir, 500)
	c, err := storedlog.Read(d, dir)
	must(t, err)
	if !c.Corrupt || c.Image != nil {
		t.Errorf("Read: corrupt is %t, and the image is %v", c.Corrupt, c.Image)
	}
	if readCopy(t, d, dir).Image == nil {
		t.Error("Salvage returns no image")
	}
}

// corrupt changes a byte of the log, far from its end.
func corrupt(t testing.TB, fsys disk.FS, dir string, at int) {
	name := path.Join(dir, checkpoint.MetadataDir, "00000000000000000000.log")
	data, err := fsys.ReadFile(name)
	must(t, err)
	data[at]++
	put(t, fsys, name, data)
}

// BenchmarkMillion recovers a log of a million records.
func BenchmarkMillion(b *testing.B) {
	h := bootstrapped(b)
	h.root = b.TempDir()
	for number := range 500_000 {
		h.topic(1000 + number)
	}
	dir := h.store(disk.OS, 1)
	o := optionsOf(1)
	o.Directory = dir
	lostBoth(&o)
	for b.Loop() {
		p := mustPlan(b, disk.OS, o, dir)
		kept := path.Join(dir, checkpoint.MetadataDir, keptName(p.header.LeaderEpoch))
		must(b, p.write(disk.OS), os.Remove(p.File), os.RemoveAll(kept))
	}
}

// The snapshot of a recovery does not name the former voters. Voter 3 has never registered, and 6 and 7 do not vote.
func TestRepeatedRunGuessesNoStaticVoters(t *testing.T) {
	d := crashdisk.New()
	own := static(t, 1, 2, 3).controller(2).broker(2).controller(6).controller(7).store(d, 1)
	o := optionsOf(1)
	o.StaticVoters = configured(1)
	declared := o
	declared.LostDisks = []int32{2, 3}
	first := mustPlan(t, d, declared, own)
	must(t, first.write(d))

	steps := fmt.Sprint(mustPlan(t, d, o, own).Steps)
	if strings.Contains(steps, "Give node") || !strings.Contains(steps, "The former voters are not known") {
		t.Errorf("without the summary: %s", steps)
	}
	declared.earlier = Compare([]*storedlog.Copy{readCopy(t, d, own)}, nil).readSummary(d, o)
	if again := mustPlan(t, d, declared, own); !again.Recovered || !slices.Equal(again.Steps, first.Steps) {
		t.Errorf("got\n%v\nwant\n%v", again.Steps, first.Steps)
	}
}

// A summary that cannot be used must not pass for one without voters.
func TestRepeatedRunWithCorruptSummary(t *testing.T) {
	inNetwork(t, func(t *testing.T, n *network) {
		n.store(bootstrapped(t).controller(2).controller(3), 1)
		c := n.confirmed()
		first := mustRun(t, c)
		put(t, disk.OS, path.Join(first.logDir, keptName(first.header.LeaderEpoch), summaryName), []byte("{"))
		requireSteps(t, stepLines(mustRun(t, c).Plan), "--voters 3 ")
	})
}

func TestRepeatedRunTakesOnlyTypedLosses(t *testing.T) {
	d := crashdisk.New()
	own := bootstrapped(t).store(d, 1)
	o := optionsOf(1)
	o.LostDisks = []int32{4, 5}
	must(t, mustPlan(t, d, o, own).write(d))

	o.earlier = Compare([]*storedlog.Copy{readCopy(t, d, own)}, nil).readSummary(d, o)
	o.LostDisks = []int32{4}
	again := mustPlan(t, d, o, own)
	if steps := fmt.Sprint(again.Steps); !strings.Contains(steps, "--lost-disks 4}") {
		t.Error(steps)
	}
	if texts := fmt.Sprint(warnings(again, o)); !strings.Contains(texts, "has counted broker 5 as lost") {
		t.Error(texts)
	}
	o.LostDisks = nil
	if steps := fmt.Sprint(mustPlan(t, d, o, own).Steps); strings.Contains(steps, "--lost-disks") {
		t.Error(steps)
	}
}

func TestRepeatedRunKnowsTheVotersWithDisks(t *testing.T) {
	h := static(t, 1, 2, 3).controller(1).controller(2).controller(3)
	d := crashdisk.New()
	own := h.store(d, 1)
	o := optionsOf(1)
	o.StaticVoters = configured(1)
	first := mustPlan(t, d, o, own, h.store(d, 3))
	must(t, first.write(d))

	o.earlier = Compare([]*storedlog.Copy{readCopy(t, d, own)}, nil).readSummary(d, o)
	if again := mustPlan(t, d, o, own); !slices.Equal(again.Steps, first.Steps) {
		t.Errorf("got\n%v\nwant\n%v", again.Steps, first.Steps)
	}
	o.LostDisks = []int32{3}
	if steps := fmt.Sprint(mustPlan(t, d, o, own).Steps); !strings.Contains(steps, "Give node 3") {
		t.Errorf("after the loss of that disk: %s", steps)
	}
}

// The recovered controller restarts when it has a majority, and the other static voters have none without it.
func TestOrderOfStaticVoters(t *testing.T) {
	for count, want := range map[int32]string{
		2: "Start 1, Give 2, Go 2, On 1",
		3: "Start 1, Give 2, Go 2, Before 1, On 1, Go 2, Give 3, Go 3",
		4: "Start 1, Give 2, Go 2, Give 3, Go 3, Before 1, On 1, Go 3, Give 4, Go 4",
		5: "Start 1, Give 2, Go 2, Give 3, Go 3, Before 1, On 1, Go 3, Give 4, Go 4, Give 5, Go 5",
	} {
		h := static(t, []raft.NodeID{1, 2, 3, 4, 5}[:count]...)
		for id := range count {
			h.controller(id + 1)
		}
		d := crashdisk.New()
		o := optionsOf(1)
		o.StaticVoters = configured(1)
		firstWordAndNode := regexp.MustCompile(`^(\w+) .*?node (\d)`)
		var got []string
		for _, step := range mustPlan(t, d, o, h.store(d, 1)).Steps {
			if match := firstWordAndNode.FindStringSubmatch(step.Text); match != nil {
				got = append(got, match[1]+" "+match[2])
			}
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("%d voters: the steps are %q, want %s", count, got, want)
		}
	}
}

// With its full list, the recovered controller is not healthy until the empty voter is back, which must come later.
func TestStaticQuorumElectsBeforeItsRestart(t *testing.T) {
	h := static(t, 1, 2, 3).controller(1).controller(2).controller(3).broker(3)
	d := crashdisk.New()
	o := optionsOf(1)
	o.StaticVoters = configured(1)
	o.LostDisks = []int32{3}
	steps := fmt.Sprint(mustPlan(t, d, o, h.store(d, 1), h.store(d, 2)).Steps)
	order := `Wait until it leads.*Start node 2.*Before you start another broker.*voters back.*Give node 3`
	if !regexp.MustCompile(order).MatchString(steps) {
		t.Error(steps)
	}
}

// With four of five voters, the restart comes first. No wait for a healthy quorum may precede the empty voter then.
func TestStaticQuorumDoesNotWaitForAnEmptyVoter(t *testing.T) {
	h := static(t, 1, 2, 3, 4, 5).controller(1).controller(2).controller(3).controller(4).controller(5).broker(4).broker(5)
	d := crashdisk.New()
	o := optionsOf(1)
	o.StaticVoters = configured(1)
	o.Lost = nil
	o.LostDisks = []int32{5}
	steps := fmt.Sprint(mustPlan(t, d, o, h.store(d, 1), h.store(d, 2), h.store(d, 3), h.store(d, 4)).Steps)
	between := regexp.MustCompile(`voters back.*the running brokers.*kstorage elect.*Give node 5`).FindString(steps)
	if between == "" || strings.Contains(between, "--wait") {
		t.Error(steps)
	}
}
