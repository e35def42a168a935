package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestParseVoter(t *testing.T) {
	const file = `node.id=2
process.roles=controller
metadata.log.dir=/m
listeners=CONTROLLER://:9093
advertised.listeners=CONTROLLER://c2:9093
controller.listener.names=CONTROLLER
`
	const parsed = "node 2 in [/m] at c2:9093"
	for _, c := range []struct{ name, lines, want string }{
		{"only the settings of the request", "", parsed},
		{"no security protocols", "process.roles=broker,controller\nlisteners=INSIDE://:1,SSL://:2", parsed},
		{"other settings are invalid", "controller.quorum.bootstrap.servers=?\nmin.insync.replicas=x", parsed},
		{"name in lower case", "controller.listener.names=controller", parsed},
		{"address of a static voter", "advertised.listeners=\ncontroller.quorum.voters=2@v:1", "node 2 in [/m] at v:1"},
		{"misspelt key", "advertised.listners=C://c:1", parsed + " [F line 7: advertised.listners: Kafka has no such"},
		{"invalid id", "node.id=two", "node.id: "},
		{"invalid listener", "advertised.listeners=c2", "advertised.listeners: "},
		{"unreachable host", "advertised.listeners=CONTROLLER://0.0.0.0:1", "advertised.listeners cannot use"},
		{"second listener is missing", "controller.listener.names=CONTROLLER,B", `controller.listener.names: "B" is neither`},
		{"no listener", "controller.listener.names=", "controller.listener.names: "},
	} {
		conf, err := ParseVoter(Input{File: "F", Content: []byte(file + c.lines)}, nil)
		got := fmt.Sprint(err)
		if err == nil {
			endpoint := conf.AdvertisedControllerListeners[0]
			got = fmt.Sprintf("node %d in %v at %s:%d %v",
				conf.NodeID, conf.LogDirs, endpoint.Host, endpoint.Port, conf.Warnings)
		}
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
