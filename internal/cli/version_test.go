package cli

import (
	"runtime/debug"
	"testing"
)

func TestBuildVersion(t *testing.T) {
	build := func(module, modified string) *debug.BuildInfo {
		return &debug.BuildInfo{Main: debug.Module{Version: module}, Settings: []debug.BuildSetting{
			{Key: "vcs.revision", Value: "0123456789abcdef0123456789abcdef01234567"}, {Key: "vcs.modified", Value: modified},
		}}
	}
	for name, test := range map[string]struct{ got, want string }{
		"the linker wins":      {BuildVersion("1.2.3"), "1.2.3"},
		"a module version":     {versionOf(build("v1.2.3+dirty", "true")), "v1.2.3+dirty"},
		"a revision":           {versionOf(build("(devel)", "false")), "0123456789ab"},
		"a modified revision":  {versionOf(build("", "true")), "0123456789ab-dirty"},
		"no repository":        {versionOf(&debug.BuildInfo{Main: debug.Module{Version: "(devel)"}}), "devel"},
		"no build information": {versionOf(nil), "devel"},
	} {
		if test.got != test.want {
			t.Errorf("%s: %q, want %q", name, test.got, test.want)
		}
	}
}
