package node

import (
	"strings"
	"testing"

	"kstorage/internal/security"
)

func TestAnonymousIsNotAdvisedAsSuperUser(t *testing.T) {
	for name, want := range map[string]bool{"ANONYMOUS": true, "node": false} {
		fix := fixSuperUser(security.Principal{Type: "User", Name: name})
		if strings.Contains(fix, "the brokers' anonymous clients") != want {
			t.Errorf("%s: %s", name, fix)
		}
	}
}

func TestEmptyNameIsNotAdvisedAsSuperUser(t *testing.T) {
	for name, want := range map[string]string{"": "an empty name", " ": "an empty name", "node": "Add its user"} {
		if fix := fixSuperUser(security.Principal{Type: "User", Name: name}); !strings.Contains(fix, want) {
			t.Errorf("%q: %s", name, fix)
		}
	}
}
