package node

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"testing"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/wire"
)

func TestWaitForDNS(t *testing.T) {
	tried := make(chan raft.Input)
	dial := func(context.Context, string) (net.Conn, error) { return nil, &net.DNSError{Err: "no such host"} }
	n := &node{peers: wire.NewPeers(wire.Self{}, dial, slog.New(slog.DiscardHandler), func(in raft.Input) { tried <- in })}
	defer n.peers.Close()
	n.peers.Send(raft.Send{
		To:      raft.Destination{NodeID: 2, Endpoint: raft.Endpoint{Host: "h", Port: 9}},
		Request: &raft.VoteRequest{}, TimeoutMillis: 600_000,
	})
	<-tried
	got := n.noLeaderAdvice()
	if !strings.HasPrefix(got, "DNS does not resolve h:9 (no such host)") || strings.Contains(got, "disks") {
		t.Error(got)
	}
}
