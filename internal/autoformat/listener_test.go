package autoformat

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/autoformat/rendezvous"
	"kstorage/internal/config"
	"kstorage/internal/testing/cluster"
	"kstorage/internal/wire"
)

// A Kafka broker looks for another controller only when its connection closes. If the listener lacked an API, the
// broker would fail its heartbeats without sending them, and be fenced.
func TestListenerDisconnectsRunningNodes(t *testing.T) {
	address := cluster.FreshAddress()
	conf, err := config.Parse(config.Input{Content: []byte("process.roles=controller\nnode.id=1\n" +
		"controller.listener.names=C\nlisteners=C://" + address + "\ncontroller.quorum.bootstrap.servers=" + address)}, nil)
	must(t, err)
	n := &node{Options: Options{Config: conf, Log: slog.New(slog.DiscardHandler)}}
	stop, err := n.listen(func(rendezvous.Status) message { return message{} })
	must(t, err)
	defer stop()
	c := wire.NewClient(address, wire.Self{}, nil)
	defer c.Close()
	for _, key := range []kmsg.Key{
		kmsg.BrokerHeartbeat, kmsg.BrokerRegistration, kmsg.ControllerRegistration, kmsg.AlterPartition, kmsg.Envelope,
		kmsg.Fetch, kmsg.Vote,
	} {
		if _, err := c.Do(t.Context(), key.Request()); !errors.Is(err, wire.ErrDisconnected) {
			t.Errorf("%s: %v", key.Name(), err)
		}
	}
}
