package client

import (
	"context"

	"kstorage/internal/tools/election"
)

// LookAtEpochs implements election.Cluster.
func (e *Elections) LookAtEpochs(
	ctx context.Context, keys []election.Key,
) (map[election.Key]election.Partition, error) {
	e.restartTimeout()
	var offline []election.Partition
	err := e.cluster.retry(ctx, e.looker.task, func(ctx context.Context) error {
		partitions, err := e.look(ctx, keys)
		if err != nil {
			return err
		}
		for i := range partitions {
			partitions[i].WantsEpochs = true
		}
		offline = e.withLogs(ctx, partitions)
		return nil
	})
	return byKey(offline), err
}
