//go:build interop

package interop

import (
	"fmt"
	"strings"
	"testing"
)

// A new Kafka broker reaches the controllers on their second listener, and asks a follower first.
func TestBrokerOnSecondListener(t *testing.T) {
	t.Parallel()
	const protocols = "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SECOND:PLAINTEXT"
	dir := t.TempDir()
	controllers := quorumOf(t, dir, 2, noElections, protocols, "controller.listener.names=CONTROLLER,SECOND")
	second := func(n *node) string { return fmt.Sprintf("%s:%d", host, n.saslPort) }
	for _, n := range controllers {
		n.properties = append(n.properties, "listeners=CONTROLLER://"+n.controllerAddress()+",SECOND://"+second(n))
		byKstorage.format(t, n.write(t, bootstrapServers(controllers...)), "-I", initialControllers(controllers...))
	}
	startAll(t, ofKstorage, controllers...)
	follower := controllers[0]
	if waitQuorum(t, "a leader", controllers, anyLeader).leader == follower.id {
		follower = controllers[1]
	}
	broker := newNode(t, dir, 9, "broker", []string{"d1"}, protocols, "controller.listener.names=SECOND").plaintext()
	byKstorage.format(t, broker.write(t, "controller.quorum.bootstrap.servers="+second(follower)))
	if line := startServer(t, broker).wait(t, started+"|Unknown leader endpoints"); !strings.Contains(line, started) {
		t.Fatal(line)
	}
}
