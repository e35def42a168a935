package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

func TestRetryPolicy(t *testing.T) {
	failed := func(kind requestKind, err error) error { return new(Options).explain(nodeAt("c1:1"), kind, err) }
	refuse := func(code *kerr.Error) error { return remote.Refuse(kmsg.DescribeCluster, code.Code, nil) }
	down := remote.ClassifyDial(syscall.ECONNREFUSED)
	unknownName := remote.ClassifyDial(&net.DNSError{IsNotFound: true})
	closed := fmt.Errorf("%w: %w", wire.ErrHandshake, wire.ErrDisconnected)
	cutOff := fmt.Errorf("%w: %w", wire.ErrHandshake, wire.LoginError{Err: wire.ErrDisconnected})
	controllers := retryPolicy{controllers: true}
	asKafka := retryPolicy{waitsAsKafka: true}
	survey := retryPolicy{outlastsRestarts: true}
	for name, test := range map[string]struct {
		policy retryPolicy
		err    error
		want   retryLimit
	}{
		"an unknown error":         {controllers, errors.New("x"), noRetry},
		"an election":              {controllers, pendingf("no leader"), untilTimeout},
		"an outage to report":      {controllers, noLeaderError{pendingf("no leader")}, duringStartup},
		"a verdict that may turn":  {controllers, health.ErrTooEarly, untilTimeout},
		"a leader without records": {controllers, remote.StallError("x"), untilTimeout},

		"no process listens":      {controllers, failed(bootstrapRequest, down), duringStartup},
		"an unknown name":         {controllers, failed(bootstrapRequest, unknownName), noRetry},
		"the same with --timeout": {retryPolicy{fullTimeout: true}, failed(bootstrapRequest, unknownName), duringStartup},
		"the most hopeful address": {
			controllers, errors.Join(failed(bootstrapRequest, unknownName), failed(bootstrapRequest, down)), duringStartup},
		"a closed connection":      {controllers, failed(bootstrapRequest, closed), duringStartup},
		"a controller that loads":  {controllers, failed(bootstrapRequest, refuse(kerr.UnsupportedVersion)), duringStartup},
		"a broker that is too old": {retryPolicy{}, failed(bootstrapRequest, refuse(kerr.UnsupportedVersion)), noRetry},

		"an unknown name in a survey": {survey, failed(bootstrapRequest, unknownName), duringStartup},
		"an unknown name, as Kafka":   {asKafka, failed(bootstrapRequest, unknownName), noRetry},
		"a silent port":               {controllers, failed(bootstrapRequest, context.DeadlineExceeded), noRetry},
		"a silent port, as Kafka":     {asKafka, failed(bootstrapRequest, context.DeadlineExceeded), duringStartup},

		"a change on a closed port":    {controllers, failed(changeRequest, closed), untilTimeout},
		"a port closed after a change": {controllers, failed(changeRequest, wire.ErrDisconnected), noRetry},

		"a login that was cut off, beside a closed port": {
			asKafka, errors.Join(failed(bootstrapRequest, closed), failed(bootstrapRequest, cutOff)), noRetry},

		"a lost response":     {controllers, failed(idempotentRequest, wire.ErrDisconnected), untilTimeout},
		"a temporary refusal": {controllers, failed(idempotentRequest, refuse(kerr.RequestTimedOut)), untilTimeout},
		"a lasting refusal":   {controllers, failed(idempotentRequest, refuse(kerr.InvalidRequest)), noRetry},

		"a change that was not sent":    {controllers, failed(changeRequest, down), untilTimeout},
		"a change for another leader":   {controllers, failed(changeRequest, refuse(kerr.NotController)), untilTimeout},
		"a change without a response":   {controllers, failed(changeRequest, context.DeadlineExceeded), noRetry},
		"a change that may be appended": {controllers, failed(changeRequest, refuse(kerr.RequestTimedOut)), noRetry},
	} {
		if got := test.policy.limit(test.err); got != test.want {
			t.Errorf("%s: limit %d, want %d", name, got, test.want)
		}
	}
}
