package problem

import "testing"

func TestIsTypo(t *testing.T) {
	tests := []struct {
		word string
		want bool
	}{
		{"log.dirs", false},
		{"log.dris", true},  // swapped
		{"log.dir", true},   // missing
		{"log.dirrs", true}, // too many
		{"lag.dirs", true},  // wrong
		{"Log.Dirs", true},
		{"log_dirs", true},
		{"LOG_DIRS", true},
		{"log.drsi", false},
		{"log.drs.", false},
		{"log.directories", false},
		{"my.log.dirs", false},
		{"", false},
	}
	for _, tt := range tests {
		if got := IsTypo(tt.word, "log.dirs"); got != tt.want {
			t.Errorf("%q: %v, want %v", tt.word, got, tt.want)
		}
	}
}
