package apis

import (
	"slices"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
)

// TestMetadataOfWhat asks for topics that have neither a name nor an id.
func TestMetadataOfWhat(t *testing.T) {
	name := "t"
	for _, test := range []struct {
		version int16
		topic   kmsg.MetadataRequestTopic
		want    int16
	}{
		{11, kmsg.MetadataRequestTopic{TopicID: uuid.UUID{1}}, kerr.InvalidRequest.Code},
		{11, kmsg.MetadataRequestTopic{}, kerr.InvalidRequest.Code},
		{12, kmsg.MetadataRequestTopic{}, kerr.InvalidRequest.Code},
		{12, kmsg.MetadataRequestTopic{TopicID: uuid.UUID{1}}, kerr.UnknownTopicID.Code},
		{12, kmsg.MetadataRequestTopic{Topic: &name}, kerr.UnknownTopicOrPartition.Code},
	} {
		q := &kmsg.MetadataRequest{Version: test.version, Topics: []kmsg.MetadataRequestTopic{test.topic}}
		if got := errorcode.Of(brokerMetadata(unrestricted(metadata.NewImage()), "PLAINTEXT", 1, q)); got != test.want {
			t.Errorf("version %d, %+v: %s", test.version, test.topic, errorcode.Name(got))
		}
	}
}

// TestInService: responses list the unfenced brokers, or the responding broker if there is no other.
func TestInService(t *testing.T) {
	for _, test := range []struct {
		fenced []int32 // of 1, which responds, and 2
		want   []int32
	}{
		{nil, []int32{1, 2}},
		{[]int32{1}, []int32{2}},
		{[]int32{1, 2}, []int32{1}},
	} {
		image := metadata.NewImage()
		for _, id := range []int32{1, 2} {
			b := metadata.Broker{ID: id, Fenced: slices.Contains(test.fenced, id),
				Endpoints: []metadata.Endpoint{{Name: "PLAINTEXT", Host: "localhost", Port: 9092}}}
			if err := image.Replay(b.Record(features.LatestKafka), image.Offset+1); err != nil {
				t.Fatal(err)
			}
		}
		var listed, described []int32
		for _, b := range brokerMetadata(unrestricted(image), "PLAINTEXT", 1,
			kmsg.NewPtrMetadataRequest()).(*kmsg.MetadataResponse).Brokers {
			listed = append(listed, b.NodeID)
		}
		for _, b := range describeBrokers(unrestricted(image), "PLAINTEXT", 1,
			kmsg.NewPtrDescribeClusterRequest()).(*kmsg.DescribeClusterResponse).Brokers {
			described = append(described, b.NodeID)
		}
		if !slices.Equal(listed, test.want) || !slices.Equal(described, test.want) {
			t.Errorf("%v fenced: listed %v and %v, want %v", test.fenced, listed, described, test.want)
		}
	}
}
