package metadata

import (
	"fmt"
	"slices"

	"github.com/google/uuid"
)

// ForNewCluster returns i as the beginning of another cluster, whose metadata has the id clusterID; "" for none. It
// keeps all that operators have defined, and drops what nodes have added: registrations, leaders and partition epochs.
// Leader epochs and producer ids continue, because clients remember them. An ongoing reassignment counts as complete.
//
// The first replica of a partition will lead it, as soon as its broker is unfenced. With all replicas in the ISR, a
// Kafka controller would elect none: a broker that registers for the first time may have lost its disk, and leaves the
// ISR. With eligible leader replicas, even the last member leaves, and then the last known leader may lead.
func (i *Image) ForNewCluster(clusterID string) *Image {
	next := i.Clone()
	next.clusterID, next.migration = clusterID, noMigration
	tablesOf(next).brokers.Clear()
	tablesOf(next).controllers.Clear()
	for topic, old := range i.AllPartitions() {
		replicas := old.Replicas
		for _, b := range old.Removing.IDs() {
			replicas = replicas.Without(b)
		}
		directories := slices.Repeat([]uuid.UUID{UnassignedDirectory}, replicas.Len())
		first := BrokersOf(replicas.IDs()[:min(1, replicas.Len())]...) // a corrupt snapshot may have none
		p := Partition{
			ID: old.ID, Leader: NoLeader, LeaderEpoch: old.LeaderEpoch, Replicas: replicas, ISR: first,
			Directories: DirectoriesOf(directories...),
		}
		if i.FeatureLevel(EligibleReplicasFeature) > 0 {
			p.LastKnownELR = first
		}
		if err := next.SetPartition(topic, p); err != nil {
			panic(fmt.Sprintf("metadata: an image does not take its own partition: %v", err))
		}
	}
	return next
}
