package nodetest

import (
	"testing"
)

func TestIsQuick(t *testing.T) {
	const node = "run n1 kstorage start\n"
	for _, c := range []struct {
		name, text string
		want       bool
	}{
		{"plain", "# Without --timeout 1s.\nexits 0 kstorage info\n-- file --\n" + node, true},
		{"node", node, false},
		{"timeout", "exits 1 kstorage status --timeout 1s\n", false},
		{"background", "exec kstorage format --auto &two&\n", false},
		{"kfeatures/named", node, true},
		{"named", node, false},
		{"released/started/start", node, true},
	} {
		if got := isQuick("../../testdata/script/"+c.name+".txtar", c.text, "| `kfeatures/named` |"); got != c.want {
			t.Errorf("%s: quick is %t, want %t", c.name, got, c.want)
		}
	}
}
