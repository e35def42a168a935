package client

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/base/evidence"
	"kstorage/internal/base/parallel"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// nodeTimeout is how long a node may take to describe itself. Its listener may be closed to this machine.
const nodeTimeout = 5 * time.Second

const (
	minISRKey       = "min.insync.replicas"
	rolesKey        = "process.roles"
	fetchTimeoutKey = "controller.quorum.fetch.timeout.ms"
	autoJoinKey     = "controller.quorum.auto.join.enable"
	unstableKey     = "unstable.feature.versions.enable"
	listenersKey    = "controller.listener.names"
)

const deniedConfigs = "the user lacks the DESCRIBE_CONFIGS permission on the cluster"

// describedConfigs are the settings of one resource in a DescribeConfigs response.
type describedConfigs = []kmsg.DescribeConfigsResponseResourceConfig

// nodeReport is what a node reports about itself.
type nodeReport struct {
	ranges          evidence.Value[[]features.Range]
	configs         evidence.Value[describedConfigs]
	asBroker        bool // a broker has responded
	usesZooKeeper   bool // that broker runs in ZooKeeper mode
	portClosed      bool // its machine has refused or closed a connection, for another reason than refusesLogin
	refusesLogin    bool // see isLoginRefusedByBroker
	deniesConfigs   bool // the user may not read its settings
	appliesMetadata evidence.Fact
}

// askNodes asks the nodes that are up for their ranges and settings, all at once. It returns those that run a
// newer release than they have registered.
func (s *surveyor) askNodes(ctx context.Context) (outdated []int32) {
	v := s.view
	ids := slices.Sorted(maps.Keys(s.addresses))
	ids = slices.DeleteFunc(ids, func(id int32) bool { return !s.needs(v.Node(id)) })
	reports := parallel.Map(ids, func(id int32) nodeReport {
		r := s.askNode(ctx, id)
		// One lost request must not leave a feature out of an upgrade.
		if s.Upgrade && r.configs.IsUnknown() && !r.refusesLogin {
			return s.askNode(ctx, id)
		}
		return r
	})
	for i, r := range reports {
		n := v.Node(ids[i])
		s.addRanges(n, r)
		n.AppliesMetadata = r.appliesMetadata
		n.RunsWithZooKeeper = r.usesZooKeeper
		if r.usesZooKeeper && !s.cluster.options.Controllers {
			v.Migration = health.AfterCopy // before the copy, there is no broker that describes the quorum
		}
		s.addSettings(n, r)
		neverRenews := n.Broker.IsYes() && n.HasBrokerRole.IsNo()
		if n.RunsNewerRelease() && !neverRenews {
			outdated = append(outdated, n.ID)
		}
	}
	if s.AsksBrokers {
		s.addResponses(ids, reports)
	}
	return outdated
}

// needs reports whether a verdict can depend on the report of a node.
func (s *surveyor) needs(n *health.Node) bool {
	asksBroker := s.AsksBrokers && n.Broker.IsYes() // through a broker, only the response shows that it is kstorage
	if !s.view.Watch.IsUp(n.ID) {
		return s.mayHaveRolledBack(n)
	}
	return asksBroker || s.needsSettings(n.ID)
}

// mayHaveRolledBack reports whether the node that is to stop may have returned to ZooKeeper. It would then serve its
// partitions without fetching the metadata log.
func (s *surveyor) mayHaveRolledBack(n *health.Node) bool {
	isStopping := s.Stopping != nil && *s.Stopping == n.ID
	return isStopping && s.view.Migration == health.AfterCopy && !s.view.Watch.IsUp(n.ID)
}

func (s *surveyor) needsSettings(id int32) bool {
	mayJoin := s.Pending != nil && !s.view.Votes(id)
	asksRoles := s.FormerBroker != nil && *s.FormerBroker == id
	return s.Stopping != nil || s.Upgrade || mayJoin || asksRoles
}

// addRanges keeps the ranges of a registration, because the leader decides by those.
func (s *surveyor) addRanges(n *health.Node, r nodeReport) {
	ranges, known := r.ranges.Get()
	if !known {
		return
	}
	if n.Ranges.IsUnknown() {
		n.Support(ranges)
	}
	if r.asBroker && n.BrokerRanges.IsUnknown() {
		n.BrokerRanges = r.ranges
	}
	running := features.MetadataVersion(features.RangeOf(ranges, features.MetadataVersionName).Max)
	n.Running = evidence.Of(running)
}

// askNode tries the addresses of a node in turn, until one has given what the survey needs.
func (s *surveyor) askNode(ctx context.Context, id int32) (r nodeReport) {
	ctx, cancel := context.WithTimeout(ctx, s.timeFor(nodeTimeout))
	defer cancel()
	addresses := s.addresses[id]
	withSettings := s.needsSettings(id)
	r.configs = evidence.Missing[describedConfigs]("it has no listener with the security.protocol of this client")
	for i, n := range addresses {
		deadline, _ := ctx.Deadline()
		share, cancel := context.WithTimeout(ctx, time.Until(deadline)/time.Duration(len(addresses)-i))
		s.askNodeAt(share, n, &r)
		cancel()
		isComplete := !r.configs.IsUnknown() || (r.asBroker && !withSettings)
		if isComplete {
			break
		}
	}
	return r
}

// askNodeAt adds to r what the node reports at one address.
func (s *surveyor) askNodeAt(ctx context.Context, n Node, r *nodeReport) {
	var d Description
	n, err := s.locate(ctx, n)
	if err == nil {
		d, err = s.cluster.Features().askNode(ctx, n)
	}
	if err != nil {
		r.configs = evidence.Missing[describedConfigs]("%s", reasons(err))
		switch {
		case s.isLoginRefusedByBroker(n, err):
			r.refusesLogin = true
		case !remote.Classify(err).IsOutOfReach():
			r.portClosed = true
		}
		return
	}
	r.ranges = evidence.Of(d.Ranges)
	client := s.cluster.connections.of(n)
	endpointType, _ := client.EndpointType(ctx)
	isBroker := endpointType == remote.Broker
	if isBroker {
		r.asBroker = true
		r.usesZooKeeper, _ = client.UsesZooKeeper(ctx)
	}
	// The feature epoch of a broker that uses ZooKeeper is the version of a znode.
	epochIsOffset := isBroker && !r.usesZooKeeper
	if epochIsOffset && (s.AsksBrokers || s.Stopping != nil) {
		endOffset := s.view.Watch.First.HighWatermark
		caughtUp := d.Epoch+1 >= endOffset || s.cluster.awaitMetadata(ctx, n, endOffset).IsYes()
		r.appliesMetadata = evidence.Is(caughtUp)
	}
	// The fetches of a combined node's controller must not pass for those of a leader of partitions.
	mayLackBroker := s.Logs && !isBroker && s.view.Nodes[n.ID].Unfenced.IsYes()
	if s.needsSettings(n.ID) || mayLackBroker {
		s.askSettings(ctx, n, r)
	}
}

// locate finds a node also at the bootstrap address, unless a verdict depends on whether brokers respond. A response
// through a tunnel does not show that clients reach the broker.
func (s *surveyor) locate(ctx context.Context, n Node) (Node, error) {
	judgesResponse := !s.cluster.options.Controllers && s.AsksBrokers
	if judgesResponse {
		return n, nil
	}
	return s.cluster.discovery.locate(ctx, n)
}

// askSettings adds the settings of a node to r.
func (s *surveyor) askSettings(ctx context.Context, n Node, r *nodeReport) {
	request := remote.NodeSettings(n.ID, minISRKey, rolesKey, autoJoinKey, fetchTimeoutKey, unstableKey, listenersKey)
	request.IncludeSynonyms = true
	all, err := s.cluster.askConfigs(ctx, n, request)
	switch {
	case err == nil:
		r.configs = evidence.Of(all)
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		r.configs = evidence.Missing[describedConfigs](deniedConfigs)
		r.deniesConfigs = true
	default:
		r.configs = evidence.Missing[describedConfigs]("%s", reasons(err))
	}
}

// askConfigs returns the settings of the only resource in a request.
func (c *Cluster) askConfigs(ctx context.Context, n Node, q *kmsg.DescribeConfigsRequest) (describedConfigs, error) {
	ask := func(ctx context.Context, client *remote.Client) (describedConfigs, error) {
		r, err := remote.Query[*kmsg.DescribeConfigsResponse](ctx, client, q)
		if err != nil {
			return nil, err
		}
		if len(r.Resources) == 0 {
			return nil, errors.New("its response is empty")
		}
		resource := r.Resources[0]
		return resource.Configs, remote.Refuse(kmsg.DescribeConfigs, resource.ErrorCode, resource.ErrorMessage)
	}
	return send(ctx, c.discovery, n, idempotentRequest, ask)
}

// addSettings keeps each source of min.insync.replicas apart: eligible leader replicas change which one applies.
func (s *surveyor) addSettings(n *health.Node, r nodeReport) {
	all, known := r.configs.Get()
	if !known {
		if r.deniesConfigs && n.Broker.IsYes() {
			s.view.ConfigsDenied = true
		}
		if s.fileMatters(n) {
			s.unseen("cannot read the settings of node %d: %s", n.ID, r.configs.Reason())
		}
		return
	}
	values := map[string]string{}
	for _, c := range all {
		if c.Value != nil {
			values[c.Name] = strings.TrimSpace(*c.Value)
		}
	}
	if roles := values[rolesKey]; roles != "" {
		n.HasBrokerRole = evidence.Is(strings.Contains(roles, "broker"))
	}
	fileMinISR, fileKnown := minISRFrom(all, kmsg.ConfigSourceStaticBrokerConfig).Get()
	if values[minISRKey] == "" || !fileKnown {
		return
	}
	isController := strings.Contains(values[rolesKey], "controller")
	fetchTimeoutMillis, _ := strconv.Atoi(values[fetchTimeoutKey])
	firstListener, _, _ := strings.Cut(values[listenersKey], ",")
	n.File = evidence.Of(health.Settings{
		MinISR:         max(fileMinISR, 1), // Kafka's default
		AutoJoin:       isController && strings.EqualFold(values[autoJoinKey], "true"),
		FetchTimeout:   time.Duration(fetchTimeoutMillis) * time.Millisecond,
		UnstableLevels: strings.EqualFold(values[unstableKey], "true"),

		ControllerListener: strings.TrimSpace(firstListener),
	})
	v := s.view
	if v.HasAllRegistrations.IsYes() { // the metadata log has the rest
		return
	}
	if isController {
		n.Controller = evidence.Yes()
	}
	isCurrent := v.Watch.IsCaughtUp(n.ID) && !n.AppliesMetadata.IsNo()
	if !r.asBroker || !isCurrent {
		return
	}
	n.DynamicMinISR = minISRFrom(all, kmsg.ConfigSourceDynamicBrokerConfig)
	if shared, known := minISRFrom(all, kmsg.ConfigSourceDynamicDefaultBrokerConfig).Get(); known {
		ofOthers, _ := v.DefaultMinISR.Get()
		v.DefaultMinISR = evidence.Of(max(shared, ofOthers))
	}
}

// fileMatters reports whether the verdict needs the settings of a node. No verdict counts on one at a shared address.
func (s *surveyor) fileMatters(n *health.Node) bool {
	shared, _ := s.view.DefaultMinISR.Get()
	own, ownKnown := n.DynamicMinISR.Get()
	overridden := ownKnown && max(shared, own) != health.NotSet
	needsMinISR := s.Stopping != nil && !overridden
	isOutOfService := n.IsFenced() || n.AppliesMetadata.IsNo()
	return !isOutOfService && n.Shared == nil && (needsMinISR || s.Upgrade)
}

// minISRFrom returns the min.insync.replicas that one source sets, or health.NotSet.
func minISRFrom(all describedConfigs, source kmsg.ConfigSource) evidence.Value[int] {
	for _, c := range all {
		if c.Name != minISRKey {
			continue
		}
		if c.Source == source {
			return parseMinISR(c.Value)
		}
		for _, synonym := range c.ConfigSynonyms {
			if synonym.Source == source {
				return parseMinISR(synonym.Value)
			}
		}
	}
	return evidence.Of(health.NotSet)
}

// parseMinISR parses a value that is set. nil is one that the node withholds.
func parseMinISR(text *string) evidence.Value[int] {
	if text == nil {
		return evidence.Missing[int]("the value of %s is hidden", minISRKey)
	}
	n, err := strconv.Atoi(strings.TrimSpace(*text))
	if err != nil || n < 1 {
		return evidence.Missing[int]("the value of %s is not a number above 0", minISRKey)
	}
	return evidence.Of(n)
}
