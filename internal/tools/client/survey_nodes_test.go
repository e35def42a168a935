package client

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/tools/health"
)

// surveyed is a cluster in memory. Controller 1 at c1:1 leads, and the brokers 4 to 6, at b4:1 to b6:1, fetch from it.
type surveyed struct {
	t        *testing.T
	log      func() []record.Record // after the metadata.version
	acls     []kmsg.DescribeACLsResponseResource
	aclErr   *kerr.Error
	denied   func(topic string) bool
	silent   int32 // an observer that has stopped fetching
	fetchErr *kerr.Error
}

var surveyedAPIs = append(slices.Clone(quorumAPIs),
	int16(kmsg.Fetch), int16(kmsg.DescribeConfigs), int16(kmsg.DescribeACLs), int16(kmsg.UpdateFeatures))

func (s surveyed) controller(changes ...func(*kmsg.ApiVersionsResponse)) server {
	return speaks(s.t, surveyedAPIs, s.respond, changes...)
}

func (s surveyed) broker(changes ...func(*kmsg.ApiVersionsResponse)) server {
	caughtUp := func(r *kmsg.ApiVersionsResponse) { r.FinalizedFeaturesEpoch = int64(len(s.batches())) - 1 }
	changes = append([]func(*kmsg.ApiVersionsResponse){caughtUp}, changes...)
	return speaks(s.t, append(slices.Clone(surveyedAPIs), int16(kmsg.Metadata)), s.respond, changes...)
}

func (s surveyed) batches() [][]byte {
	values := [][]byte{snapshot.FeatureLevel(features.MetadataVersionName, 21)}
	if s.log != nil {
		for _, r := range s.log() {
			value, _ := r.AppendValue(nil)
			values = append(values, value)
		}
	}
	for i, value := range values {
		values[i] = record.AppendBatch(nil, record.BatchHeader{BaseOffset: int64(i)}, record.Entry{Value: value})
	}
	return values
}

func (s surveyed) respond(request kmsg.Request) (kmsg.Response, error) {
	switch q := request.(type) {
	case *kmsg.DescribeClusterRequest:
		r := clusterOf(1)
		r.Brokers = r.Brokers[:1]
		if q.EndpointType == 1 {
			r.Brokers = []kmsg.DescribeClusterResponseBroker{{NodeID: 4, Host: "b4", Port: 1}}
		}
		return r, nil
	case *kmsg.DescribeQuorumRequest:
		r, now, end := quorumOf(1, 0), time.Now().UnixMilli(), int64(len(s.batches()))
		var replicas []kmsg.DescribeQuorumResponseTopicPartitionReplicaState
		for _, id := range []int32{1, 4, 5, 6} {
			replicas = append(replicas, kmsg.DescribeQuorumResponseTopicPartitionReplicaState{
				ReplicaID: id, LogEndOffset: end, LastFetchTimestamp: now, LastCaughtUpTimestamp: now})
			if id == s.silent {
				replicas[len(replicas)-1].LastFetchTimestamp -= time.Minute.Milliseconds()
			}
		}
		p := &r.Topics[0].Partitions[0]
		p.HighWatermark, p.CurrentVoters, p.Observers = end, replicas[:1], replicas[1:]
		return r, nil
	case *kmsg.FetchRequest:
		if s.fetchErr != nil {
			return &kmsg.FetchResponse{ErrorCode: s.fetchErr.Code}, nil
		}
		batches := s.batches()[q.Topics[0].Partitions[0].FetchOffset:]
		return raftrpc.EncodeResponse(q, &raft.FetchResponse{}, slices.Concat(batches...), nil), nil
	case *kmsg.DescribeConfigsRequest:
		return &kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{{
			Configs: []kmsg.DescribeConfigsResponseResourceConfig{
				{Name: minISRKey, Value: new("2"), Source: kmsg.ConfigSourceStaticBrokerConfig},
				{Name: fetchTimeoutKey, Value: new("45000")}}}}}, nil
	case *kmsg.DescribeACLsRequest:
		if s.aclErr != nil {
			return &kmsg.DescribeACLsResponse{ErrorCode: s.aclErr.Code}, nil
		}
		return &kmsg.DescribeACLsResponse{Resources: s.acls}, nil
	case *kmsg.MetadataRequest:
		r := &kmsg.MetadataResponse{}
		for _, topic := range q.Topics {
			code := kerr.UnknownTopicOrPartition.Code
			if s.denied != nil && s.denied(*topic.Topic) {
				code = kerr.TopicAuthorizationFailed.Code
			}
			r.Topics = append(r.Topics, kmsg.MetadataResponseTopic{Topic: topic.Topic, ErrorCode: code})
		}
		return r, nil
	}
	return request.ResponseKind(), nil
}

func (s surveyed) run(survey Survey, nodes network, bootstrap string) *health.View {
	v, _, err := survey.Run(s.t.Context(), newTalk(s.t, nodes, bootstrap, bootstrap == "c1:1").Cluster)
	if err != nil {
		s.t.Fatal(err)
	}
	return v
}

// A broker that was killed and started again fetches, and is not fenced, long before it serves.
func TestBrokerThatOnlyFetches(t *testing.T) {
	var log []record.Record
	for _, id := range []int32{1, 4, 5} { // node 1 is a combined node
		b := metadata.Broker{ID: id, Endpoints: []metadata.Endpoint{{Host: fmt.Sprint("b", id), Port: 1}}}
		log = append(log, b.Record(21))
	}
	for name, test := range map[string]struct {
		serving     []string
		minISRSet   bool
		unreachable []int32
		unconfirmed bool
	}{
		"all serve":                     {serving: []string{"b1:1", "b4:1", "b5:1"}},
		"a broker starts":               {serving: []string{"b1:1", "b4:1"}, unreachable: []int32{5}},
		"a combined node starts":        {serving: []string{"b4:1", "b5:1"}, unreachable: []int32{1}},
		"the client is shut out":        {unconfirmed: true},
		"the operator gives the values": {serving: []string{"b4:1"}, minISRSet: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := surveyed{t: t, log: func() []record.Record { return log }}
			nodes := network{"c1:1": s.controller()}
			for _, address := range test.serving {
				nodes[address] = s.broker()
			}
			v := s.run(Survey{Partitions: true, Settings: true, Stopping: new(int32(4)), AsksBrokers: !test.minISRSet},
				nodes, "c1:1")
			unreachable := slices.DeleteFunc([]int32{1, 4, 5}, func(id int32) bool { return !v.Node(id).Responds.IsNo() })
			if !slices.Equal(unreachable, test.unreachable) ||
				strings.Contains(fmt.Sprint(v.Unseen), "no broker responds") != test.unconfirmed {
				t.Errorf("%s: unreachable %v, unseen %q", name, unreachable, v.Unseen)
			}
			if f, _ := v.Node(1).File.Get(); f != (health.Settings{MinISR: 2, FetchTimeout: 45 * time.Second}) {
				t.Errorf("%s: the settings of node 1 are %+v", name, f)
			}
		})
	}
}

// A node that was just upgraded fetches before it registers. The wait for that is bounded.
func TestSurveyWaitsForRegistration(t *testing.T) {
	const old, upgraded = 21, features.LatestKafka
	registration := func(newest features.MetadataVersion) record.Record {
		return (&metadata.Controller{ID: 1,
			Features: []features.Range{{Name: features.MetadataVersionName, Min: 7, Max: int16(newest)}}}).Record()
	}
	for delay, want := range map[time.Duration]features.MetadataVersion{5 * time.Second: upgraded, time.Hour: old} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			s := surveyed{t: t, log: func() []record.Record {
				if time.Since(start) < delay {
					return []record.Record{registration(old)}
				}
				return []record.Record{registration(old), registration(upgraded)}
			}}
			v := s.run(UpgradeSurvey("plan"), network{"c1:1": s.controller(func(r *kmsg.ApiVersionsResponse) {
				r.SupportedFeatures = []kmsg.ApiVersionsResponseSupportedFeature{
					{Name: features.MetadataVersionName, MinVersion: 7, MaxVersion: int16(upgraded)}}
			})}, "c1:1")
			took := time.Since(start)
			newest, _ := v.Node(1).Newest.Get()
			if newest != want || (v.Unseen != nil) != (want == old) || took > min(delay, voterReportTime)*3/2 {
				t.Errorf("it registers after %v: %v after %v, unseen %q", delay, newest, took, v.Unseen)
			}
		})
	}
}

func TestTopicsThatBrokerHides(t *testing.T) {
	acls := []kmsg.DescribeACLsResponseResource{
		{ResourceName: "*", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral},
		{ResourceName: "wages", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral},
		{ResourceName: "hr.", ResourcePatternType: kmsg.ACLResourcePatternTypePrefixed},
	}
	for name, test := range map[string]struct {
		surveyed
		why string // "": the partitions are seen
	}{
		"no authorizer":      {surveyed{aclErr: kerr.SecurityDisabled}, ""},
		"the ACLs allow all": {surveyed{acls: acls}, ""},
		"no ACL allows it":   {surveyed{denied: func(string) bool { return true }}, `describe "*"`},
		"a topic is denied":  {surveyed{acls: acls, denied: func(n string) bool { return n == "wages" }}, `"wages"`},
		"a prefix is denied": {
			surveyed{acls: acls, denied: func(n string) bool { return strings.HasPrefix(n, "hr.") }}, `"hr.*"`},
		"the ACLs are not listed": {surveyed{aclErr: kerr.UnknownServerError}, "cannot list the ACLs"},
	} {
		synctest.Test(t, func(t *testing.T) {
			test.t = t
			v := test.run(Survey{Partitions: true}, network{"b4:1": test.broker()}, "b4:1")
			if v.Partitions.IsUnknown() != (test.why != "") || !strings.Contains(v.Partitions.Reason(), test.why) {
				t.Errorf("%s: %q", name, v.Partitions.Reason())
			}
		})
	}
}

// A broker of Kafka 3.9 cannot show a fenced broker without replicas, so the verdict does not claim to cover one.
func TestVerdictWithoutFencedBrokers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := surveyed{t: t}
		v := s.run(Survey{Partitions: true}, network{"b4:1": s.broker(func(r *kmsg.ApiVersionsResponse) {
			for i, api := range r.ApiKeys {
				if api.ApiKey == int16(kmsg.DescribeCluster) {
					r.ApiKeys[i].MaxVersion = 1
				}
			}
		})}, "b4:1")
		status := health.NewStatus(v, health.Requirements{Partitions: true})
		if !status.Healthy || len(v.Unseen) != 1 || !strings.Contains(status.Reason, "every broker with replicas is up") ||
			!strings.Contains(status.Covers, "the brokers with replicas") {
			t.Errorf("%+v, unseen %q", status, v.Unseen)
		}
	})
}

// A broker holds a DescribeQuorum until it finds a leader to forward it to.
func TestSurveyThroughBrokerWithoutLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker := speaks(t, append(slices.Clone(surveyedAPIs), int16(kmsg.Metadata)),
			func(q kmsg.Request) (kmsg.Response, error) {
				if kmsg.Key(q.Key()) == kmsg.DescribeQuorum {
					return nil, errSilent
				}
				return surveyed{t: t}.respond(q)
			})
		connect := func() *Cluster { return newTalk(t, network{"b4:1": broker}, "b4:1", false).Cluster }
		_, _, once := Survey{}.Run(t.Context(), connect())
		_, _, waiting := Survey{Pending: func(*health.View) string { return "" }}.Run(t.Context(), connect())
		_, described := connect().Quorum().Describe(t.Context())
		for i, err := range []error{once, waiting, described} {
			if p, ok := errors.AsType[*problem.Problem](err); !ok || !strings.Contains(p.Fix, "--bootstrap-controller") {
				t.Errorf("error %d: %#v", i, p)
			}
		}
	})
}

// A silent observer may be an unregistered controller, but scripts and guards must not miss a broker that is down.
func TestSilentObserverOfUnknownRole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := surveyed{t: t, silent: 6, fetchErr: kerr.ClusterAuthorizationFailed}
		nodes := network{"c1:1": s.controller()}
		status := health.NewStatus(s.run(Survey{}, nodes, "c1:1"), health.Requirements{})
		if len(status.Brokers) != 3 || len(status.Observers) != 0 {
			t.Errorf("brokers %v, observers %v", status.Brokers, status.Observers)
		}

		// Without the metadata, it may be a broker that is not fenced yet.
		v := s.run(Survey{Partitions: true, ExpectGone: &s.silent}, nodes, "c1:1")
		if _, p := health.CanUnregister(v, s.silent, true); p == nil {
			t.Error("the node can be unregistered")
		}
		if stop, err := health.CanStop(v, health.StopRequest{NodeID: s.silent}); err != nil || stop.Allowed {
			t.Errorf("%+v, %v", stop, err)
		}
	})
}
