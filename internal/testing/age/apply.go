package age

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/testing/cluster"
)

// alreadyDone has the error of each change that is sent again, because its first response was late or lost.
var alreadyDone = map[kmsg.Key]*kerr.Error{
	kmsg.CreateTopics:              kerr.TopicAlreadyExists,
	kmsg.CreatePartitions:          kerr.InvalidPartitions,
	kmsg.DeleteTopics:              kerr.UnknownTopicOrPartition,
	kmsg.AlterUserSCRAMCredentials: kerr.ResourceNotFound,
	kmsg.UnregisterBroker:          kerr.BrokerIDNotRegistered,
}

// transient are the errors during an election, or while brokers are fenced.
var transient = []error{
	kerr.NotController, kerr.NotLeaderForPartition, kerr.RequestTimedOut, kerr.InvalidReplicationFactor,
}

// Apply makes the changes of a round through the controllers or brokers at these addresses. Each request has its own
// connection.
func Apply(addresses []string, round int) error {
	for _, q := range Changes(round) {
		if err := cluster.Ask(addresses, q, applied); err != nil {
			return fmt.Errorf("round %d: %s: %w", round, kmsg.NameForKey(q.Key()), err)
		}
	}
	return nil
}

func applied(r kmsg.Response) (final bool, err error) {
	err = kerr.ErrorForCode(errorcode.Of(r))
	if err == nil || err == alreadyDone[kmsg.Key(r.Key())] {
		return true, nil
	}
	return !slices.Contains(transient, err), fmt.Errorf("%w: %+v", err, r)
}
