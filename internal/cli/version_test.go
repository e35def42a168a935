package cli

import (
	"regexp"
	"testing"
)

func TestBuildVersion(t *testing.T) {
	if got := BuildVersion("1.2.3"); got != "1.2.3" {
		t.Errorf("with the linker's version: got %q", got)
	}
	if got := BuildVersion(""); !regexp.MustCompile(`^(devel|v\d\S+)$`).MatchString(got) {
		t.Errorf("without it: got %q, want the module's version or devel", got)
	}
}
