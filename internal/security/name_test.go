package security

import (
	"encoding/hex"
	"strconv"
	"strings"
	"testing"

	"kstorage/internal/security/certpath"
)

// recorded returns the lines of a file that testdata/Record.java has made.
func recorded(t testing.TB, name string) [][]string {
	t.Helper()
	var rows [][]string
	for line := range strings.Lines(string(read(t, name))) {
		cells := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		for i, cell := range cells {
			if text, err := strconv.Unquote(cell); err == nil {
				cells[i] = text
			}
		}
		rows = append(rows, cells)
	}
	return rows
}

func TestCertificateName(t *testing.T) {
	for _, row := range recorded(t, "names.txt") {
		der, err := hex.DecodeString(row[0])
		if err != nil {
			t.Fatal(err)
		}
		if got, err := certpath.Name(der); err != nil || got != row[1] {
			t.Errorf("%s: %+q, %v; Java writes %+q", row[0], got, err, row[1])
		}
	}
}

func FuzzCertificateName(f *testing.F) {
	for _, row := range recorded(f, "names.txt") {
		der, _ := hex.DecodeString(row[0])
		f.Add(der)
	}
	f.Fuzz(func(t *testing.T, der []byte) {
		if name, err := certpath.Name(der); err == nil && len(name) > 6*len(der)+1 {
			t.Errorf("%d bytes became %d", len(der), len(name))
		}
	})
}
