package disk

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestChownFixHasItsConditionAndAnAbsolutePath(t *testing.T) {
	t.Chdir("/usr")
	for dir, want := range map[string]string{"data": "/usr/data/", "/a b/": "'/a b/'"} {
		fix := ChownFix(dir)
		hasCondition := strings.HasPrefix(fix, "run the command as the server's user. If this is that user, ")
		if !hasCondition || !strings.HasSuffix(fix, fmt.Sprintf("chown -R %d %s", os.Geteuid(), want)) {
			t.Error(fix)
		}
	}
}
