package recovery

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"kstorage/internal/base/kafkaid"
	"kstorage/internal/config"
	"kstorage/internal/testing/crashdisk"
)

// The metadata has only the partition t7-0.
func TestPlanNamesStrayPartitions(t *testing.T) {
	ofTopic := func(number int) string { return "version: 0\ntopic_id: " + kafkaid.String(topicID(number)) }
	for _, c := range []struct {
		name           string
		directory      string
		file           string // its partition.metadata
		onlyController bool
		stray          bool
	}{
		{name: "known", directory: "t7-0", file: ofTopic(7)},
		{name: "known, with a file that a crash has emptied", directory: "t7-0"},
		{name: "newer topic", directory: "new-orders-0", file: ofTopic(8), stray: true},
		{name: "newer topic without an id", directory: "t8-0", stray: true},
		{name: "newer partition", directory: "t7-1", file: ofTopic(7), stray: true},
		{name: "newer topic of the same name", directory: "t7-0", file: ofTopic(8), stray: true},
		{name: "deleted", directory: "t8-0.0a1b-delete", file: ofTopic(8)},
		{name: "given up earlier", directory: "t8-0.0a1b-stray", file: ofTopic(8)},
		{name: "moving to another disk", directory: "t7-0.0a1b-future", file: ofTopic(7)},
		{name: "left on a former broker", directory: "t8-0", file: ofTopic(8), onlyController: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			conf := &config.Config{LogDirs: []string{t.TempDir(), t.TempDir()}}
			dir := filepath.Join(conf.LogDirs[1], c.directory)
			must(t, os.Mkdir(dir, 0o755))
			must(t, os.WriteFile(filepath.Join(dir, "partition.metadata"), []byte(c.file), 0o644))
			o := optionsOf(4)
			o.IsBroker = !c.onlyController
			o.OwnReplicas = listReplicas(conf)
			o.Lost = []int32{5}

			var want []string
			if c.stray {
				want = []string{c.directory}
			}
			d := crashdisk.New()
			if p := mustPlan(t, d, o, bootstrapped(t).store(d, 4)); !slices.Equal(p.Strays, want) {
				t.Errorf("got %v, want %v", p.Strays, want)
			}
		})
	}
}
