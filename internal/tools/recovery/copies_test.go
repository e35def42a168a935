package recovery

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"kstorage/internal/kraft/snapshot"
)

// A file that was skipped would leave its node out of the comparison.
func TestUnusableFileIsNotSkipped(t *testing.T) {
	const noReport = "neither a backup nor the output of check"
	var backup bytes.Buffer
	must(t, snapshot.Write(&backup, snapshot.Header{LeaderEpoch: 1}, func(*snapshot.Writer) error { return nil }))
	for reason, test := range map[string]struct{ content, want string }{
		"a report":                    {`{"copies": [{"nodeId": 4, "endOffset": 9}]}`, ""},
		"an offset that is no number": {`{"copies": [{"nodeId": 4, "endOffset": "9"}]}`, noReport},
		"no copy":                     {`{"copies": []}`, noReport},
		"a copy that is null":         {`{"copies": [null]}`, noReport},
		"a backup":                    {backup.String(), "is a backup"},
	} {
		t.Run(reason, func(t *testing.T) {
			name := filepath.Join(t.TempDir(), "file")
			must(t, os.WriteFile(name, []byte(test.content), 0o644))
			_, err := CopyReader{}.Read([]string{name})
			wantRefusal(t, err, test.want)
		})
	}
}
