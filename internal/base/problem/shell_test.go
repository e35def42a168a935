package problem

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func TestShellWord(t *testing.T) {
	plain := []string{"a:9093,b:9093", "/etc/kafka/größe.properties", "node.id=1"}
	words := append(slices.Clone(plain), "", "two words", "it's", "[::1]:9093", "$HOME", "~", "*", "a\nb", `\`, "`", "#")
	script := `printf '%s\0'`
	for _, word := range words {
		script += " " + ShellWord(word)
		if quoted := ShellWord(word) != word; quoted == slices.Contains(plain, word) {
			t.Errorf("%q became %s", word, ShellWord(word))
		}
	}
	out, err := exec.Command("bash", "-c", script).Output()
	if want := strings.Join(words, "\x00") + "\x00"; err != nil || string(out) != want {
		t.Errorf("bash read %q, want %q: %v", out, want, err)
	}
}
