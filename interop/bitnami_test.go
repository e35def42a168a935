//go:build interop

package interop

import (
	"io/fs"
	"os"
	"slices"
	"testing"

	"kstorage/interop/kafkajars"
)

// TestBitnami runs the format command of Bitnami's image of Kafka 4.0, which has static voters in its file.
func TestBitnami(t *testing.T) {
	t.Parallel()
	const version = kafkajars.OfBitnami
	kafka, _ := releaseOf(t, version)
	ours := engineOf(t, version)
	for option, kraftVersion := range map[string]string{"--standalone": "1", "--no-initial-controllers": "0"} {
		t.Run(option, func(t *testing.T) {
			t.Parallel()
			args := []string{"--ignore-formatted", "--feature=kraft.version=1", option}
			theirs := newNode(t, t.TempDir(), 1, "controller", []string{"d1"})
			theirs.write(t, staticVoters(theirs))
			tool := kafka.java("warn", append([]string{storageTool, "format", "-t", clusterID, "-c", theirs.config}, args...)...)
			if out, err := tool.CombinedOutput(); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			want := namesBelow(t, theirs.metadata)
			ours.format(t, theirs, args...)

			n := newNode(t, t.TempDir(), 1, "controller", []string{"d1"})
			ours.format(t, n.write(t, staticVoters(n)), args...)
			for _, dir := range []string{theirs.metadata, n.metadata} {
				if got := namesBelow(t, dir); !slices.Equal(got, want) {
					t.Errorf("%s has %q, but Kafka's tool writes %q", dir, got, want)
				}
			}
			c := bootBy(t, ours.start, levelOf(t, version), n)
			c.checkQuorum(t, []int{1}, nil)
			c.checkFeatures(t, kraftVersion)
			c.stop(t)
			ours.format(t, n, args...)
		})
	}
}

// namesBelow returns the sorted paths of all that a directory contains.
func namesBelow(t *testing.T, dir string) (names []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, err error) error {
		names = append(names, name)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}
