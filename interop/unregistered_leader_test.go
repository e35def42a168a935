//go:build interop

package interop

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/wire"
	"kstorage/interop/sweep"
)

// TestUnregisteredLeader lets the registration of each controller time out, which Kafka 4.1.1 then never repeats
// (KAFKA-20247).
func TestUnregisteredLeader(t *testing.T) {
	t.Parallel()
	sweep.Only(t)
	kafka := engineOf(t, "4.1.1")
	t.Run("a combined node", func(t *testing.T) {
		n := newNode(t, t.TempDir(), 1, "broker,controller", []string{"d1"})
		askUnregistered(t, kafka, []*node{n}, "--brokers", "1")
	})
	t.Run("three voters", func(t *testing.T) {
		askUnregistered(t, kafka, quorumOf(t, t.TempDir(), 3, noElections), "--voters", "3")
	})
}

func askUnregistered(t *testing.T, kafka engine, nodes []*node, required ...string) {
	var voters []string
	for _, n := range nodes {
		voters = append(voters, fmt.Sprintf("%d@%s", n.id, dropRegistrations(t, n.controllerAddress())))
	}
	for _, n := range nodes {
		n.write(t, "controller.quorum.voters="+strings.Join(voters, ","))
		kafka.format(t, n)
	}
	for _, s := range startAll(t, kafka, nodes...) {
		s.wait(t, "channel manager timed out")
	}
	n := nodes[0]
	status := append([]string{"status", "--config", n.config, "--wait", "--timeout", "3m"}, required...)
	r := kstorage(t, n.dir(), nil, status...)
	if r.exit != 0 || strings.Contains(r.stderr, "WARNING") {
		t.Errorf("want a healthy cluster: %s", r)
	}
	r = kfeatures(t, "--config", n.config, "upgrade", "--latest", "--wait")
	if r.exit != 0 || strings.Contains(r.stderr, "reaches no leader") {
		t.Errorf("want the leader's levels: %s", r)
	}
}

// dropRegistrations forwards a new address to a controller. It closes a connection at its ControllerRegistration.
func dropRegistrations(t *testing.T, controller string) (address string) {
	return serveConnections(t, func(client net.Conn) {
		defer client.Close()
		server, err := net.Dial("tcp", controller)
		if err != nil {
			return
		}
		defer server.Close()
		go io.Copy(client, server)
		for {
			request, err := wire.ReadFrame(client, wire.MaxFrame, nil)
			if err != nil {
				return
			}
			header, _, _ := wire.DecodeRequestHeader(request)
			if header.Key == kmsg.ControllerRegistration.Int16() {
				return
			}
			sendFrame(server, request)
		}
	})
}
