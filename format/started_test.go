package format

import (
	"io/fs"
	"strings"
	"syscall"
	"testing"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/storage/raftlog"
	"kstorage/metaprops"
)

// startedIDs are the directory ids that started gives, in the order of the directories.
var startedIDs = []string{"2-WILiV5SDSywb_FJUVK3Q", "JPd42SZnRX2CmVeFcH5-Kw", "hkyBmr6ZQJOCkOFNKR4kkQ"}

// started returns what makes a disk one on which a node was started without format, and has met no quorum. The first
// directory is the one for the metadata.
func started(nodeID int32, dirs ...string) func(*testing.T, disk.FS) {
	return func(t *testing.T, fsys disk.FS) {
		t.Helper()
		for i, dir := range dirs {
			p := metaprops.Properties{Version: metaprops.V2, NodeID: nodeID}
			if err := p.DirectoryID.UnmarshalText([]byte(startedIDs[i])); err != nil {
				t.Fatal(err)
			}
			put(t, fsys, dir+"/meta.properties", string(p.Encode(standaloneOptions("/d1").Now())))
		}
		logDir := disk.Join(dirs[0], checkpoint.MetadataDir)
		log, _, err := raftlog.Open(fsys, logDir, raftlog.Config{SegmentBytes: 1 << 30, SegmentMillis: 1 << 40})
		if err != nil {
			t.Fatal(err)
		}
		if err := log.Close(); err != nil {
			t.Fatal(err)
		}
		put(t, fsys, logDir+"/quorum-state", string(raftlog.AppendQuorumState(nil, raft.NoQuorumState())))
	}
}

// A node that was only started can be formatted, with and without -g, and keeps the ids of its directories.
func TestStartedBefore(t *testing.T) {
	tests := []struct {
		name   string
		change func(*Options)
		ids    []string // of /d1 and /d2; "": a new one
	}{
		{"standalone", func(*Options) {}, startedIDs[:2]},
		{"standalone with -g", func(o *Options) { o.IgnoreFormatted = true }, startedIDs[:2]},
		{"standalone with a cluster id", func(o *Options) { o.ClusterID = ptr(otherID) }, startedIDs[:2]},
		{"another node id", func(o *Options) { o.NodeID = 3 }, startedIDs[:2]},
		{"static voters", func(o *Options) { o.Standalone, o.StaticVoters = false, true }, startedIDs[:2]},
		{"joins a quorum", func(o *Options) { o.Standalone, o.NoInitialControllers = false, true }, startedIDs[:2]},
		{"broker", func(o *Options) { o.Standalone, o.Controller = false, false }, startedIDs[:2]},
		{"the list of initial controllers has another id", func(o *Options) {
			o.Standalone, o.InitialControllers = false, ptr("1@c1:9093:"+idA)
		}, []string{idA, startedIDs[1]}},
		{"the list of initial controllers has the id of the other directory", func(o *Options) {
			o.Standalone, o.InitialControllers = false, ptr("1@c1:9093:"+startedIDs[1])
		}, []string{startedIDs[1], ""}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			d := diskWith(t, nil)
			started(1, "/d1", "/d2")(t, d)
			o := standaloneOptions("/d1", "/d2")
			tt.change(&o)
			if err := mustPlan(t, o, d).Apply(); err != nil {
				t.Fatal(err)
			}
			e := metaprops.Load(o.LogDirs, "", d)
			if err := e.Verify(metaprops.Expect{NodeID: o.NodeID, NodeIDFrom: "test", Formatted: true}); err != nil {
				t.Error(err)
			}
			for i, dir := range e.Dirs {
				p := dir.Properties
				if id := p.DirectoryID; (tt.ids[i] != "" && id.String() != tt.ids[i]) || id.IsZero() {
					t.Errorf("%s has the id %s, want %q", dir.Path, id, tt.ids[i])
				}
				if (p.ClusterID != "") != (o.ClusterID != nil) {
					t.Errorf("%s has the cluster id %q", dir.Path, p.ClusterID)
				}
			}
			// Nothing is left of the start, so that the node begins as one that was formatted at once.
			for name := range tree(t, d, "/") {
				if strings.HasPrefix(name, metadataLog) && name != metadataLog && name != metadataLog+checkpoint.ZeroName {
					t.Errorf("%s is left", name)
				}
			}
			o.IgnoreFormatted = false
			if _, err := newPlan(o, d); !isA[*AlreadyFormattedError](err) {
				t.Errorf("the second time: %v", err)
			}
		})
	}
}

// What a node has from a quorum, or was formatted with, is never taken for nothing.
func TestNotOnlyStarted(t *testing.T) {
	state := func(s raft.QuorumState) string { return string(raftlog.AppendQuorumState(nil, s)) }
	voter := raft.NoQuorumState()
	voter.Voters = []raft.NodeID{2, 1}
	observer := raft.NoQuorumState()
	observer.Voters, observer.Epoch, observer.LeaderID = []raft.NodeID{2}, 3, 2
	voted := raft.NoQuorumState()
	voted.Version, voted.Epoch, voted.Voted = 1, 3, raft.ReplicaKey{NodeID: 2}
	tests := []struct {
		name, file, content string
		formatted           bool
	}{
		{"a leader is known", metadataLog + "quorum-state", state(observer), false},
		{"no epochs", metadataLog + "leader-epoch-checkpoint", "0\n0\n", false},
		{"a download that was cut short", metadataLog + "00000000000000000007-0000000001.checkpoint.part", "x", false},
		{"a partition of a topic", "/d2/topic-0/00000000000000000000.log", "x", false},
		{"records", metadataLog + "00000000000000000000.log", "x", true},
		{"a later segment", metadataLog + "00000000000000000007.log", "x", true},
		{"a snapshot", metadataLog + "00000000000000000007-0000000001.checkpoint", "x", true},
		{"a zero checkpoint", metadataLog + checkpoint.ZeroName, "x", true},
		{"epochs", metadataLog + "leader-epoch-checkpoint", "0\n1\n3 0\n", true},
		{"corrupt epochs", metadataLog + "leader-epoch-checkpoint", "x", true},
		{"a vote", metadataLog + "quorum-state", state(voted), true},
		{"it is a voter", metadataLog + "quorum-state", state(voter), true},
		{"a corrupt quorum-state", metadataLog + "quorum-state", "x", true},
		{"another file in the log", metadataLog + "notes", "mine", true},
		{"a learned cluster id", "/d2/meta.properties", v2Learned, true},
		{"version 1", "/d2/meta.properties", v1, true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			d := diskWith(t, nil)
			started(1, "/d1", "/d2")(t, d)
			put(t, d, tt.file, tt.content)
			before := tree(t, d, "/")
			o := standaloneOptions("/d1", "/d2")
			_, err := newPlan(o, d)
			if got := isA[*AlreadyFormattedError](err); got != tt.formatted || (!got && err != nil) {
				t.Errorf("got %v", err)
			}
			unchanged(t, d, before)
		})
	}
}

// A start that ended before it opened its log leaves the log's directory, unlike the format of a broker.
func TestStartedButNoLog(t *testing.T) {
	d := diskWith(t, map[string]string{"/d1/meta.properties": v2WithoutID})
	if _, err := newPlan(standaloneOptions("/d1"), d); !isA[*AlreadyFormattedError](err) {
		t.Errorf("without the directory: %v", err)
	}
	put(t, d, metadataLog, "")
	if err := formatOn(d, standaloneOptions("/d1")); err != nil {
		t.Errorf("with the directory: %v", err)
	}
}

// mounted is a disk on which the directory of the metadata log is a mount point.
type mounted struct{ disk.FS }

func (m mounted) Remove(name string) error {
	if name == strings.TrimSuffix(metadataLog, "/") {
		return &fs.PathError{Op: "remove", Path: name, Err: syscall.EBUSY}
	}
	return m.FS.Remove(name)
}

func TestStartedOnMountPoint(t *testing.T) {
	d := diskWith(t, nil)
	started(1, "/d1")(t, d)
	if err := formatOn(mounted{d}, standaloneOptions("/d1")); err != nil {
		t.Error(err)
	}
}

// Between New and Apply a node with -g was started, and dropped the log of another cluster: it is not taken apart.
func TestStartedMeanwhile(t *testing.T) {
	d := diskWith(t, nil)
	started(1, "/d1")(t, d)
	put(t, d, metadataLog+"00000000000000000000.log", "x")
	o := standaloneOptions("/d1", "/d2")
	o.IgnoreFormatted = true
	p := mustPlan(t, o, d)
	put(t, d, metadataLog+"00000000000000000000.log", "")
	before := tree(t, d, "/")
	if err := p.Apply(); !refused(ReplacedMeanwhile)(err) {
		t.Errorf("got %v", err)
	}
	unchanged(t, d, before)
}
