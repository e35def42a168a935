package apis

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/config"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/wire"
)

// TestBrokersOwnConfigs: a broker forwards changes, except for those of other brokers, of loggers, and of directories
// that it does not have. Controllers leave these checks to it.
func TestBrokersOwnConfigs(t *testing.T) {
	for _, test := range []struct {
		reason string
		kind   int8
		name   string
		value  string // of cordoned.log.dirs
		want   int16
	}{
		{"a topic", config.OfTopic, "t", "", 0},
		{"itself", config.OfServer, "7", "", 0},
		{"all brokers", config.OfServer, "", "", 0},
		{"another broker", config.OfServer, "8", "", kerr.InvalidRequest.Code},
		{"no broker", config.OfServer, "x", "", kerr.InvalidRequest.Code},
		{"its directory", config.OfServer, "7", "/b", 0},
		{"all its directories", config.OfServer, "7", "*", 0},
		{"the directory of another broker", config.OfServer, "7", "/b,/c", kerr.InvalidConfig.Code},
		{"a logger", ofLogger, "7", "", kerr.InvalidConfig.Code},
	} {
		forwarded := 0
		b := &Broker{
			Config:  &config.Config{NodeID: 7, LogDirs: []string{"/a", "/b"}},
			Cluster: func() Cluster { return Cluster{Image: metadata.NewImage()} },
			Forward: func(_ context.Context, r *wire.Request) kmsg.Response {
				forwarded += len(r.Body.(*kmsg.IncrementalAlterConfigsRequest).Resources)
				return r.Body.ResponseKind()
			},
		}
		q := kmsg.NewPtrIncrementalAlterConfigsRequest()
		q.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceType(test.kind), ResourceName: test.name,
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: cordonedDirectories, Value: &test.value}},
		}}
		got := errorcode.Of(b.Handle(t.Context(), sentBy("a", q)))
		if got != test.want || (forwarded == 1) != (test.want == 0) {
			t.Errorf("%s: %s, %d forwarded", test.reason, errorcode.Name(got), forwarded)
		}
	}
}
