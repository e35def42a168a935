package apis

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/config"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
)

// The node is a standby: it changes its level without the active controller.
func TestRootLogger(t *testing.T) {
	type request = kmsg.IncrementalAlterConfigsRequest
	type setting = kmsg.IncrementalAlterConfigsRequestResourceConfig
	for _, test := range []struct {
		reason string
		change func(*request, *setting)
		code   int16
		level  string
	}{
		{"set", func(*request, *setting) {}, 0, "ERROR"},
		{"validate only", func(q *request, _ *setting) { q.ValidateOnly = true }, 0, "INFO"},
		{"other node", func(q *request, _ *setting) { q.Resources[0].ResourceName = "8" }, kerr.InvalidRequest.Code, "INFO"},
		{"unknown level", func(_ *request, s *setting) { *s.Value = "LOUD" }, kerr.InvalidConfig.Code, "INFO"},
		{"null", func(_ *request, s *setting) { s.Value = nil }, kerr.InvalidRequest.Code, "INFO"},
		{"beside an unknown logger", func(q *request, s *setting) {
			q.Resources[0].Configs = []setting{*s, {Name: "kafka", Value: s.Value}}
		}, kerr.InvalidConfig.Code, "INFO"},
	} {
		var logged strings.Builder
		level := new(slog.LevelVar)
		c := &Controller{
			Config: &config.Config{NodeID: 7}, Cluster: func() Cluster { return Cluster{Image: metadata.NewImage()} },
			Root: RootLogger{slog.New(slog.NewTextHandler(&logged, &slog.HandlerOptions{Level: level})), level},
			Decide: func(_ context.Context, q kmsg.Request) kmsg.Response {
				return errorcode.Refuse(q, kerr.NotController.Code)
			},
		}
		q := &request{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeBrokerLogger, ResourceName: "7",
			Configs: []setting{{Name: "root", Value: new("ERROR")}},
		}}}
		test.change(q, &q.Resources[0].Configs[0])
		code := errorcode.Of(c.Handle(t.Context(), sentBy("alice", q)))
		described := c.Handle(t.Context(), sentBy("alice", &kmsg.DescribeConfigsRequest{
			Resources: []kmsg.DescribeConfigsRequestResource{
				{ResourceType: kmsg.ConfigResourceTypeBrokerLogger, ResourceName: "7"},
			},
		})).(*kmsg.DescribeConfigsResponse).Resources[0].Configs[0]
		named := strings.Contains(logged.String(), "to=ERROR principal=User:alice")
		if code != test.code || *described.Value != test.level || named != (test.level != "INFO") {
			t.Errorf("%s: %s, level %s, log %q", test.reason, errorcode.Name(code), *described.Value, &logged)
		}
	}
}
