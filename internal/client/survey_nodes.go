package client

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/health"
)

// nodeTimeout is how long a node may take to describe itself. Its listener may be closed to this machine.
const nodeTimeout = 5 * time.Second

const (
	rolesKey        = "process.roles"
	fetchTimeoutKey = "controller.quorum.fetch.timeout.ms"
	autoJoinKey     = "controller.quorum.auto.join.enable"
)

// nodeReport is what a node reports about itself.
type nodeReport struct {
	ranges  []features.Range // nil: it does not respond
	configs []kmsg.DescribeConfigsResponseResourceConfig
	err     error
	serves  bool // it has responded as a broker
}

// askNodes asks the nodes that are up for their ranges and settings, all at once. It returns those that run a
// newer release than they have registered.
func (s *surveyor) askNodes(ctx context.Context) (outdated []int32) {
	ctx, cancel := context.WithTimeout(ctx, min(nodeTimeout, s.Remaining()/2))
	defer cancel()
	v := s.view
	ids := slices.DeleteFunc(slices.Sorted(maps.Keys(s.addresses)), func(id int32) bool { return !s.needs(v.Node(id)) })
	reports := make([]nodeReport, len(ids))
	var requests sync.WaitGroup
	for i, id := range ids {
		requests.Go(func() { reports[i] = s.askNode(ctx, id) })
	}
	requests.Wait()
	// A firewall may keep a client of the controllers from all brokers. Then a missing response proves nothing.
	reachesBrokers := !s.options.Controllers || slices.ContainsFunc(reports, func(r nodeReport) bool { return r.serves })
	unconfirmed := false
	for i, r := range reports {
		n := v.Node(ids[i])
		if r.ranges != nil && n.Ranges == nil {
			n.Support(r.ranges)
		}
		if features.RangeOf(r.ranges, features.MetadataVersionName).Max > int16(n.Newest) {
			outdated = append(outdated, n.ID)
		}
		overridden := v.Complete && max(v.DefaultMinISR, n.DynamicMinISR) > 0 // so its file does not matter
		if r.err == nil {
			s.addSettings(n, r.configs)
		} else if !n.Fenced && (s.Stopping != nil && !overridden || s.Upgrade) {
			s.unseen("cannot read the settings of node %d: %s", n.ID, s.reasons(r.err))
		}
		// A broker that was killed and restarted fetches long before it serves, and stays in the ISR until it is fenced.
		silent := s.checksBrokers() && n.Broker && !r.serves
		n.Unreachable, unconfirmed = silent && reachesBrokers, unconfirmed || silent && !reachesBrokers && !n.Fenced
	}
	if unconfirmed {
		s.unseen("no broker responds to this client, so one that has crashed and is starting again counts as up " +
			"until it is fenced: --bootstrap-server shows that")
	}
	return outdated
}

// needs reports whether a verdict can depend on the report of a node.
func (s *surveyor) needs(n *health.Node) bool {
	_, votes := s.view.Watch.Last.Voter(n.ID)
	mayJoin, mayBeKstorage := s.Pending != nil && !votes, s.Partitions && n.Fenced && n.Ranges == nil
	return s.view.Watch.IsUp(n.ID) && (s.Stopping != nil || s.Upgrade || mayJoin || mayBeKstorage)
}

// askNode tries the addresses of a node in turn.
func (s *surveyor) askNode(ctx context.Context, id int32) (r nodeReport) {
	addresses := s.addresses[id]
	r.err = errors.New("it has no listener with the security.protocol of this client")
	for i, address := range addresses {
		deadline, _ := ctx.Deadline()
		share, cancel := context.WithTimeout(ctx, time.Until(deadline)/time.Duration(len(addresses)-i))
		served := r.serves
		r = s.askNodeAt(share, Node{ID: id, Address: address})
		r.serves = r.serves || served
		if cancel(); r.err == nil {
			break
		}
	}
	return r
}

func (s *surveyor) askNodeAt(ctx context.Context, n Node) nodeReport {
	d, err := s.features(ctx, n)
	if err != nil {
		return nodeReport{err: err}
	}
	_, err = s.version(ctx, n.Address, kmsg.Metadata)
	r := nodeReport{ranges: d.Ranges, serves: err == nil}
	request := kmsg.NewPtrDescribeConfigsRequest()
	request.IncludeSynonyms = true
	request.Resources = []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(n.ID)),
		ConfigNames: []string{minISRKey, rolesKey, autoJoinKey, fetchTimeoutKey},
	}}
	response, err := s.ask(ctx, n, request, true)
	if r.err = err; err != nil {
		return r
	}
	r.err = errors.New("its response is empty")
	for _, resource := range response.(*kmsg.DescribeConfigsResponse).Resources {
		r.configs, r.err = resource.Configs, refused(resource.ErrorCode, resource.ErrorMessage)
	}
	return r
}

// addSettings keeps each source of min.insync.replicas apart: eligible leader replicas change which one applies.
func (s *surveyor) addSettings(n *health.Node, configs []kmsg.DescribeConfigsResponseResourceConfig) {
	values, minimums := map[string]string{}, map[kmsg.ConfigSource]int{}
	for _, c := range configs {
		if c.Value == nil {
			continue
		}
		if values[c.Name] = *c.Value; c.Name != minISRKey {
			continue
		}
		minimums[c.Source] = parseMinISR(*c.Value)
		for _, synonym := range c.ConfigSynonyms {
			if synonym.Value != nil {
				minimums[synonym.Source] = parseMinISR(*synonym.Value)
			}
		}
	}
	if len(minimums) == 0 {
		return
	}
	controller := strings.Contains(values[rolesKey], "controller")
	fetchTimeout, _ := strconv.Atoi(values[fetchTimeoutKey])
	n.File = &health.Settings{
		FetchTimeout: time.Duration(fetchTimeout) * time.Millisecond,
		MinISR:       cmp.Or(minimums[kmsg.ConfigSourceStaticBrokerConfig], minimums[kmsg.ConfigSourceDefaultConfig], 1),
		AutoJoin:     controller && strings.EqualFold(values[autoJoinKey], "true"),
	}
	if !s.view.Complete {
		n.Controller = n.Controller || controller
		n.DynamicMinISR = minimums[kmsg.ConfigSourceDynamicBrokerConfig]
		s.view.DefaultMinISR = max(s.view.DefaultMinISR, minimums[kmsg.ConfigSourceDynamicDefaultBrokerConfig])
	}
}

// parseMinISR returns 0 for "". The controller has validated other values.
func parseMinISR(text string) int {
	n, _ := strconv.Atoi(strings.TrimSpace(text))
	return n
}
