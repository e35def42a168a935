package autoformat

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// A broker's file can promise more for new topics than the cluster applies, because the controllers decide that.
// An unknown value counts as Kafka's default of 1, and so causes no warning.

const minInSyncKey = "min.insync.replicas"

// controllerKeys are the defaults that the active controller takes from its own file.
var controllerKeys = []string{"default.replication.factor", "num.partitions"}

// warnOfDefaults compares the file of a joining broker with the cluster.
func (n *joiningNode) warnOfDefaults(ctx context.Context, leader remote.Member, image *metadata.Image) {
	if !n.Config.IsBroker {
		return
	}
	n.warnOfMinInSync(image)
	raised := slices.DeleteFunc(slices.Clone(controllerKeys), func(key string) bool { return n.Config.Int(key) <= 1 })
	if len(raised) == 0 {
		return
	}
	c := n.connectTo(leader)
	defer c.Close()
	for _, key := range raised {
		if warning := judgeDefault(n.Config, key, askSetting(ctx, c, leader.ID, key)); warning != "" {
			n.warn("%s", warning)
		}
	}
}

// judgeNewCluster holds back a broker whose min.insync.replicas would have no effect, while the cluster has no topic.
// Once it has topics, a missing broker would not protect them, and would only leave them fewer replicas.
func (n *joiningNode) judgeNewCluster(view clusterView) *problem.Problem {
	topics, _ := view.image.Topics()
	isNew := topics == 0 && !view.skipped.Replicas
	overridden := overriddenMinInSync(n.Config, view.image)
	if overridden == "" || !isNew || n.Kstorage { // a kstorage broker stores no topics
		return nil
	}
	cluster := shell.Option("--bootstrap-controller", view.leader)
	if n.needsCredentials() {
		cluster = append(cluster, "--command-config", "CLIENT.properties")
	}
	wanted := fmt.Sprint(n.Config.Int(minInSyncKey))
	return &problem.Problem{
		What:  fmt.Sprintf("the cluster to get %s=%s", minInSyncKey, wanted),
		Where: overridden,
		Fix: "raise the cluster's value: " + health.SetMinISRCommand(cluster, wanted).String() +
			"\nto keep the cluster's value instead, remove the setting from this broker, and run the command again",
	}
}

func (n *joiningNode) warnOfMinInSync(image *metadata.Image) {
	if overridden := overriddenMinInSync(n.Config, image); overridden != "" {
		raise := health.SetMinISRCommand(shell.Target{"--bootstrap-server", "BROKER"}, fmt.Sprint(n.Config.Int(minInSyncKey)))
		n.warn("%s; to raise that, run %v", overridden, raise)
	}
}

// overriddenMinInSync says that the broker's value has no effect, or returns "". The value for all brokers wins over
// their files. The first leader sets it from its own file if the cluster has eligible leader replicas.
func overriddenMinInSync(conf *config.Config, image *metadata.Image) string {
	text, isSet := image.Config(config.OfServer, "", minInSyncKey)
	applied, err := strconv.Atoi(text)
	wanted := conf.Int(minInSyncKey)
	if !isSet || err != nil || applied >= wanted {
		return ""
	}
	return fmt.Sprintf("%s=%d (%s) has no effect, because the cluster has %d for all brokers",
		minInSyncKey, wanted, conf.Source(minInSyncKey), applied)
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
	r, err := c.Do(ctx, remote.NodeSettings(nodeID, key))
	if err != nil {
		return evidence.Missing[int]("%s", failureAt("the leader", err))
	}
	for _, resource := range r.(*kmsg.DescribeConfigsResponse).Resources {
		if err := remote.Refuse(kmsg.DescribeConfigs, resource.ErrorCode, nil); err != nil {
			return evidence.Missing[int]("%s", failureAt("the leader", err))
		}
		for _, entry := range resource.Configs {
			if entry.Name != key || entry.Value == nil {
				continue
			}
			if value, err := strconv.Atoi(*entry.Value); err == nil {
				return evidence.Of(value)
			}
		}
	}
	return evidence.Missing[int]("the leader does not report it")
}
