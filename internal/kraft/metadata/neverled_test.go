package metadata

import (
	"slices"
	"testing"

	"github.com/google/uuid"

	"kstorage/internal/kraft/record"
)

// TestNeverLed tries all short histories of the records that a Kafka or kstorage controller can write for a partition.
func TestNeverLed(t *testing.T) {
	type history struct {
		Partition
		led    bool
		others int // changes but the first assignment of each replica's directory
	}
	var explore func(h history, depth int)
	explore = func(h history, depth int) {
		if got := h.NeverLed(); (got && h.led) || (!got && !h.led && h.others <= 1 && !h.Reassigning()) {
			t.Fatalf("NeverLed is %t for %+v, with the directories %v", got, h, h.Directories.IDs())
		}
		step := func(others int, edit func(c *record.PartitionChange)) {
			c := record.NewPartitionChange(2)
			edit(c)
			p, err := h.with(c)
			if err != nil {
				t.Fatal(err)
			}
			explore(history{p, h.led || p.Leader != NoLeader, h.others + others}, depth-1)
		}
		if depth == 0 {
			return
		}
		ids, directories := h.Replicas.IDs(), h.Directories.IDs()
		if at := slices.IndexFunc(directories, func(id uuid.UUID) bool { return id[0] == 0 }); at >= 0 {
			step(0, func(c *record.PartitionChange) { directories[at][0], c.Directories = 1, directories })
		}
		step(1, func(c *record.PartitionChange) { c.LastKnownELR = []int32{} })
		step(1, func(c *record.PartitionChange) {
			c.Leader = NoLeader
			if h.Leader == NoLeader {
				c.Leader = ids[0]
			}
		})
		// New replicas get their directories at once. A second reassignment replaces the list of the first.
		for _, added := range []int{1, 4} {
			step(2, func(c *record.PartitionChange) {
				c.Replicas, c.Directories = h.Replicas.IDs(), h.Directories.IDs()
				for i := range added {
					c.Replicas, c.Directories = append(c.Replicas, int32(len(ids)+i)), append(c.Directories, uuid.UUID{1})
				}
				c.AddingReplicas = c.Replicas[len(ids):]
			})
		}
		if h.Adding.Len() == 1 { // a leader adds one replica at a time to the ISR
			step(1, func(c *record.PartitionChange) { c.AddingReplicas = []int32{} })
		}
	}
	for _, directory := range []uuid.UUID{UnassignedDirectory, uuid.Nil, {1}} {
		created := Partition{Replicas: BrokersOf(0, 1, 2), Directories: DirectoriesOf(directory, directory, directory)}
		explore(history{Partition: created, led: true}, 6)
		if restored := created; directory[0] == 0 {
			restored.Leader, restored.LeaderEpoch = NoLeader, 100_000
			explore(history{Partition: restored}, 6)
		}
	}
}
