package nodedirs

import (
	"errors"
	"fmt"
	"slices"
	"syscall"
	"testing"

	"github.com/google/uuid"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/storage/raftlog"
	"kstorage/internal/testing/crashdisk"
	"kstorage/internal/testing/tier"
	"kstorage/metaprops"
)

// storageCrashCase is a start, after which the node learns an id, on a disk on which anything may go wrong.
type storageCrashCase struct {
	reason string
	s      Config
	files  files
	learn  string // the id that the node learns; "": none
	want   string // the id that it has in the end
}

var storageCrashCases = []storageCrashCase{
	{"first start of a broker, metadata directory in the middle", brokerOn("/d1", "/d2", "/var/lib/d3").metadataOn("/d2"),
		files{"/d1/lost+found/": ""}, "", ""},
	{"first start of an observer controller, metadata directory of its own",
		controllerOn("/d1", "/d2").metadataOn("/var/meta"), nil, "", ""},
	{"first start, and the id is learned", brokerOn("/d1", "/d2"), files{"/d2/meta.properties.tmp": "torn"},
		clusterA, clusterA},
	{"the id is learned", controllerOn("/d1", "/d2", "/d3").metadataOn("/d3"), files{
		"/d1/meta.properties": metaProperties(2, "", dirA), "/d2/meta.properties": metaProperties(2, "", dirB),
		"/d3/meta.properties": metaProperties(2, "", dirC)}, clusterA, clusterA},
	{"the id is in one file", brokerOn("/d1", "/d2"), files{
		"/d1/meta.properties": metaProperties(2, "", dirA),
		"/d2/meta.properties": metaProperties(2, clusterA, dirB)}, "", clusterA},
	{"a directory has no id", controllerOn("/d1", "/d2"), files{
		"/d1/meta.properties": metaProperties(1, clusterA, ""),
		"/d2/meta.properties": metaProperties(1, clusterA, dirB)}, "", clusterA},
	{"a disk is added", controllerOn("/d1", "/d2", "/d3"), files{
		"/d1/meta.properties": metaProperties(1, clusterA, dirA),
		"/d2/meta.properties": metaProperties(1, clusterA, dirB)}, "", clusterA},
}

func (c *storageCrashCase) run(fsys disk.FS) (*Storage, error) {
	st, _, err := openOn(fsys, c.s)
	if err != nil || c.learn == "" {
		return st, err
	}
	return st, st.PersistClusterID(c.learn)
}

func (c *storageCrashCase) dirs() []string {
	dirs := c.s.LogDirs
	if c.s.MetadataDir != dirs[0] && c.s.MetadataDir[:2] != "/d" {
		dirs = append([]string{c.s.MetadataDir}, dirs...)
	}
	return dirs
}

// ids are the directory ids that a disk has.
func (c *storageCrashCase) ids(t *testing.T, d *crashdisk.Disk, at string) map[string]metaprops.DirectoryID {
	t.Helper()
	ids := map[string]metaprops.DirectoryID{}
	for _, dir := range metaprops.Load(c.dirs(), "", d).In(metaprops.Formatted) {
		ids[dir.Path] = dir.Properties.DirectoryID
		if id := dir.Properties.ClusterID; id != "" && id != clusterA {
			t.Fatalf("%s: %s has the cluster id %q", at, dir.Path, id)
		}
	}
	return ids
}

// check checks that all is there, and that the directory ids of before are.
func (c *storageCrashCase) check(t *testing.T, d *crashdisk.Disk, before map[string]metaprops.DirectoryID, at string) {
	t.Helper()
	ensemble := metaprops.Load(c.dirs(), "", d)
	if err := ensemble.Verify(metaprops.Expect{NodeID: 1}); err != nil {
		t.Fatalf("%s: %v", at, err)
	}
	for _, dir := range ensemble.Dirs {
		p := dir.Properties
		if dir.State != metaprops.Formatted || p.ClusterID != c.want || p.DirectoryID.IsZero() {
			t.Fatalf("%s: %s is %+v, expected the cluster id %q", at, dir.Path, dir, c.want)
		}
		if id := before[dir.Path]; !id.IsZero() && id != p.DirectoryID {
			t.Fatalf("%s: %s had the directory id %v, and has %v", at, dir.Path, id, p.DirectoryID)
		}
	}
}

// again starts the node on what a crash has left. What was there stays, and what the node then uses survives any loss
// of power.
func (c *storageCrashCase) again(t *testing.T, d *crashdisk.Disk, at string) {
	t.Helper()
	before := c.ids(t, d, at)
	for dir, b := range c.files {
		p, err := metaprops.Decode([]byte(b))
		if parent := disk.Parent(dir); err == nil && !p.DirectoryID.IsZero() && before[parent] != p.DirectoryID {
			t.Fatalf("%s: %s had the directory id %v, and has %v", at, parent, p.DirectoryID, before[parent])
		}
	}
	if _, err := c.run(d); err != nil {
		t.Fatalf("%s: the next start: %v", at, err)
	}
	c.check(t, d, before, at)
	c.check(t, d.Restart(crashdisk.Lost), c.ids(t, d, at), at+", and the power goes after the next start")
}

func TestStorageIsKilledAnywhere(t *testing.T) {
	tier.Long(t)
	for _, c := range storageCrashCases {
		t.Run(c.reason, func(t *testing.T) {
			whole := c.files.disk(t)
			if _, err := c.run(whole); err != nil {
				t.Fatal(err)
			}
			c.again(t, whole.Restart(crashdisk.Lost), "undisturbed")
			for step := 1; step <= whole.Steps(); step++ {
				d := c.files.disk(t)
				d.CrashAt(step)
				c.run(d) // behind the metadata directory's rename a crash looks like failing data directories
				at := fmt.Sprintf("killed at step %d, %s", step, d.LastStep())
				c.again(t, d.Kill(), at)
				for seed := range uint64(16) {
					c.again(t, d.Restart(seed), fmt.Sprintf("%s, power lost with seed %d", at, seed))
				}
			}
		})
	}
}

// Wherever its first start was killed, a node that has met no quorum can still be formatted.
func TestFirstStartIsKilledAndCanBeFormatted(t *testing.T) {
	for _, s := range []Config{brokerOn("/d1", "/d2").metadataOn("/d2"), controllerOn("/var/lib/kafka")} {
		whole := files{}.disk(t)
		if _, _, err := openOn(whole, s); err != nil {
			t.Fatal(err)
		}
		for step := 1; step <= whole.Steps()+1; step++ {
			d := files{}.disk(t)
			d.CrashAt(step)
			openOn(d, s)
			for seed := range uint64(16) {
				if formatted := logdir.Load(s.LogDirs, s.MetadataDir, d.Restart(seed)).In(metaprops.Formatted); len(formatted) > 0 {
					t.Fatalf("killed at step %d, %s, seed %d: %s counts as formatted", step, d.LastStep(), seed, formatted[0].Path)
				}
			}
		}
	}
}

// A format that was killed while it cleared the directories of such a node leaves what can be started again.
func TestClearIsKilledAndTheNodeStarts(t *testing.T) {
	for _, s := range []Config{brokerOn("/d1", "/d2").metadataOn("/d2"), controllerOn("/d1", "/d2")} {
		started := func() *crashdisk.Disk {
			d := files{}.disk(t)
			if _, _, err := openOn(d, s); err != nil {
				t.Fatal(err)
			}
			log, _, err := raftlog.Open(d, disk.Join(s.MetadataDir, checkpoint.MetadataDir),
				raftlog.Config{SegmentBytes: 1 << 30, SegmentMillis: 1 << 40})
			if err != nil {
				t.Fatal(err)
			}
			log.Close()
			return d.Restart(crashdisk.Kept)
		}
		clear := func(d *crashdisk.Disk) *metaprops.DirError {
			_, err := logdir.Clear(d, logdir.Load(s.LogDirs, s.MetadataDir, d))
			return err
		}
		whole := started()
		if err := clear(whole); err != nil || whole.Steps() < 10 {
			t.Fatalf("%v, %d steps", err, whole.Steps())
		}
		for step := 1; step <= whole.Steps(); step++ {
			d := started()
			d.CrashAt(step)
			if err := clear(d); err == nil {
				t.Fatalf("all went well, but it was killed at step %d, %s", step, d.LastStep())
			}
			for seed := range uint64(16) {
				if _, _, err := openOn(d.Restart(seed), s); err != nil {
					t.Fatalf("killed at step %d, %s, seed %d: %v", step, d.LastStep(), seed, err)
				}
			}
		}
	}
}

// A step that fails stops the node with an *problem.Problem, or takes a data directory offline; the next start
// completes it.
func TestStorageFailsAnywhere(t *testing.T) {
	for _, c := range storageCrashCases {
		t.Run(c.reason, func(t *testing.T) {
			whole := c.files.disk(t)
			if _, err := c.run(whole); err != nil {
				t.Fatal(err)
			}
			for step := 1; step <= whole.Steps(); step++ {
				d := c.files.disk(t)
				d.FailAt(step, syscall.EIO)
				st, err := c.run(d)
				at := fmt.Sprintf("failed at step %d, %s", step, d.LastStep())
				for _, dir := range c.dirs() {
					temp := disk.Join(dir, metaprops.TempName)
					if _, err := d.Stat(temp); err == nil && c.files[temp] == "" {
						t.Fatalf("%s: it has left %s", at, temp)
					}
				}
				if err == nil && len(metaprops.Load(c.dirs(), "", c.files.disk(t)).In(metaprops.Formatted)) == 0 {
					isLost := func(d *logDir) bool { return d.offline != nil && !d.Properties.DirectoryID.IsZero() }
					if !slices.ContainsFunc(st.dirs, isLost) {
						t.Fatalf("%s: it makes its first start without one of its directories", at)
					}
				}
				if err != nil {
					e, ok := errors.AsType[*problem.Problem](err)
					if !ok || !errors.Is(err, syscall.EIO) || e.What == "" || e.Fix == "" {
						t.Fatalf("%s: %v", at, err)
					}
				} else if p := stored(t, d, c.s.MetadataDir); p.ClusterID != st.ClusterID() ||
					uuid.UUID(p.DirectoryID) != st.DirectoryID() {
					t.Fatalf("%s: it runs with %+v, and the node takes itself for %q", at, p, st.ClusterID())
				}
				c.again(t, d.Kill(), at)
				c.again(t, d.Restart(crashdisk.Lost), at+", power lost")
			}
		})
	}
}

// A killed start that wipes is repeated: what is left of the log is no log that a node would go on with.
func TestWipeIsKilledAnywhere(t *testing.T) {
	logPath := "/d1/__cluster_metadata-0/"
	f := files{
		"/d1/meta.properties": metaProperties(2, "", dirA),
		logPath + "00000000000000000000-0000000000.checkpoint": "zero",
		logPath + "00000000000000000000.log":                   "x",
		logPath + "leader-epoch-checkpoint":                    "x",
		logPath + "quorum-state":                               "x",
	}
	run := func(d *crashdisk.Disk) error {
		st, _, err := openOn(d, controllerOn("/d1"))
		if err != nil {
			return err
		}
		return st.WipeMetadataLog()
	}
	whole := f.disk(t)
	if err := run(whole); err != nil {
		t.Fatal(err)
	}
	for step := 1; step <= whole.Steps(); step++ {
		d := f.disk(t)
		d.CrashAt(step)
		if err := run(d); err == nil {
			t.Fatalf("all went well, but it was killed at step %d, %s", step, d.LastStep())
		}
		for seed := range uint64(16) {
			left := d.Restart(seed)
			_, segment := left.Stat(logPath + "00000000000000000000.log")
			_, epochs := left.Stat(logPath + "leader-epoch-checkpoint")
			if segment != nil && epochs == nil {
				t.Fatalf("killed at step %d, %s, seed %d: epochs without a segment look like a lost log", step, d.LastStep(), seed)
			}
			if err := run(left); err != nil {
				t.Fatal(err)
			}
			if entries, err := left.ReadDir(logPath); err != nil || len(entries) != 1 {
				t.Fatalf("killed at step %d, %s, seed %d: left is %v, %v", step, d.LastStep(), seed, entries, err)
			}
		}
	}
}

func TestDowngradePropertiesIsKilledAnywhere(t *testing.T) {
	f := files{
		"/d1/meta.properties": metaProperties(2, clusterA, dirA), "/d2/meta.properties": metaProperties(2, "", dirB),
		"/d3/meta.properties": metaProperties(2, clusterA, dirC),
	}
	run := func(d *crashdisk.Disk) (*Storage, error) {
		st, _, err := openOn(d, controllerOn("/d1", "/d2", "/d3").metadataOn("/d3"))
		if err != nil {
			return nil, err
		}
		return st, st.DowngradeProperties()
	}
	whole := f.disk(t)
	st, err := run(whole)
	if err != nil {
		t.Fatal(err)
	}
	steps := whole.Steps()
	if err := st.DowngradeProperties(); err != nil || whole.Steps() != steps {
		t.Fatalf("a second call: %v, %d writes", err, whole.Steps()-steps)
	}
	for step := 1; step <= steps; step++ {
		d := f.disk(t)
		d.CrashAt(step)
		run(d)
		disks := []*crashdisk.Disk{d.Kill()}
		for seed := range uint64(16) {
			disks = append(disks, d.Restart(seed))
		}
		for _, left := range disks {
			if _, err := run(left); err != nil {
				t.Fatalf("killed at step %d, %s: %v", step, d.LastStep(), err)
			}
			for dir, id := range map[string]string{"/d1": dirA, "/d2": dirB, "/d3": dirC} {
				p := stored(t, left.Restart(crashdisk.Lost), dir)
				if p.Version != metaprops.V1 || p.ClusterID != clusterA || p.DirectoryID.String() != id {
					t.Fatalf("killed at step %d, %s: %s has %+v", step, d.LastStep(), dir, p)
				}
			}
		}
	}
	if _, err := run(files{}.disk(t)); err == nil {
		t.Error("a node without a cluster id is downgraded")
	}
}
