package client

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// throttling is a broker whose log ends in epoch 0. Until a time, it responds to each Fetch as under a quota.
func throttling(t *testing.T, delay time.Duration, until time.Time) server {
	apis := []int16{int16(kmsg.ApiVersions), int16(kmsg.Metadata), int16(kmsg.ListOffsets), int16(kmsg.Fetch)}
	var mutedUntil time.Time
	return speaks(t, apis, func(request kmsg.Request) (kmsg.Response, error) {
		switch q := request.(type) {
		case *kmsg.ListOffsetsRequest:
			p := kmsg.ListOffsetsResponseTopicPartition{}
			if q.Topics[0].Partitions[0].Timestamp == -1 {
				p.Offset = 100
			}
			return &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{
				{Topic: "orders", Partitions: []kmsg.ListOffsetsResponseTopicPartition{p}}}}, nil
		case *kmsg.FetchRequest:
			if time.Now().Before(mutedUntil) {
				t.Error("the client has not waited")
			}
			if time.Now().Before(until) {
				mutedUntil = time.Now().Add(delay)
				return &kmsg.FetchResponse{ThrottleMillis: int32(delay.Milliseconds())}, nil
			}
			p := kmsg.NewFetchResponseTopicPartition()
			if q.Topics[0].Partitions[0].LastFetchedEpoch > 0 {
				p.ErrorCode = kerr.OffsetOutOfRange.Code
			}
			return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{
				{TopicID: uuid.UUID{1}, Partitions: []kmsg.FetchResponseTopicPartition{p}}}}, nil
		}
		return request.ResponseKind(), nil
	})
}

func TestThrottledFetch(t *testing.T) {
	const named = "100 | b5:1: a quota, such as consumer_byte_rate, throttles this client beyond the timeout"
	for name, test := range map[string]struct {
		delay, lasts time.Duration
		want         string
	}{
		"it passes":                     {4 * time.Second, 20 * time.Second, "100 | 100"},
		"it lasts":                      {4 * time.Second, time.Hour, named},
		"one delay is over the timeout": {time.Hour, time.Hour, named},
	} {
		synctest.Test(t, func(t *testing.T) {
			nodes := network{
				"b4:1": throttling(t, 0, time.Now()),
				"b5:1": throttling(t, test.delay, time.Now().Add(test.lasts)),
			}
			got := surveyLogs(t, nodes, brokerAt(4, "b4"), brokerAt(5, "b5"))
			if !strings.HasPrefix(got, test.want) {
				t.Errorf("%s: %s", name, got)
			}
		})
	}
}
