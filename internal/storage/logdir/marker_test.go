package logdir

import (
	"maps"
	"testing"
	"time"

	"kstorage/internal/base/disk"
	"kstorage/metaprops"
)

const (
	withoutID = "version=2\nnode.id=1\n"
	withID    = withoutID + "cluster.id=A\n"
)

func TestMarkerEvidence(t *testing.T) {
	const marker = "/d1/" + MarkerName
	for name, c := range map[string]struct {
		files                   files
		oneOfSeveral, onlyVoter bool
	}{
		"no marker":            {nil, false, false},
		"the node's marker":    {files{marker: withID}, true, true},
		"another directory id": {files{marker: withID + "directory.id=IPSRFnY5RtqEmJV5clXmdA"}, false, true},
		"in a data directory":  {files{"/d2/meta.properties": withID, "/d2/" + MarkerName: withID}, false, true},
		"another cluster":      {files{marker: withoutID + "cluster.id=B"}, false, false},
		"an empty marker":      {files{marker: ""}, true, true},
		"a node without an id": {files{"/d1/meta.properties": withoutID, marker: ""}, false, false},
	} {
		f := files{"/d1/meta.properties": withID}
		maps.Copy(f, c.files)
		d := f.disk(t)
		e := metaprops.Load([]string{"/d1", "/d2"}, "/d1", d)
		for onlyVoter, want := range map[bool]bool{false: c.oneOfSeveral, true: c.onlyVoter} {
			if got := MarkerEvidence(d, e, onlyVoter); (got != "") != want {
				t.Errorf("%s, only voter %v: got %q", name, onlyVoter, got)
			}
		}
	}
}

func TestOnlyAnOutdatedMarkerIsReplaced(t *testing.T) {
	dir := metaprops.Dir{Path: "/d1", Properties: metaprops.Properties{Version: metaprops.V1, ClusterID: "B"}}
	write := func(d disk.FS) error { return WriteMarker(d, dir, time.Time{}) }
	d := failEachStep(t, files{"/d1/" + MarkerName: withID}, write)
	if p, err := ReadMarker(d, "/d1"); err != nil || p != dir.Properties {
		t.Errorf("got %+v, %v", p, err)
	}
	if err := write(d); err != nil || d.Steps() > 0 {
		t.Errorf("the second call returns %v after %d writes", err, d.Steps())
	}
}
