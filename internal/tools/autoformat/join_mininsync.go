package autoformat

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// With eligible leader replicas, the first leader copies min.insync.replicas from its own file, and that value then
// overrides the files of all brokers. If a joining broker has a higher one, the state of the cluster decides:
//
//	no topic, no Kafka broker   the broker stores its value, because no other broker or client relies on the old one
//	no topic                    it waits for the operator
//	topics                      it warns: a missing broker would not protect them, but only leave them fewer replicas
//
// A formatted broker warns if its own log has a lower value. Its operator may have raised the value in the file, which
// was enough before that feature.

const minInSyncKey = "min.insync.replicas"

// raceTime is how long a broker lets the requests of other brokers arrive before it reads its value back.
const raceTime = 500 * time.Millisecond

// controllersLine prevents the obvious repair, which has no effect.
const controllersLine = "setting it in the controllers' server.properties has no effect after their first start"

// overriddenMinInSync says that the broker's value has no effect, or returns "".
func overriddenMinInSync(conf *config.Config, image *metadata.Image) string {
	applied, isSet := image.SharedMinInSync()
	wanted := conf.Int(minInSyncKey)
	if !isSet || applied >= wanted {
		return ""
	}
	return fmt.Sprintf("%s=%d (%s) has no effect, because the cluster has %d for all brokers",
		minInSyncKey, wanted, conf.Source(minInSyncKey), applied)
}

// needsMinInSync reports whether the node must not join before the cluster has its value.
func (n *joiningNode) needsMinInSync(view clusterView) bool {
	return n.precedesTopics(view) && overriddenMinInSync(n.Config, view.image) != ""
}

// storesMinInSync reports whether the node raises the cluster's value itself. Without eligible leader replicas, that
// value is no copy of a controller's default, but the choice of an operator.
func (n *joiningNode) storesMinInSync(view clusterView) bool {
	mayBeCopy := view.image.FeatureLevel(metadata.EligibleReplicasFeature) > 0
	isFirst := !view.image.StoresTopics() && !n.rejoinsAfterLoss()
	return n.needsMinInSync(view) && mayBeCopy && isFirst
}

// judgeMinInSync holds back a broker that needs a higher value, and may not store it.
func (n *joiningNode) judgeMinInSync(view clusterView) *problem.Problem {
	if !n.needsMinInSync(view) || n.storesMinInSync(view) {
		return nil
	}
	return n.awaitMinInSync(view)
}

func (n *joiningNode) awaitMinInSync(view clusterView) *problem.Problem {
	cluster := shell.Option("--bootstrap-controller", view.leader)
	if n.needsCredentials() {
		cluster = append(cluster, "--command-config", "CLIENT.properties")
	}
	wanted := strconv.Itoa(n.Config.Int(minInSyncKey))
	return &problem.Problem{
		What:  fmt.Sprintf("the cluster to get %s=%s", minInSyncKey, wanted),
		Where: overriddenMinInSync(n.Config, view.image) + "; " + controllersLine,
		Fix: "raise the cluster's value: " + health.SetMinISRCommand(cluster, wanted).String() +
			"\nto keep the cluster's value instead, remove the setting from this broker, and run the command again",
	}
}

// storeMinInSync raises the cluster's value, or returns what to wait for. The node must have passed all other guards,
// so that a node which does not join changes nothing. It updates view.
//
// Kafka has no conditional write. Two brokers with different values may both read the old one, and the lower value may
// arrive last. So a broker reads right before it writes, and again after raceTime, and the higher value wins.
func (n *joiningNode) storeMinInSync(ctx context.Context, view *clusterView) *problem.Problem {
	leader := n.connectTo(view.member)
	defer leader.Close()
	for {
		log, err := n.readMetadata(ctx, leader, view.source)
		if err != nil {
			return n.silentLeader(leaderRead{leader: view.member}, err)
		}
		view.image = log.Image
		view.skipped = log.Skipped
		if !n.storesMinInSync(*view) {
			return n.judgeMinInSync(*view)
		}
		if err := n.sendMinInSync(ctx, leader); err != nil {
			return n.cannotStoreMinInSync(*view, err)
		}
		if n.DryRun || !wire.Sleep(ctx, raceTime) {
			view.raisedMinInSync = true
			return nil
		}
	}
}

// sendMinInSync sends the broker's value, which a dry run only validates. It sets n.clusterChange.
func (n *joiningNode) sendMinInSync(ctx context.Context, leader *remote.Client) error {
	wanted := n.Config.Int(minInSyncKey)
	err := leader.SetMinISR(ctx, wanted, n.DryRun)
	var verb string
	switch {
	case err == nil && n.DryRun:
		verb = "would store"
	case err == nil:
		verb = "has stored"
	case !n.DryRun && remote.Classify(err).MayHaveTakenEffect():
		verb = "has asked the leader to store"
	default:
		return err
	}
	n.clusterChange = fmt.Sprintf("The cluster is new, so this broker %s its %s=%d (%s) for all brokers. From then on, "+
		"the stored value overrides server.properties on each broker.",
		verb, minInSyncKey, wanted, n.Config.Source(minInSyncKey))
	return err
}

// cannotStoreMinInSync returns the obstacle for a failed request. The next attempt reads the cluster's value first.
func (n *joiningNode) cannotStoreMinInSync(view clusterView, err error) *problem.Problem {
	p := n.awaitMinInSync(view)
	p.Where += "; " + failureAt("the leader", err)
	p.Err = err
	if isDenied(err) {
		p.AddFix("to let this node raise it, give its user the " + remote.Permission(kmsg.IncrementalAlterConfigs) +
			" permission on the cluster\n" + security.AnonymousCaveat)
	}
	return p
}

func (n *joiningNode) warnOfMinInSync(view clusterView) {
	overridden := overriddenMinInSync(n.Config, view.image)
	if overridden == "" || view.raisedMinInSync {
		return
	}
	wanted := strconv.Itoa(n.Config.Int(minInSyncKey))
	raise := health.SetMinISRCommand(shell.Target{"--bootstrap-server", "BROKER"}, wanted)
	n.warn("%s; %s; to raise the cluster's value, run this only while no partition is offline: %v",
		overridden, controllersLine, raise)
}

// warnOfMinimum judges by the broker's own log, and prints no command. That log may be outdated, so a command
// could lower the cluster's value. And a change while the broker is down can leave its partitions offline.
func (n *formattedNode) warnOfMinimum(view metadata.BrokerView) {
	applied, isImposed := view.ImposedMinInSync()
	wanted := n.Config.Int(minInSyncKey)
	if n.Kstorage || !isImposed || applied >= wanted {
		return
	}
	n.warn("when this broker last ran, the cluster had %s=%d for all brokers, which overrides the %d (%s). Once all "+
		"brokers are up, check and raise the cluster's value as in docs/configuration.md#mininsyncreplicas. To keep "+
		"the cluster's value instead, remove the setting from this broker",
		minInSyncKey, applied, wanted, n.Config.Source(minInSyncKey))
}
