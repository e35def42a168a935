//go:build interop

package interop

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// addOwnListener gives a broker a listener that no other broker has, and returns its address.
func addOwnListener(t *testing.T, b *node) string {
	address := hostPort(host, freePorts(t, 1)[0])
	own := fmt.Sprint("OWN", b.id)
	b.properties = append(b.properties,
		fmt.Sprintf("listeners=PLAINTEXT://%s,SASL://%s,%s://%s", b.brokerAddress(), b.saslAddress(), own, address),
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT,"+own+":PLAINTEXT")
	return address
}

// refuseOwnListeners asks a healthy cluster through the listeners of addOwnListener. Through that of the leader, Kafka
// omits replicas that are in sync. Through the others, it reports no leader.
func refuseOwnListeners(t *testing.T, addresses []string) {
	for _, address := range addresses {
		for _, command := range []string{"kstorage status --partitions", "kstorage status --can-stop 3", "kstorage elect"} {
			r := paste(t, command+" --bootstrap-server "+address)
			r.require(t, 1, "lacks the listener of "+address+": pass the address of a listener that all brokers have")
			output := strings.ReplaceAll(r.stdout+r.stderr, "does not list fenced brokers", "") // true of Kafka 3.9
			if strings.Contains(output, "fenced") || strings.Contains(output, "Stop") {
				t.Error(r)
			}
		}
	}
}

// planUnderQuota runs a command of elect as a client whose fetches the brokers throttle.
func (c *brokerCluster) planUnderQuota(t *testing.T, command string, plan *regexp.Regexp) {
	asClientWith := func(bytesPerSecond int) string {
		id := fmt.Sprint("quota-", bytesPerSecond)
		c.tool(t, configTool, fmt.Sprintf("--alter --client %s --add-config consumer_byte_rate=%d", id, bytesPerSecond))
		file := filepath.Join(t.TempDir(), "client.properties")
		writeFile(t, file, "client.id="+id+"\n")
		return command + " --command-config " + file
	}
	waited := regexp.MustCompile(`(?s)` + plan.String() + `.*waiting for \S+ a quota`)
	planUntil(t, asClientWith(512), waited)
	planUntil(t, asClientWith(1)+" --timeout 15s", regexp.MustCompile("consumer_byte_rate, throttles this client beyond"))
}
