package cluster

import (
	"context"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/programs"
	"kstorage/internal/testing/tier"
)

func TestOnlyNodeGetsASlowRequestOnce(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	quorum := startController(t)
	must(t, quorum[0].Signal(syscall.SIGSTOP))
	thaw := time.AfterFunc(turnTimeout+time.Second, func() { quorum[0].Signal(syscall.SIGCONT) })
	defer thaw.Stop()

	attempts := 0
	must(t, pollNodes(quorum.Addresses(), func(ctx context.Context, c *wire.Client) error {
		attempts++
		_, err := c.Do(ctx, BrokerRegistration(2))
		return err
	}))
	if attempts != 1 {
		t.Errorf("%d attempts, want 1", attempts)
	}
}

func TestUnfenceAfterRepeatedRegistration(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	addresses := startController(t).Addresses()
	registration := BrokerRegistration(2)
	var epoch int64
	for range 2 {
		must(t, Ask(addresses, registration, func(r kmsg.Response) (bool, error) {
			epoch = r.(*kmsg.BrokerRegistrationResponse).BrokerEpoch
			return Accepted(r)
		}))
	}
	must(t, Unfence(addresses, 2, epoch))

	// The controller creates a topic only if a broker is unfenced.
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "orders", NumPartitions: 1, ReplicationFactor: 1}}
	must(t, Ask(addresses, create, Accepted))
}

// startController returns a quorum of one controller that serves requests.
func startController(t *testing.T) Quorum {
	t.Helper()
	kstorage, err := programs.Build(t.TempDir(), "kstorage")
	must(t, err)
	quorum := NewQuorum(t.TempDir(), 1, "broker.session.timeout.ms=600000")
	must(t, quorum.Format(kstorage, "--cluster-id", ID))
	must(t, quorum[0].Start(kstorage))
	t.Cleanup(quorum.Kill)
	must(t, AwaitControllers(quorum.Addresses(), 1))
	return quorum
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
