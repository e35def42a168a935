package client

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/problem"
	"kstorage/internal/tools/health"
)

// slowly returns a server that takes some time for each response, so that a timeout may end an attempt.
func slowly(s server) server {
	return func(frame []byte) []byte {
		time.Sleep(100 * time.Millisecond)
		return s(frame)
	}
}

// withoutMetadata returns a controller that refuses every request until there is a leader.
func withoutMetadata(t *testing.T, refusal *kerr.Error) server {
	apis := []int16{int16(kmsg.DescribeCluster), int16(kmsg.DescribeQuorum), int16(kmsg.Fetch), int16(kmsg.Vote)}
	return speaks(t, apis, func(q kmsg.Request) (kmsg.Response, error) {
		switch q.(type) {
		case *kmsg.DescribeClusterRequest:
			return &kmsg.DescribeClusterResponse{ErrorCode: refusal.Code}, nil
		case *kmsg.DescribeQuorumRequest:
			return &kmsg.DescribeQuorumResponse{ErrorCode: refusal.Code}, nil
		}
		return &kmsg.FetchResponse{ErrorCode: refusal.Code}, nil
	})
}

func fixesOf(err error) (fixes string) {
	for _, e := range problem.All(err) {
		if p, isProblem := errors.AsType[*problem.Problem](e); isProblem {
			fixes += p.Fix + "\n"
		}
	}
	return fixes
}

// The advice must not depend on the moment at which the timeout ends the wait.
func TestAdviceOutlastsTimeout(t *testing.T) {
	scram, _, err := parseSettings("client.properties", []byte("security.protocol=SASL_PLAINTEXT\n"+
		"sasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule "+
		`required username="u" password="p";`))
	if err != nil {
		t.Fatal(err)
	}
	withoutACLs := withoutMetadata(t, kerr.UnknownServerError)
	withoutLevels := withoutMetadata(t, kerr.UnsupportedVersion)
	for name, test := range map[string]struct {
		node      server // at c1:1 and c2:1
		bootstrap string
		settings  Settings
		want      string
	}{
		"an authorizer":         {withoutACLs, "c1:1", DefaultSettings(), health.FixSecuredQuorum},
		"no metadata.version":   {withoutLevels, "c1:1", DefaultSettings(), health.FixSecuredQuorum},
		"the first one is down": {withoutACLs, "c3:1,c1:1,c2:1", DefaultSettings(), health.FixSecuredQuorum},
		"no SCRAM users":        {withoutUsers(t), "c1:1", scram, health.FixSCRAM},
	} {
		t.Run(name, func(t *testing.T) {
			for timeout := 10 * time.Second; timeout < 12*time.Second; timeout += 70 * time.Millisecond {
				synctest.Test(t, func(t *testing.T) {
					nodes := network{"c1:1": slowly(test.node), "c2:1": slowly(test.node)}
					waiting := func() *Cluster {
						k := newTalk(t, nodes, test.bootstrap, true)
						k.options.Settings = test.settings
						k.options.FullTimeout = true
						k.discovery.accepted = true
						k.within(timeout)
						return k.Cluster
					}
					_, ofStatus := HealthQuestion{Wait: true}.Ask(t.Context(), waiting())
					_, ofQuorum := waiting().Quorum().Describe(t.Context())
					for _, err := range []error{ofStatus, ofQuorum} {
						if fixes := fixesOf(err); !strings.Contains(fixes, test.want) {
							t.Errorf("after %v: %v\n%s", timeout, err, fixes)
						}
					}
					time.Sleep(time.Second) // the servers end their last responses
				})
			}
		})
	}
}
