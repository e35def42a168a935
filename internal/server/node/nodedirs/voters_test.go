package nodedirs

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/snapshot"
	"kstorage/metaprops"
)

func emptySnapshot(t *testing.T, h snapshot.Header) string {
	t.Helper()
	var b bytes.Buffer
	if err := snapshot.Write(&b, h, func(*snapshot.Writer) error { return nil }); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestVoterNeedsItsDirectoryID(t *testing.T) {
	voters := []raft.Voter{{Key: raft.ReplicaKey{NodeID: 1, DirectoryID: dirID(dirA)}, MaxKRaftVersion: 1}}
	zero := emptySnapshot(t, snapshot.Header{KRaftVersion: 1, Voters: voters})
	for name, c := range map[string]struct {
		s       Config
		id      string
		refused bool
	}{
		"no id":                        {controllerOn("/d1"), "", true},
		"another id, as on a new disk": {controllerOn("/d1"), dirB, false},
		"a broker":                     {brokerOn("/d1"), "", false},
	} {
		d := files{"/d1/meta.properties": metaProperties(1, clusterA, c.id), zeroFile: zero}.disk(t)
		_, _, err := openOn(d, c.s)
		lacksID := err != nil && strings.Contains(err.Error(), "/d1/meta.properties has no directory.id")
		switch {
		case c.refused && !lacksID:
			t.Errorf("%s: got %v, want a refusal because of the missing directory.id", name, err)
		case !c.refused && err != nil:
			t.Errorf("%s: got %v, want no error", name, err)
		}
	}
}

// The core lets an unformatted voter vote only after it has asked all other voters.
func TestUnformattedVoter(t *testing.T) {
	several, observer := oneOfThreeOn("/d1"), oneOfThreeOn("/d1")
	observer.StaticVoters = observer.StaticVoters[1:]
	const properties = "/d1/meta.properties"
	for name, c := range map[string]struct {
		s     Config
		files files
		want  bool
	}{
		"one of several":    {several, nil, true},
		"the only voter":    {voterOn("/d1"), nil, false},
		"an observer":       {observer, nil, false},
		"a cluster id":      {several, files{properties: metaProperties(2, clusterA, dirA)}, false},
		"a zero checkpoint": {several, files{properties: metaProperties(2, "", dirA), zeroFile: snapshotFile(t)}, false},
	} {
		if m, err := mustOpen(t, c.files.disk(t), c.s).OpenLog(); err != nil || m.Unformatted != c.want {
			t.Errorf("%s: got %v, %v", name, m.Unformatted, err)
		}
	}
}

// A missing meta.properties must not pass for one of node 0 without a directory id.
func TestMissingPropertiesBesideVoterZero(t *testing.T) {
	voters := []raft.Voter{{Key: raft.ReplicaKey{DirectoryID: dirID(dirB)}, MaxKRaftVersion: 1}}
	d := files{zeroFile: emptySnapshot(t, snapshot.Header{KRaftVersion: 1, Voters: voters})}.disk(t)
	if _, _, err := openOn(d, controllerOn("/d1")); !errors.Is(err, metaprops.ErrNotFormatted) {
		t.Errorf("got %v", err)
	}
}
