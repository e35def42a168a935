package metadata

import (
	"testing"

	"kstorage/internal/config"
	"kstorage/internal/kraft/record"
)

func TestMinInSyncBound(t *testing.T) {
	const key = "min.insync.replicas"
	image := NewImage()
	for _, step := range []struct {
		topic, name, value string
		want               int
	}{
		{"a", "retention.ms", "9", 1},
		{"a", key, "many", 1},
		{"a", key, " 3 ", 3},
		{"b", key, "2", 3},
		{"b", key, "+4", 4},
		{"b", key, "-65530", 4},
		{"b", key, "65537", 32767},
	} {
		r := &record.Config{ResourceType: config.OfTopic, ResourceName: step.topic, Name: step.name, Value: &step.value}
		if err := image.Replay(r, 0); err != nil {
			t.Fatal(err)
		}
		if got := image.Clone().MinInSyncBound(); got != step.want {
			t.Errorf("%+v: got %d", step, got)
		}
	}
}
