package recipes

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	_ "kstorage/internal/testing/isolated"
)

// failingTools replaces docker and kubectl. Each call prints a line, and the one with the number $1 fails.
const failingTools = `failing=$1 calls=0
call() {
  echo call >&2
  calls=$((calls + 1))
  [ $calls != $failing ]
}
docker() { call; }
kubectl() { call; }
`

var callsTool = regexp.MustCompile(`(?m)^ +(docker|kubectl) `)

// Whichever command of a block fails, no later one runs, and the block fails without closing the terminal.
func TestBlocksEndAtFirstFailure(t *testing.T) {
	for _, name := range []string{"docker.md", "kubernetes.md"} {
		t.Run(name, func(t *testing.T) { testBlocksEndAtFirstFailure(t, name) })
	}
}

func testBlocksEndAtFirstFailure(t *testing.T, name string) {
	page, err := os.ReadFile("../../../docs/" + name)
	if err != nil {
		t.Fatal(err)
	}
	tried := 0
	for _, commands := range block.FindAllString(string(page), -1) {
		isPipe := strings.Contains(commands, " |\n") // recover checks the copy that it gets
		if isPipe || !callsTool.MatchString(commands) {
			continue
		}
		calls := strings.Count(paste(t, commands, 0), "call\n")
		for failing := 1; failing <= calls; failing++ {
			tried++
			if got := paste(t, commands, failing); got != strings.Repeat("call\n", failing)+Failed {
				t.Errorf("if call %d fails, this block prints %q:\n%s", failing, got, commands)
				break
			}
		}
	}
	if tried == 0 {
		t.Error("the page has no commands")
	}
}

func paste(t *testing.T, commands string, failing int) string {
	t.Helper()
	cmd := exec.Command("bash", "-c", failingTools+Pasted(commands), "bash", fmt.Sprint(failing))
	cmd.Dir = t.TempDir()
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("this block ends its shell: %v\n%s%s", err, commands, out)
	}
	return string(out)
}
