package oracle

import (
	"path/filepath"
	"testing"
)

// TestRecordings lets our controller follow what Apache Kafka's has done. interop/kafkacontroller makes the recordings.
func TestRecordings(t *testing.T) {
	files, err := filepath.Glob("testdata/*.gz")
	if err != nil || len(files) == 0 {
		t.Fatalf("no recordings: %v", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			steps, err := ReadSteps(file)
			if err != nil {
				t.Fatal(err)
			}
			var twin Twin
			for i, s := range steps {
				if err := twin.Follow(s); err != nil {
					t.Fatalf("step %d: %v", i, err)
				}
			}
		})
	}
}
