package apis

import (
	"context"
	"fmt"
	"os"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/config"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/wire"
)

// TestNotDecided: some requests are refused by every node. A node that does not lead refuses all topics of a request.
func TestNotDecided(t *testing.T) {
	create := func(timeout int32, names ...string) kmsg.Request {
		q := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: timeout}
		for _, name := range names {
			q.Topics = append(q.Topics, kmsg.CreateTopicsRequestTopic{Topic: name})
		}
		return q
	}
	remove := func(version int16) kmsg.Request {
		return &kmsg.DeleteTopicsRequest{Version: version, TimeoutMillis: 1000, TopicNames: []string{"a", "b"}}
	}
	for _, test := range []struct {
		reason string
		q      kmsg.Request
		keep   bool
		want   int16 // for each item
		asked  int
	}{
		{"no time left", create(0, "a"), false, kerr.RequestTimedOut.Code, 0},
		{"another node leads", create(1000, "a", "b"), false, kerr.NotController.Code, 1},
		{"a topic twice, and another node leads", create(1000, "a", "b", "b"), false, kerr.NotController.Code, 1},
		{"unknown topics, and another node leads", remove(1), false, kerr.NotController.Code, 1},
		{"topics are kept", remove(3), true, kerr.TopicDeletionDisabled.Code, 0},
		{"topics are kept, which old clients have no error for", remove(2), true, kerr.InvalidRequest.Code, 0},
	} {
		file, err := config.Load(os.DevNull, nil, "process.roles=controller", "node.id=1", "listeners=C://:9093",
			"controller.listener.names=C", "controller.quorum.bootstrap.servers=c:9093",
			fmt.Sprintf("delete.topic.enable=%t", !test.keep))
		if err != nil {
			t.Fatal(err)
		}
		asked := 0
		c := &Controller{
			Config:  file,
			Cluster: func() Cluster { return Cluster{Image: metadata.NewImage()} },
			Decide: func(_ context.Context, q kmsg.Request) kmsg.Response {
				asked++
				return errorcode.Refuse(q, kerr.NotController.Code)
			},
		}
		response := c.Handle(t.Context(), &wire.Request{Listener: "CONTROLLER", Body: test.q})
		var codes []int16
		switch r := response.(type) {
		case *kmsg.CreateTopicsResponse:
			for _, topic := range r.Topics {
				codes = append(codes, topic.ErrorCode)
			}
		case *kmsg.DeleteTopicsResponse:
			for _, topic := range r.Topics {
				codes = append(codes, topic.ErrorCode)
			}
		}
		for _, code := range codes {
			if code != test.want {
				t.Errorf("%s: %s", test.reason, errorcode.Name(code))
			}
		}
		if len(codes) == 0 || asked != test.asked {
			t.Errorf("%s: %d items; the controller was asked %d times", test.reason, len(codes), asked)
		}
	}
}
