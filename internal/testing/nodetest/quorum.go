package nodetest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/errorcode"
	"kstorage/internal/wire"
)

// retryPause is the pause between two requests for something that has not happened yet.
const retryPause = 10 * time.Millisecond

// Pause waits for a short time. It returns the error of ctx if that ends first.
func Pause(ctx context.Context) error {
	select {
	case <-time.After(retryPause):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// ask sends q to the controllers, again and again, until done reports that an answer is the last one. It then returns
// the error of done.
func ask(addresses []string, q kmsg.Request, done func(kmsg.Response) (bool, error)) error {
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	var clients []*wire.Client
	for _, a := range addresses {
		c := wire.NewClient(a, wire.Self{ClientID: "test"}, nil)
		defer c.Close()
		clients = append(clients, c)
	}
	last := errors.New("no controller answers")
	for {
		for i, c := range clients {
			once, cancel := context.WithTimeout(ctx, 2*time.Second)
			r, err := c.Do(once, q)
			cancel()
			if err != nil {
				continue
			}
			ended, err := done(r)
			if err != nil {
				err = fmt.Errorf("%s: %w", addresses[i], err)
			}
			if ended {
				return err
			}
			last = err
		}
		if Pause(ctx) != nil {
			return last
		}
	}
}

// QuorumState asks the controllers until one answers as the leader and ok accepts the answer.
func QuorumState(addresses []string, ok func(*kmsg.DescribeQuorumResponseTopicPartition) bool) error {
	q := kmsg.NewPtrDescribeQuorumRequest()
	topic := kmsg.NewDescribeQuorumRequestTopic()
	topic.Topic = "__cluster_metadata"
	topic.Partitions = append(topic.Partitions, kmsg.NewDescribeQuorumRequestTopicPartition())
	q.Topics = append(q.Topics, topic)
	return ask(addresses, q, func(r kmsg.Response) (bool, error) {
		if errorcode.Of(r) == 0 && ok(&r.(*kmsg.DescribeQuorumResponse).Topics[0].Partitions[0]) {
			return true, nil
		}
		return false, fmt.Errorf("%+v", r)
	})
}

// upgradeFeature raises the level of a feature.
func upgradeFeature(addresses []string, feature string, level int16) error {
	q := kmsg.NewPtrUpdateFeaturesRequest()
	u := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	const upgrade = 1
	u.Feature, u.MaxVersionLevel, u.UpgradeType = feature, level, upgrade
	q.FeatureUpdates = append(q.FeatureUpdates, u)
	return ask(addresses, q, accepted)
}

// registerController registers a controller that supports levels of one feature only.
func registerController(addresses []string, id int32, feature string, min, max int16) error {
	q := kmsg.NewPtrControllerRegistrationRequest()
	q.ControllerID, q.IncarnationID = id, uuid.New()
	f := kmsg.NewControllerRegistrationRequestFeature()
	f.Name, f.MinSupportedVersion, f.MaxSupportedVersion = feature, min, max
	q.Features = append(q.Features, f)
	return ask(addresses, q, accepted)
}

// accepted ends with the answer of the active controller.
func accepted(r kmsg.Response) (bool, error) {
	code := errorcode.Of(r)
	if code == 0 {
		return true, nil
	}
	return code != kerr.NotController.Code, fmt.Errorf("%s: %+v", errorcode.Name(code), r)
}

// AwaitControllers waits until each of these controllers knows that all of them are registered. The address of
// controller 1 is the first one.
func AwaitControllers(addresses []string, ids ...int32) error {
	q := kmsg.NewPtrDescribeClusterRequest()
	const controllers = 2
	q.EndpointType = controllers
	all := func(r kmsg.Response) (bool, error) {
		have := map[int32]bool{}
		for _, b := range r.(*kmsg.DescribeClusterResponse).Brokers {
			have[b.NodeID] = true
		}
		if slices.ContainsFunc(ids, func(id int32) bool { return !have[id] }) {
			return false, fmt.Errorf("the registered controllers are %v", have)
		}
		return true, nil
	}
	for _, id := range ids {
		if err := ask(addresses[id-1:id], q, all); err != nil {
			return err
		}
	}
	return nil
}
