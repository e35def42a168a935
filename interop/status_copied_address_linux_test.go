//go:build interop

package interop

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/testing/shipped"
)

// Broker 3 restarts with a copy of broker 2's advertised.listeners. It fetches and rejoins the ISRs, but no client
// reaches it.
func TestCopiedBrokerAddress(t *testing.T) {
	requireMachines(t)
	t.Parallel()
	c := newVoterCluster(t, lab.kafka)
	c.ours = 1
	c.add(shipped.Controller, listOf("old", 1), 1)
	c.add(shipped.Broker, listOf("old", 1), 2, 3)
	c.set("replica.lag.time.max.ms=5000", 2, 3)
	c.set("auto.leader.rebalance.enable=false", 1) // the test chooses when broker 3 leads again
	c.bootstrap(1)
	throughController := "kstorage status --config FILE "
	throughBroker := "kstorage status --bootstrap-server kafka2:9092 "

	c.set("advertised.listeners=PLAINTEXT://kafka2:9092", 3)
	c.systemctl(3, "restart")
	c.servers[3].wait(t, started)
	const copied = "broker 3 shares the address kafka2:9092 with broker 2, and does not respond there"
	const wayOut = "correct its advertised.listeners, and restart it"
	for _, status := range []string{throughController, throughBroker} {
		c.awaitOutput(status+"--brokers 2 --partitions", 1, `^Unhealthy: [^\n]*`+copied+` \(`+wayOut+`\)`)
		r := c.awaitOutput(status+"--can-stop 2", 1, `^Node 2 cannot stop: [^\n]*`+copied+`[^\n]*`+wayOut)
		if verdict, _, _ := strings.Cut(r.stdout, "\n"); strings.Count(verdict, "kafka2:9092") != 1 {
			t.Errorf("the verdict repeats the address: %s", r)
		}
		c.succeed(1, status+"--can-stop 3 --wait --timeout 4m")
	}

	// Once broker 3 leads, its follower cannot fetch, and leaves the ISR for good.
	c.electPreferredLeaders()
	c.awaitOutput(throughBroker+"--can-stop 3", 1, wayOut+" when this check passes with --bootstrap-controller")
	c.awaitOutput(throughController+"--can-stop 3", 0, "whose leader no client or follower reaches")

	c.advertise("kafka", 3)
	c.restart(3)
	for _, status := range []string{throughController, throughBroker} {
		if r := c.succeed(1, status+"--brokers 2 --partitions --wait --timeout 4m"); strings.Contains(r.stderr, "WARNING") {
			t.Errorf("a healthy cluster gets a warning: %s", r)
		}
	}
	c.produce("after")
	c.requireRecords()
}

// awaitOutput repeats a command on the first machine until it has this exit code and output.
func (c *voterCluster) awaitOutput(command string, exit int, pattern string) (r result) {
	c.t.Helper()
	eventually(c.t, pattern, func() error {
		r = c.paste(1, command)
		if r.exit != exit || !regexp.MustCompile(pattern).MatchString(r.stdout+r.stderr) {
			return fmt.Errorf("%s", r)
		}
		return nil
	})
	return r
}

// electPreferredLeaders does at once what the controller does every five minutes.
func (c *voterCluster) electPreferredLeaders() {
	client := c.newClient()
	defer client.Close()
	eventually(c.t, "the preferred leaders", func() error {
		response, err := kmsg.NewPtrElectLeadersRequest().RequestWith(c.t.Context(), client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(errorcode.Of(response)) // it leaves out the partitions that need no election
	})
}
