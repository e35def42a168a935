package controller

import (
	"slices"
	"testing"

	"github.com/google/uuid"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
)

func withoutDisks(image *metadata.Image, brokers []int32) *metadata.Image {
	return WithoutReplicas(image, func(_ uuid.UUID, _, broker int32) bool { return slices.Contains(brokers, broker) })
}

// A broker without its disks leads nothing when it returns, unless no other replica is left. That includes a broker
// that was fenced earlier, and is only eligible.
func TestWithoutReplicas(t *testing.T) {
	for _, levels := range [][]record.Record{withoutELR, withELR} {
		image := manyPartitions(t, 4, 5, 4, levels...).c.Image()
		image = Without(image, []int32{3})
		image = Without(image, []int32{0, 1, 2})
		image = withoutDisks(image, []int32{0, 1, 2})
		for id := range int32(3) {
			image = Restarted(image, id, true)
		}
		for _, p := range image.AllPartitions() {
			if hasSurvivor := p.Replicas.Contains(3); hasSurvivor != (p.Leader == noLeader) {
				t.Errorf("%+v", p)
			}
		}
	}
}

// A survivor that has crashed leads again only if no other broker is eligible.
func TestRestarted(t *testing.T) {
	w := manyPartitions(t, 3, 1, 3, withELR...)
	d := w.c.draft(w.end)
	d.add(&record.Config{ResourceType: 2, ResourceName: "topic-0", Name: minInSyncReplicas, Value: new("2")})
	lost := Without(d.image, []int32{1, 2})
	for _, c := range []struct {
		name    string
		image   *metadata.Image
		crashed bool
		offline int
	}{
		{"after a clean shutdown", lost, false, 0},
		{"after a crash", lost, true, 3},
		{"after a crash, beside lost disks", withoutDisks(lost, []int32{1, 2}), true, 0},
	} {
		if got := Restarted(c.image, 0, c.crashed).Leads(noLeader); got != c.offline {
			t.Errorf("%s: %d partitions are offline, want %d", c.name, got, c.offline)
		}
	}
}

// Two survivors have crashed, and only a lost broker is eligible. Their logs must be compared before one of them leads.
func TestCrashedLastLeaderDoesNotWinByDefault(t *testing.T) {
	w := manyPartitions(t, 3, 1, 1, withELR...)
	d := w.c.draft(w.end)
	d.add(&record.Config{ResourceType: 2, ResourceName: "topic-0", Name: minInSyncReplicas, Value: new("3")})
	image := Without(d.image, []int32{1, 2})
	image = Restarted(Restarted(image, 0, true), 1, true)
	image = Restarted(withoutDisks(image, []int32{2}), 0, true)
	if image.Leads(noLeader) != 1 {
		t.Error("the partition has a leader")
	}
}
