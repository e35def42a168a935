package cli

import (
	"slices"
	"strings"
	"testing"
)

func TestEscapingDoesNotDependOnWriteSizes(t *testing.T) {
	const text, want = "ä€\x1b[2J\r\x7f\u009b\u202e\x9b\tb\n", `ä€\u001b[2J\u000d\u007f\u009b\u202e` + "\ufffd\tb\n"
	for size := range len(text) {
		var out strings.Builder
		w := &escapingWriter{out: &out}
		for part := range slices.Chunk([]byte(text), size+1) {
			if n, err := w.Write(part); n != len(part) || err != nil {
				t.Fatal(n, err)
			}
		}
		if out.String() != want {
			t.Errorf("writes of %d bytes: got %q", size+1, out.String())
		}
	}
}
