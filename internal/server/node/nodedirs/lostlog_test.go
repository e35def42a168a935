package nodedirs

import (
	"errors"
	"io/fs"
	"maps"
	"strings"
	"syscall"
	"testing"

	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/testing/crashdisk"
	"kstorage/metaprops"
)

func oneOfThreeOn(dirs ...string) Config {
	s := voterOn(dirs...)
	for _, id := range []raft.NodeID{2, 3} {
		s.StaticVoters = append(s.StaticVoters, raft.Voter{Key: raft.ReplicaKey{NodeID: id}})
	}
	return s
}

func isLostLog(err error) bool {
	return err != nil && strings.Contains(err.Error(), "has lost its log")
}

// Each case is a node with an empty log.
func TestLostLog(t *testing.T) {
	const marker, bootstrap, properties = "/d1/" + logdir.MarkerName, "/d1/bootstrap.checkpoint", "/d1/meta.properties"
	own, earlier := metaProperties(1, clusterA, dirA), metaProperties(1, clusterA, dirB)
	only, several, dynamic, observer := voterOn("/d1"), oneOfThreeOn("/d1"), controllerOn("/d1"), oneOfThreeOn("/d1")
	observer.StaticVoters = observer.StaticVoters[1:]
	of44 := snapshotFile(t, snapshot.FeatureLevel("metadata.version", 33))
	lateID := metaProperties(2, clusterA, dirA)
	for _, test := range []struct {
		reason string
		s      Config
		files  files
		lost   bool
	}{
		{"just formatted for Kafka 4.3", only, files{bootstrap: "x"}, false},
		{"marked", only, files{bootstrap: "x", marker: own}, true},
		{"marked, one of several", several, files{bootstrap: "x", marker: own}, true},
		{"formatted again with the old id", only, files{bootstrap: "x", marker: earlier}, true},
		{"formatted again, one of several", several, files{bootstrap: "x", marker: earlier}, false},
		{"formatted for another cluster", only, files{bootstrap: "x", marker: metaProperties(1, clusterB, dirA)}, false},
		{"an empty marker", only, files{bootstrap: "x", marker: ""}, true},
		{"a corrupt marker", several, files{bootstrap: "x", marker: "version=x"}, true},
		{"Kafka 4.4 ran it, and the zero checkpoint is gone", only, nil, true},
		{"the same, one of several", several, nil, true},
		{"an older release has learned the id", only, files{properties: metaProperties(2, clusterA, dirA)}, true},
		{"format gave the id to a voter that had only voted", several,
			files{properties: metaProperties(2, clusterA, dirA)}, false},
		{"marked before a downgrade", several, files{bootstrap: "x", marker: metaProperties(2, clusterA, dirA)}, true},
		{"just formatted for Kafka 4.4", only, files{zeroFile: of44}, false},
		{"only the copy of the zero checkpoint is left", only, files{bootstrap: of44}, true},
		{"format gave the id before the first start", only, files{properties: lateID, zeroFile: of44}, false},
		{"the same after an election", only,
			files{properties: lateID, zeroFile: of44, partitionDir + "/quorum-state": quorumStateAt(1)}, true},
		{"a broker", brokerOn("/d1"), files{marker: own}, false},
		{"no voter", observer, files{marker: own}, false},
		{"marked, and the voters were in the log", dynamic, files{marker: own}, true},
		{"formatted again to join", dynamic, files{marker: earlier}, false},
		{"only meta.properties, to join", dynamic, nil, false},
		{"no cluster id, so that it takes a new one", only,
			files{properties: metaProperties(2, "", dirA), marker: own}, false},
	} {
		test.s.Log = oneSegment
		// An interrupted start leaves an empty segment.
		for _, f := range []files{{}, {"/d1/__cluster_metadata-0/00000000000000000000.log": ""}} {
			f[properties] = own
			maps.Copy(f, test.files)
			st, _, err := openOn(f.disk(t), test.s)
			if err == nil {
				_, err = st.OpenLog()
			}
			if isLostLog(err) != test.lost || (!test.lost && err != nil) {
				t.Errorf("%s: %v", test.reason, err)
			}
		}
	}
}

// After a crash or a failure at any step, a marker is whole or missing, and the next start writes it durably.
func TestMarkLogIsInterruptedAnywhere(t *testing.T) {
	f := files{
		"/d1/meta.properties": metaProperties(1, clusterA, dirA), "/d2/meta.properties": metaProperties(1, clusterA, dirB),
		"/d1/bootstrap.checkpoint": "x", "/d1/__cluster_metadata-0/00000000000000000000.log": "x",
	}
	open := func(d *crashdisk.Disk) *Storage {
		st, _, err := openOn(d, voterOn("/d1", "/d2"))
		if err != nil {
			t.Fatal(err)
		}
		return st
	}
	whole := f.disk(t)
	st := open(whole)
	before := whole.Steps()
	st.MarkLog()
	steps := whole.Steps()
	st.MarkLog()
	if steps == before || whole.Steps() != steps {
		t.Fatalf("%d steps, and %d in a second call", steps-before, whole.Steps()-steps)
	}
	for step := before + 1; step <= steps; step++ {
		crashed, failed := f.disk(t), f.disk(t)
		crashed.CrashAt(step)
		open(crashed).MarkLog()
		failed.FailAt(step, syscall.ENOSPC)
		open(failed).MarkLog()
		disks := []*crashdisk.Disk{crashed.Kill(), failed.Kill()}
		for seed := range uint64(8) {
			disks = append(disks, crashed.Restart(seed))
		}
		for _, d := range disks {
			st := open(d)
			for _, dir := range st.dirs {
				data, err := d.ReadFile(dir.Path + "/" + logdir.MarkerName)
				if p, _ := metaprops.Decode(data); p != dir.Properties && !errors.Is(err, syscall.ENOENT) {
					t.Fatalf("step %d, %s: the marker is %+v, %v", step, crashed.LastStep(), p, err)
				}
			}
			st.MarkLog()
			d = d.Restart(crashdisk.Lost)
			if err := d.Remove("/d1/__cluster_metadata-0/00000000000000000000.log"); err != nil {
				t.Fatal(err)
			}
			if _, _, err := openOn(d, oneOfThreeOn("/d1", "/d2")); !isLostLog(err) {
				t.Fatalf("step %d, %s: %v", step, crashed.LastStep(), err)
			}
		}
	}
}

func TestCheckFindsALostLog(t *testing.T) {
	own := metaProperties(1, clusterA, dirA)
	d := files{"/d1/meta.properties": own, "/d1/" + logdir.MarkerName: own, firstSegment: ""}.disk(t)
	for fix, s := range map[string]Config{
		logdir.FixLostOnlyLog:         voterOn("/d1"),
		logdir.FixLostVoterLog("/d1"): oneOfThreeOn("/d1"),
	} {
		err := Check(d, s, &raft.Recovered{}, quiet)
		if p, ok := errors.AsType[*problem.Problem](err); !ok || !strings.HasPrefix(p.Fix, fix) {
			t.Errorf("got %#v, want the fix %q", p, fix)
		}
		if err := Check(d, s, &raft.Recovered{LogEnd: 1}, quiet); err != nil {
			t.Errorf("with a record: %v", err)
		}
	}
}

// The disk may only be unmounted, so the refusal must not advise emptying the other directories.
func TestMissingMetadataDirectoryIsNoLostLog(t *testing.T) {
	own := metaProperties(1, clusterA, dirB)
	d := files{"/d2/meta.properties": own, "/d2/" + logdir.MarkerName: own}.disk(t)
	const want = "No `meta.properties` found in /d1"
	_, _, err := openOn(d, voterOn("/d1", "/d2"))
	if err == nil || !strings.Contains(err.Error(), want) || isLostLog(err) {
		t.Errorf("got %v, want only %q", err, want)
	}
}

func TestBrokerWritesNoMarker(t *testing.T) {
	d := files{"/d1/meta.properties": metaProperties(1, clusterA, dirA)}.disk(t)
	mustOpen(t, d, brokerOn("/d1")).MarkLog()
	if _, err := logdir.ReadMarker(d, "/d1"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v", err)
	}
}
