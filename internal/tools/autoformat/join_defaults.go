package autoformat

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/evidence"
	"kstorage/internal/config"
	"kstorage/internal/tools/remote"
)

// A broker's file can promise more for new topics than the cluster applies, because the controllers decide that.
// An unknown value counts as Kafka's default of 1, and so causes no warning.

// controllerKeys are the defaults that the active controller takes from its own file.
var controllerKeys = []string{"default.replication.factor", "num.partitions"}

// warnOfDefaults compares the file of a joining broker with the cluster.
func (n *joiningNode) warnOfDefaults(ctx context.Context, view clusterView) {
	if !n.Config.IsBroker {
		return
	}
	n.warnOfProtections(view)
	n.warnOfMinInSync(view)
	raised := slices.DeleteFunc(slices.Clone(controllerKeys), func(key string) bool { return n.Config.Int(key) <= 1 })
	if len(raised) == 0 {
		return
	}
	c := n.connectTo(view.member)
	defer c.Close()
	for _, key := range raised {
		if warning := judgeDefault(n.Config, key, askSetting(ctx, c, view.member.ID, key)); warning != "" {
			n.warn("%s", warning)
		}
	}
}

// precedesTopics reports whether the node is a Kafka broker, and the cluster is seen to have no topic. Only then can a
// wait for a setting cost no replica. A kstorage broker stores no topics.
func (n *joiningNode) precedesTopics(view clusterView) bool {
	topics, _ := view.image.Topics()
	return n.Config.IsBroker && !n.Kstorage && topics == 0 && !view.skipped.Replicas
}

// judgeDefault returns a warning, or "". ofLeader is the setting of the active controller.
func judgeDefault(conf *config.Config, key string, ofLeader evidence.Value[int]) string {
	wanted := fmt.Sprintf("%s=%d (%s)", key, conf.Int(key), conf.Source(key))
	applied, known := ofLeader.Get()
	switch {
	case !known:
		return fmt.Sprintf("the controllers need %s too, because they create the topics; cannot see whether they have it: %s",
			wanted, ofLeader.Reason())
	case applied < conf.Int(key):
		return fmt.Sprintf("%s does not apply to the topics that clients create, because the active controller has %d; "+
			"set it on all controllers, and restart them", wanted, applied)
	}
	return ""
}

// askSetting returns a number from the configuration of a controller.
func askSetting(ctx context.Context, c *remote.Client, nodeID int32, key string) evidence.Value[int] {
	values, err := askSettings(ctx, c, nodeID, key)
	if err != nil {
		return evidence.Missing[int]("%s", failureAt("the leader", err))
	}
	value, err := strconv.Atoi(values[key])
	if err != nil {
		return evidence.Missing[int]("the leader does not report it")
	}
	return evidence.Of(value)
}

// askSettings returns values from the configuration of a controller, without those that it hides.
func askSettings(ctx context.Context, c *remote.Client, nodeID int32, keys ...string) (map[string]string, error) {
	r, err := c.Do(ctx, remote.NodeSettings(nodeID, keys...))
	if err != nil {
		return nil, err
	}
	values := map[string]string{}
	for _, resource := range r.(*kmsg.DescribeConfigsResponse).Resources {
		if err := remote.Refuse(kmsg.DescribeConfigs, resource.ErrorCode, nil); err != nil {
			return nil, err
		}
		for _, entry := range resource.Configs {
			if entry.Value != nil {
				values[entry.Name] = *entry.Value
			}
		}
	}
	return values, nil
}
