package client

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/shell"
	"kstorage/internal/tools/election"
)

func TestSourcesOfUncleanSetting(t *testing.T) {
	const own, inherited, unknown = "own", "inherited", "unknown"
	for source, want := range map[kmsg.ConfigSource][2]string{ // as a broker and as the controller describes it
		kmsg.ConfigSourceDynamicTopicConfig:         {own, own},
		kmsg.ConfigSourceDynamicBrokerConfig:        {unknown, own},
		kmsg.ConfigSourceDynamicDefaultBrokerConfig: {inherited, inherited},
		kmsg.ConfigSourceStaticBrokerConfig:         {unknown, inherited},
		kmsg.ConfigSourceDefaultConfig:              {unknown, inherited},
	} {
		for i, isController := range []bool{false, true} {
			for _, value := range []bool{false, true} {
				described := describedConfigs{{Name: election.UncleanKey, Value: new(fmt.Sprint(value)), Source: source}}
				got := uncleanOf(evidence.Of(kmsg.DescribeConfigsResponseResource{Configs: described}), isController)
				isRight := got.Allowed.IsUnknown() == (want[i] == unknown) && got.Inherited == (want[i] == inherited)
				if !isRight || got.Allowed.IsYes() != (value && want[i] != unknown) {
					t.Errorf("%v=%t, controller %t: %+v", source, value, isController, got)
				}
			}
		}
	}
	for _, code := range []int16{0, kerr.TopicAuthorizationFailed.Code, kerr.UnknownServerError.Code} {
		described := evidence.Of(kmsg.DescribeConfigsResponseResource{ErrorCode: code})
		if got := uncleanOf(described, true); !got.Allowed.IsUnknown() {
			t.Errorf("error %d without a value: %+v", code, got)
		}
	}
}

func TestKafkaToolTarget(t *testing.T) {
	for _, c := range []struct {
		options Options
		want    shell.Target
	}{
		{Options{Controllers: true, Connection: shell.Target{"--config", "F"}},
			shell.Target{"--bootstrap-controller", "a:1,b:1"}},
		{Options{Connection: shell.Target{"--bootstrap-server", "a:1,b:1", "--command-config", "C"}},
			shell.Target{"--bootstrap-server", "a:1,b:1", "--command-config", "C"}},
	} {
		c.options.Bootstrap = []string{"a:1", "b:1"}
		c.options.Settings = DefaultSettings()
		if got := c.options.kafkaToolTarget(); !slices.Equal(got, c.want) {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
