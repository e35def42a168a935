//go:build interop

package interop

import (
	"context"
	"errors"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/wire"
	harness "kstorage/internal/testing/cluster"
)

// bareRequestLimit ends a request to a leader that has lost its quorum. The callers then ask again.
const bareRequestLimit = 10 * time.Second

// client returns a client of the node that depends neither on names nor on the tools under test.
func (n *searchNode) client() *wire.Client {
	dial := func(_ context.Context, address string) (net.Conn, error) {
		return socketOn(n.machine, net.Dial, "tcp4", address)
	}
	return wire.NewClient(n.ipAddress(), wire.Self{}, dial)
}

func (n *searchNode) request(ctx context.Context, q kmsg.Request) (kmsg.Response, error) {
	client := n.client()
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, bareRequestLimit)
	defer cancel()
	return client.Do(ctx, q)
}

// awaitPort waits until the node accepts connections.
func (n *searchNode) awaitPort(t *testing.T) {
	eventually(t, "a connection to "+n.ipAddress(), func() error {
		conn, err := socketOn(n.machine, net.Dial, "tcp4", n.ipAddress())
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

// observers returns the observers of the node, if it leads.
func (n *searchNode) observers(ctx context.Context) []kmsg.DescribeQuorumResponseTopicPartitionReplicaState {
	client := n.client()
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, bareRequestLimit)
	defer cancel()
	quorum, err := harness.DescribeQuorum(ctx, client)
	if err != nil {
		return nil
	}
	return quorum.Observers
}

// awaitObserver waits until the leader has seen a node catch up. Before that, it would refuse the node as a voter.
func (c *searchCluster) awaitObserver(t *testing.T, observer *searchNode) {
	hasCaughtUp := func(r kmsg.DescribeQuorumResponseTopicPartitionReplicaState) bool {
		return int(r.ReplicaID) == observer.id && r.LastCaughtUpTimestamp > 0
	}
	eventually(t, "the new controller", func() error {
		for _, n := range c.voters {
			if slices.ContainsFunc(n.observers(t.Context()), hasCaughtUp) {
				return nil
			}
		}
		return errors.New("it has not caught up")
	})
}

// kraftVersion returns the finalized level that the node reports.
func (n *searchNode) kraftVersion(t *testing.T) int16 {
	q := &kmsg.ApiVersionsRequest{ClientSoftwareName: "test", ClientSoftwareVersion: "1", NodeID: -1}
	var response kmsg.Response
	eventually(t, "the levels of "+n.ipAddress(), func() (err error) {
		response, err = n.request(t.Context(), q)
		return err
	})
	for _, f := range response.(*kmsg.ApiVersionsResponse).FinalizedFeatures {
		if f.Name == features.KRaftVersionName {
			return f.MaxVersionLevel
		}
	}
	return 0
}

// dynamicVoters counts the voters that report kraft.version 1.
func (c *searchCluster) dynamicVoters(t *testing.T) (count int) {
	for _, n := range c.voters {
		if n.kraftVersion(t) == 1 {
			count++
		}
	}
	return count
}

// checkDynamic returns nil once no election can undo the step to a dynamic quorum.
func (c *searchCluster) checkDynamic(t *testing.T) error {
	if c.dynamicVoters(t) <= searchVoters/2 {
		return errors.New("no majority of the voters reports kraft.version 1")
	}
	return nil
}

func (c *searchCluster) awaitDynamic(t *testing.T) {
	eventually(t, "the step that kfeatures has reported", func() error { return c.checkDynamic(t) })
}

// forceStep makes the quorum dynamic without any check.
func (c *searchCluster) forceStep(t *testing.T) {
	q := kmsg.NewPtrUpdateFeaturesRequest()
	q.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{
		{Feature: features.KRaftVersionName, MaxVersionLevel: 1, UpgradeType: 1},
	}
	eventually(t, "the bare step", func() error {
		for _, n := range c.voters {
			n.request(t.Context(), q) // only the levels count, because the step may cost the leader its quorum
		}
		return c.checkDynamic(t)
	})
}
