package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/testing/shipped"
)

// numbered returns n texts with a separator between them. format gets the numbers from 1.
func numbered(n int, format, separator string) string {
	texts := make([]string, n)
	for i := range texts {
		texts[i] = fmt.Sprintf(format, i+1)
	}
	return strings.Join(texts, separator)
}

const unmappedListener, malformedListener = "l%d://:%[1]d", "a %d"

// withListeners returns a broker's file without a map, and with n listeners.
func withListeners(n int, format string) shipped.File {
	return shipped.Broker.Without("listener.security.protocol.map").With("listeners=" + numbered(n, format, ","))
}

func BenchmarkRefusal(b *testing.B) {
	for _, c := range []struct {
		name string
		file shipped.File
	}{
		{"50 listeners without a map", withListeners(50, unmappedListener)},
		{"3000 listeners without a map", withListeners(3000, unmappedListener)},
		{"1000 malformed entries", withListeners(1000, malformedListener)},
		{"3 listeners in 8 MB", append(withListeners(3, unmappedListener),
			numbered(9000, "plugin.%d="+strings.Repeat("x", 880), "\n"))},
	} {
		text := []byte(c.file.String())
		b.Run(c.name, func(b *testing.B) {
			for b.Loop() {
				if _, err := parse("F", text, noEnv); err == nil {
					b.Fatal("the file passes")
				}
			}
		})
	}
}

// A name in lower case and a key in mixed case allocate whenever a fix reads them. So the allocations show whether each
// problem reads them all again.
func TestFurtherProblemCostsTheSameInALargeFile(t *testing.T) {
	plugins := numbered(1000, "Plugin_%d=x", "\n")
	for name, file := range map[string]func(problems int) shipped.File{
		"no map":    func(n int) shipped.File { return withListeners(n, unmappedListener) },
		"malformed": func(n int) shipped.File { return withListeners(n, malformedListener) },
		"only advertised": func(n int) shipped.File {
			return shipped.Broker.Without("listeners").With("advertised.listeners=" + numbered(n, unmappedListener, ","))
		},
		"PLAINTEXT is left over": func(n int) shipped.File {
			return only("OWN").With("listener.security.protocol.map=OWN:PLAINTEXT",
				"advertised.listeners="+numbered(n, "PLAINTEXT://:%d", ","))
		},
	} {
		allocations := func(problems int) float64 {
			text := []byte(append(file(problems), plugins).String())
			return testing.AllocsPerRun(1, func() {
				if _, err := parse("F", text, noEnv); err == nil {
					t.Fatalf("%s: the file passes", name)
				}
			})
		}
		if each := (allocations(2*maxProblems) - allocations(maxProblems+1)) / maxProblems; each > 150 {
			t.Errorf("%s: each further problem allocates %.0f times", name, each)
		}
	}
}

// The fix for a line does not depend on how many other lines are wrong.
func TestLateProblemKeepsItsFix(t *testing.T) {
	listeners := "listeners=" + numbered(90, unmappedListener, ",")
	for want, f := range map[string]shipped.File{
		"remove the comment from listeners ": shipped.Broker.With(listeners + ",#OLD://:9099"),
		"add L1:PLAINTEXT,L2:PLAINTEXT,":     shipped.Broker.With(listeners),
		"advertise the names in listeners instead": shipped.Broker.With(listeners,
			"listener.security.protocol.map="+numbered(89, "L%d:SSL", ",")),
	} {
		if fixes := fixesOf(t, f); !strings.HasPrefix(fixes[len(fixes)-1], want) {
			t.Errorf("the last fix is %q, want %q", fixes[len(fixes)-1], want)
		}
	}
}

// The fix for the first line looks for the names before their lines are parsed.
func TestEarlyProblemDoesNotHideLaterNames(t *testing.T) {
	f := slices.Concat(shipped.File{"controller.listener.names=A B,"},
		shipped.Server.Without("controller.listener.names").With("listeners=A://:1,B://:2", "early.start.listeners=A B,"))
	if fixes := fixesOf(t, f); len(fixes) != 2 || !strings.HasPrefix(fixes[1], "separate the entries of early") {
		t.Errorf("the fixes are %q", fixes)
	}
}

// Each of these problems would otherwise repeat all log directories.
func TestFixOfCordonedDirectoryOmitsALongList(t *testing.T) {
	for dirs, want := range map[int]string{2: `write it as in log.dirs: ["/d1" "/d2"]`, 1000: "write it as in log.dirs"} {
		f := shipped.Broker.With("log.dirs="+numbered(dirs, "/d%d", ","), "cordoned.log.dirs=/other")
		if fixes := fixesOf(t, f); !slices.Equal(fixes, []string{want}) {
			t.Errorf("%d directories: the fixes are %.100q, want %q", dirs, fixes, want)
		}
	}
}
