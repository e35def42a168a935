package logdir

import (
	"bytes"
	"testing"

	"kstorage/checkpoint"
)

func TestKindsOfBootstrapCheckpoint(t *testing.T) {
	const path = "/d1/" + checkpoint.BootstrapName
	with := func(records ...[]byte) string {
		var b bytes.Buffer
		w, err := checkpoint.NewWriter(&b, checkpoint.Header{})
		must(t, err)
		must(t, w.Append(records...))
		must(t, w.Close())
		return b.String()
	}
	of44 := with(checkpoint.FeatureLevel("metadata.version", 33))
	for name, c := range map[string]struct {
		files         files
		isCopy, warns bool
	}{
		"no file":              {nil, false, false},
		"a level of Kafka 4.3": {files{path: with(checkpoint.FeatureLevel("metadata.version", 30))}, false, false},
		"a level of Kafka 4.4": {files{path: of44}, true, false},
		"a cut file":           {files{path: of44[:len(of44)-1]}, false, false},
		"no level":             {files{path: with()}, false, false},
		"an empty file":        {files{path: ""}, false, true},
		"a directory":          {files{path + "/": ""}, false, false},
	} {
		d := c.files.disk(t)
		if got := HasBootstrapCopy(d, "/d1"); got != c.isCopy {
			t.Errorf("%s: HasBootstrapCopy is %v", name, got)
		}
		if got := BootstrapWarnings(d, "/d1"); (got != nil) != c.warns {
			t.Errorf("%s: the warnings are %q", name, got)
		}
	}
}
