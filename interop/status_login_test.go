//go:build interop

package interop

import (
	"fmt"
	"strings"
	"testing"
)

// The controller uses PLAIN, and the broker SCRAM, so the node's file has no login for the broker.
func TestBrokerRefusesTheControllersLogin(t *testing.T) {
	t.Parallel()
	n := newNode(t, t.TempDir(), 1, "broker,controller", []string{"d1"},
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
		"sasl.mechanism.controller.protocol=PLAIN", "listener.name.controller.sasl.enabled.mechanisms=PLAIN",
		"listener.name.controller.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule "+
			`required username="node" password="secret" user_node="secret";`)
	byKstorage.format(t, n.write(t, staticVoters(n)))
	ofKafka.start(t, n).wait(t, started)
	eventually(t, "the refusal of the login", func() error { // a starved broker may be too slow for one run
		r := kstorage(t, n.dir(), nil, "status", "--config", n.config, "--partitions", "--wait", "--timeout", "10s")
		if r.exit != 0 || !strings.Contains(r.stderr, "broker 1 refuses the SASL/PLAIN login") {
			return fmt.Errorf("%s", r)
		}
		return nil
	})
}
