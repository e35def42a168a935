package client

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/evidence"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/tools/election"
	"kstorage/internal/tools/health"
)

// Each topic has one replica, so only remote.storage.enable needs the request.
func TestOneRequestReadsTopicSettings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var requests []*kmsg.DescribeConfigsRequest
		describe := func(q kmsg.Request) (kmsg.Response, error) {
			asked, isDescribe := q.(*kmsg.DescribeConfigsRequest)
			if !isDescribe {
				return surveyed{t: t}.respond(q)
			}
			requests = append(requests, asked)
			return &kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{
				{ResourceName: "denied", ErrorCode: kerr.TopicAuthorizationFailed.Code},
				{ResourceName: "tiered", Configs: describedConfigs{{Name: election.TieredKey, Value: new("true")}}},
				{ResourceName: "untiered", Configs: describedConfigs{{Name: election.TieredKey, Value: new("false")}}},
			}}, nil
		}
		broker := speaks(t, append(slices.Clone(surveyedAPIs), int16(kmsg.Metadata)), describe)
		outage := &election.Outage{Partitions: []election.Partition{
			{Topic: "tiered"}, {Topic: "untiered"}, {Topic: "denied"}, {Topic: "omitted"},
			{Topic: "in-metadata-log", IsTiered: evidence.Yes()},
		}}
		view := &health.View{Partitions: evidence.Of(slices.Values([]*health.Partition{}))}
		newTalk(t, network{"b4:1": broker}, "b4:1", false).addTopicSettings(t.Context(), view, outage)

		for i, want := range []evidence.Fact{
			evidence.Yes(), evidence.No(), evidence.Unknown("the user needs DESCRIBE_CONFIGS on the topics"),
			evidence.Unknown("the node does not describe that topic"), evidence.Yes(),
		} {
			if p := outage.Partitions[i]; p.IsTiered != want {
				t.Errorf("%s: got %+v, want %+v", p.Topic, p.IsTiered, want)
			}
		}
		if len(outage.Unclean) > 0 {
			t.Errorf("no election has a choice, but the plan would warn of %v", outage.Unclean)
		}
		if len(requests) != 1 || len(requests[0].Resources) != 4 {
			t.Fatalf("got the requests %+v", requests)
		}
		if keys := requests[0].Resources[0].ConfigNames; !slices.Contains(keys, election.UncleanKey) {
			t.Errorf("the request asks for %q", keys)
		}
	})
}

// Through a controller, the user needs no DESCRIBE_CONFIGS for that setting.
func TestMetadataLogShowsTieredTopics(t *testing.T) {
	for _, isTiered := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := withOrders(t, metadata.NoLeader)
			log := s.log()
			if isTiered {
				log = append(log, &record.Config{
					ResourceType: config.OfTopic, ResourceName: "orders", Name: election.TieredKey, Value: new("true"),
				})
			}
			s.log = func() []record.Record { return log }
			view := s.run(Survey{Partitions: true, Logs: true}, network{"c1:1": s.controller()}, "c1:1")
			if got := view.Offline[0].IsTiered; got != evidence.Is(isTiered) {
				t.Errorf("got %+v, want %t", got, isTiered)
			}
		})
	}
}
