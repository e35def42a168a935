package metadata

import (
	"fmt"

	"github.com/google/uuid"
	"github.com/tidwall/btree"
)

// ForNewCluster returns i as the beginning of another cluster, whose metadata has the id clusterID; "" for none. It has
// all that people have defined. What nodes have made of it is gone: registrations, leaders and partition epochs. Leader
// epochs and producer ids go on, because clients remember them. A reassignment that was under way counts as done.
//
// The first replica of a partition will lead it, as soon as its broker is there. With all replicas in the ISR, none
// would under a Kafka controller: a broker that registers for the first time may have lost its disk, and leaves the
// ISR. With eligible leader replicas, even the last one does; then the last known leader may lead.
func (i *Image) ForNewCluster(clusterID string) *Image {
	next := i.Clone()
	next.clusterID, next.migration = clusterID, noMigration
	next.brokers, next.controllers = btree.Map[int32, *Broker]{}, btree.Map[int32, *Controller]{}
	for topic, old := range i.AllPartitions() {
		replicas := old.Replicas
		for _, b := range old.Removing.IDs() {
			replicas = replicas.Without(b)
		}
		directories := make([]uuid.UUID, replicas.Len())
		for at := range directories {
			directories[at] = UnassignedDirectory
		}
		first := BrokersOf(replicas.IDs()[:min(1, replicas.Len())]...) // a broken snapshot may have none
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
