package format

import (
	"fmt"
	"strings"
	"testing"

	"kstorage/features"
)

// The server ignores the setting, so a value that does not fit is no reason to refuse.
func TestProtocolVersion(t *testing.T) {
	static := all(forServer("3.9"), staticVoters)
	for name, c := range map[string]struct {
		node
		value string
		want  features.MetadataVersion
		warns bool
	}{
		"an older level":               {node{change: static}, "3.8", 20, false},
		"no value":                     {node{change: static}, "", 21, false},
		"no level":                     {node{change: static}, "2.8", 21, true},
		"too old for a dynamic quorum": {node{change: forServer("3.9")}, "3.8", 21, true},
		"a chosen level":               {node{change: all(static, atLevel(19))}, "2.8", 19, false},
		"a formatted node":             {node{first: static, change: static}, "2.8", 21, false},
		"a later release":              {node{change: forServer("4.0")}, "3.9", 25, false},
		"no known release":             {node{change: defaults}, "3.9", 33, false},
	} {
		c.change = all(c.change, func(o *Options) { o.ProtocolVersion = c.value })
		p := c.mustPlan(t)
		if p.MetadataVersion != c.want || strings.Contains(fmt.Sprint(p.Warnings), protocolVersionKey) != c.warns {
			t.Errorf("%s: got %v and the warnings %q", name, p.MetadataVersion, p.Warnings)
		}
	}
}
