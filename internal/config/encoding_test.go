package config

import (
	"testing"

	"kstorage/internal/base/textfile"
)

func TestWrongEncodingHasAFix(t *testing.T) {
	for content, want := range map[string]string{
		"node.id=1\na\x00.\x00b\x00=\x00b\x00":  "f line 2",
		"\xFF\xFEa\x00=\x00\n\x00log.dirs=d1\n": "f line 2",
		"\xFF\xFE\x00\x00a\x00\x00\x00":         "f line 1",
	} {
		_, err := parse("f", []byte(content), noEnv)
		found := problems(t, err)
		if len(found) != 1 {
			t.Fatalf("%q: got %v, want one problem", content, err)
		}
		if p := found[0]; p.Where != want || p.Fix != textfile.FixEncoding {
			t.Errorf("%q: got %#v, want %q with the advice as its fix", content, p, want)
		}
	}
}
