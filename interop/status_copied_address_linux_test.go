//go:build interop

package interop

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/testing/shipped"
	"kstorage/interop/sweep"
)

const (
	statusThroughController = "kstorage status FILE "
	statusThroughBroker     = "kstorage status --bootstrap-server kafka2:9092 "

	copiedFromTwo  = "broker 3 shares the address kafka2:9092 with broker 2, and does not respond there"
	correctTheCopy = "correct its advertised.listeners, and restart it"
)

// newTwoBrokers returns the files of a kstorage controller and of the Kafka brokers 2 and 3.
func newTwoBrokers(t *testing.T) *voterCluster {
	requireMachines(t)
	t.Parallel()
	c := newVoterCluster(t, lab.kafka)
	c.ours = 1
	c.add(shipped.Controller, listOf("old", 1), 1)
	c.add(shipped.Broker, listOf("old", 1), 2, 3)
	c.set("replica.lag.time.max.ms=5000", 2, 3)
	c.set("auto.leader.rebalance.enable=false", 1) // the test chooses when broker 3 leads again
	return c
}

// restartUnchecked restarts broker 3 with these advertised.listeners, and does not ask status.
func (c *voterCluster) restartUnchecked(advertised string) {
	c.set("advertised.listeners="+advertised, 3)
	c.systemctl(3, "restart")
	c.servers[3].wait(c.t, started)
}

// requireRepaired requires a healthy cluster that takes new records, and has kept the old ones.
func (c *voterCluster) requireRepaired(status string) {
	if r := c.succeed(1, status+"--brokers 2 --partitions --wait --timeout 4m"); strings.Contains(r.stderr, "WARNING") {
		c.t.Errorf("a healthy cluster gets a warning: %s", r)
	}
	c.produce("after")
	c.requireRecords()
}

// Broker 3 restarts with a copy of broker 2's advertised.listeners. It fetches and rejoins the ISRs, but no client
// reaches it.
func TestCopiedBrokerAddress(t *testing.T) {
	c := newTwoBrokers(t)
	c.bootstrap(1)

	c.restartUnchecked("PLAINTEXT://kafka2:9092")
	for _, status := range []string{statusThroughController, statusThroughBroker} {
		c.awaitOutput(status+"--brokers 2 --partitions", 1, `^Unhealthy: [^\n]*`+copiedFromTwo+` \(`+correctTheCopy+`\)`)
		r := c.awaitOutput(status+"--can-stop 2", 1, `^Node 2 cannot stop: [^\n]*`+copiedFromTwo+`[^\n]*`+correctTheCopy)
		if verdict, _, _ := strings.Cut(r.stdout, "\n"); strings.Count(verdict, "kafka2:9092") != 1 {
			t.Errorf("the verdict repeats the address: %s", r)
		}
		c.succeed(1, status+"--can-stop 3 --wait --timeout 4m")
	}

	// Once broker 3 leads, its follower cannot fetch, and leaves the ISR for good.
	c.electPreferredLeaders()
	c.awaitOutput(statusThroughBroker+"--can-stop 3", 1,
		correctTheCopy+" when this check passes with --bootstrap-controller")
	c.awaitOutput(statusThroughController+"--can-stop 3", 0, "whose leader has a copied address")

	c.advertise("kafka", 3)
	c.restart(3)
	c.requireRepaired(statusThroughController)
	c.requireRepaired(statusThroughBroker)
}

// Broker 3 is a copy of the broker in compose.yaml, in which only the port on localhost was changed.
func TestCopiedAddressBesideLoopback(t *testing.T) {
	sweep.Only(t)
	c := newTwoBrokers(t)
	c.set("listeners=PLAINTEXT://:9092,HOST://:9192 "+
		"listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT", 2, 3)
	c.set("advertised.listeners=PLAINTEXT://kafka2:9092,HOST://localhost:9192", 2)
	const own = "PLAINTEXT://kafka3:9092,HOST://localhost:9193"
	c.set("advertised.listeners="+own, 3)
	c.bootstrap(1)

	c.restartUnchecked("PLAINTEXT://kafka2:9092,HOST://localhost:9193")
	status := statusThroughController
	c.awaitOutput(status+"--brokers 2 --partitions", 1, `^Unhealthy: [^\n]*`+copiedFromTwo+` \(`+correctTheCopy)
	c.awaitOutput(status+"--can-stop 2", 1, `^Node 2 cannot stop: [^\n]*`+copiedFromTwo+`[^\n]*`+correctTheCopy)

	c.electPreferredLeaders()
	c.awaitOutput(status+"--can-stop 3", 0, "whose leader has a copied address")
	c.restartUnchecked(own)
	c.requireRepaired(status)
}

// The brokers use SASL, and the controller does not. So its client cannot ask which broker responds.
func TestCopiedAddressOfSASLBrokers(t *testing.T) {
	sweep.Only(t)
	c := newTwoBrokers(t)
	login := fmt.Sprintf(plainJAAS, "admin")
	for _, id := range c.brokers() {
		c.set("listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:SASL_PLAINTEXT "+
			"sasl.enabled.mechanisms=PLAIN sasl.mechanism.inter.broker.protocol=PLAIN", id)
		file := c.nodes[id].config
		writeFile(t, file, readFile(t, file)+"listener.name.plaintext.plain."+login+"\n")
	}
	c.logins = []sasl.Mechanism{plain.Auth{User: "admin", Pass: "secret"}.AsMechanism()}
	adminFile := writeAdminFile(t)
	withLogin := statusThroughBroker + "--command-config " + adminFile + " "
	c.bootstrap(1)

	c.restartUnchecked("PLAINTEXT://kafka2:9092")
	const atMostOne = "brokers 2,3 share the address kafka2:9092, so clients reach at most one of them"
	c.awaitOutput(statusThroughController+"--brokers 2 --partitions", 1,
		`^Unhealthy: the cluster has 1 Kafka broker in service, not 2, `+atMostOne)
	for _, id := range c.brokers() {
		c.awaitOutput(fmt.Sprint(statusThroughController, "--can-stop ", id), 1,
			`^Node \d cannot stop: [^\n]*`+atMostOne+`[^\n]*restart that broker although this check refuses`)
	}

	// Once broker 3 leads alone, no check passes, so both verdicts must say that it restarts anyway.
	c.electPreferredLeaders()
	c.awaitOutput(withLogin+"--can-stop 3", 1, "with --bootstrap-controller; if no check passes, restart it anyway")
	c.awaitOutput(statusThroughController+"--can-stop 3", 1, "restart that broker although this check refuses")
	c.requireAddressIsOnlyReason(adminFile)
	c.restartUnchecked("PLAINTEXT://kafka3:9092")
	c.requireRepaired(withLogin)
	c.succeed(1, statusThroughController+"--brokers 2 --partitions")
	c.succeed(1, statusThroughController+"--can-stop 2")
}

// requireAddressIsOnlyReason makes the checks after which docs/upgrade.md lets broker 3 restart despite a refusal.
func (c *voterCluster) requireAddressIsOnlyReason(adminFile string) {
	const partitions = `\d+ partitions? \([^)]*\) would (have no leader|be below min.insync.replicas); `
	c.awaitOutput(statusThroughController+"--can-stop 3 --min-insync-replicas 1", 1,
		`^Node 3 cannot stop: (`+partitions+`)+brokers 2,3 share the address [^\n]*docs/upgrade.md\)\.\n`)

	scripts := c.t.TempDir()
	if err := c.kafka.jvm.WriteScripts(scripts); err != nil {
		c.t.Fatal(err)
	}
	list := regexp.MustCompile(`kafka-topics.sh --bootstrap-server .*`).FindString(readFile(c.t, "../docs/upgrade.md"))
	c.awaitOutput(scripts+"/"+list+" --command-config "+adminFile, 0, `^(\tTopic: [^\n]*\tLeader: 3\t[^\n]*\n)+$`)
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
