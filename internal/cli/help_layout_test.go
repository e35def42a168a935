package cli

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// The first word moves the end of the line over each of the others.
func TestFoldKeepsTheWords(t *testing.T) {
	rest := ` -t "$(echo a b)" -S 'c d' -I ` + strings.Repeat("1@kafka1:9093:JEXY6aqzQY,", 5) + " -s  # e f\n"
	var plain, folded string
	for length := range 60 {
		command := `  printf '%s\n' x` + strings.Repeat("x", length) + rest
		plain += command
		folded += fill(command)
	}
	if long := regexp.MustCompile(`.{81,}`).FindString(folded); long != "" {
		t.Errorf("too long: %s", long)
	}
	words := func(script string) string {
		out, err := exec.Command("sh", "-ec", script).Output()
		if err != nil {
			t.Fatal(err)
		}
		return string(out)
	}
	if words(folded) != words(plain) {
		t.Errorf("a shell reads other words in:\n%s", folded)
	}
}
