//go:build bench && linux

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
	"kstorage/internal/testing/cluster"
)

const (
	clusterID  = cluster.ID
	quorumSize = 3

	limit = cluster.Timeout        // for each step of a node; only a run that fails takes so long
	pause = 500 * time.Microsecond // between two attempts
)

// node is a controller, or a node of another system.
type node struct {
	*cluster.Node
	command  func(config string) *exec.Cmd
	active   func(context.Context) error // returns nil if there is a leader that has written to its log
	commit   func(context.Context) error // writes a record and waits until it is committed
	client   *wire.Client                // nil if the node does not speak Kafka's protocol
	security *security.Client            // for its clients; nil: PLAINTEXT

	takesOrders bool // whether the process has the clients of a load, and reads orders for them on standard input
	orders      *json.Encoder
	results     *json.Decoder
}

// startCluster creates a quorum and starts its nodes. The caller ends them with removeAll.
func (l *lab) startCluster(s system, count int) ([]*node, error) {
	nodes, err := l.newCluster(s, count)
	if err != nil {
		return nil, err
	}
	if err := startAll(nodes); err != nil {
		removeAll(nodes)
		return nil, err
	}
	return nodes, nil
}

func startAll(nodes []*node) error {
	for _, n := range nodes {
		if err := n.start(); err != nil {
			return err
		}
	}
	return nil
}

// newCluster creates a quorum of count nodes in a new directory. It formats controllers as the voters.
func (l *lab) newCluster(s system, count int) ([]*node, error) {
	l.clusters++
	quorum := cluster.NewQuorum(filepath.Join(l.scratch, fmt.Sprint(l.clusters)), count,
		"listener.security.protocol.map=CONTROLLER:PLAINTEXT")
	switch s {
	case etcd, etcdRaft, hashicorp:
		return l.newRivals(s, quorum)
	}
	var nodes []*node
	for _, member := range quorum {
		n := &node{Node: member}
		n.client = n.newClient()
		n.active, n.commit, n.command = n.knowsMetadataVersion, n.registerBroker, l.commands[s]
		switch s {
		case oursInside:
			n.takesOrders, n.commit = true, n.commitOne
		case kafkaNow:
			n.Settings = append(n.Settings, "controller.quorum.append.linger.ms=0")
		}
		nodes = append(nodes, n)
	}
	return nodes, quorum.Format(l.kstorage, "--cluster-id", clusterID)
}

func (n *node) newClient() *wire.Client {
	self := wire.Self{ClientID: "bench"}
	return wire.NewClient(n.Address, self, wire.Secure(n.security, self, nil))
}

// logTail returns the last lines that the process has written.
func (n *node) logTail() []byte {
	log, _ := os.ReadFile(n.Path("log"))
	lines := bytes.Split(log, []byte("\n"))
	return bytes.Join(lines[max(0, len(lines)-40):], []byte("\n"))
}

// start spawns the process of the node. It logs to a file: a pipe would slow down the systems that log much.
func (n *node) start() error {
	log, err := os.OpenFile(n.Path("log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := n.command(n.Config())
	cmd.Stderr = log
	if !n.takesOrders {
		cmd.Stdout = log
	} else if err := n.connectOrders(cmd); err != nil {
		return err
	}
	return n.Run(cmd)
}

// startUntil starts the node, and returns the time until done returns nil.
func (n *node) startUntil(done func(context.Context) error) (time.Duration, error) {
	began := time.Now()
	if err := n.start(); err != nil {
		return 0, err
	}
	err := n.until(done)
	return time.Since(began), err
}

// kill sends SIGKILL and does not wait.
func (n *node) kill() { n.Signal(syscall.SIGKILL) }

// removeAll kills all nodes and removes their directory.
func removeAll(nodes []*node) {
	for _, n := range nodes {
		n.Kill()
		if n.client != nil {
			n.client.Close()
		}
	}
	os.RemoveAll(filepath.Dir(nodes[0].Dir))
}

// until calls done until it returns nil. The pauses grow with the wait, so that the attempts do not slow down a system
// that takes seconds. They add at most 0.5% to its time.
func (n *node) until(done func(context.Context) error) error {
	began := time.Now()
	err := cluster.Poll(pause, func(ctx context.Context) error {
		err := done(ctx)
		if err != nil {
			time.Sleep(time.Since(began)/200 - pause)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("node %d: %w; the end of its log:\n%s", n.ID, err, n.logTail())
	}
	return nil
}

var errNotYet = errors.New("not yet")

func (n *node) untilActive() error { return n.until(n.active) }

// knowsMetadataVersion returns nil if the node has loaded the metadata.version that an active controller has committed.
func (n *node) knowsMetadataVersion(ctx context.Context) error {
	levels, err := n.levels(ctx)
	if err != nil {
		return err
	}
	if _, ok := levels[features.MetadataVersionName]; !ok {
		return errNotYet
	}
	return nil
}

// levels returns the levels of the finalized features.
func (n *node) levels(ctx context.Context) (map[string]int16, error) {
	q := kmsg.NewPtrApiVersionsRequest()
	q.ClientSoftwareName, q.ClientSoftwareVersion = "bench", "1"
	r, err := n.client.Do(ctx, q)
	if err != nil {
		return nil, err
	}
	levels := make(map[string]int16)
	for _, f := range r.(*kmsg.ApiVersionsResponse).FinalizedFeatures {
		levels[f.Name] = f.MaxVersionLevel
	}
	return levels, nil
}

// registerBroker writes a record. It fails if the node is not the active controller.
func (n *node) registerBroker(ctx context.Context) error {
	_, err := register(ctx, n.client, 100)
	return err
}

// unusedAddress is the listener of brokers that have none. A controller may probe it.
var unusedAddress = sync.OnceValue(func() netip.AddrPort { return netip.MustParseAddrPort(brokerAddress()) })

func brokerAddress() string { return fmt.Sprint(cluster.SharedHost, ":", cluster.SharedPort()) }

// register registers a broker with the active controller. It returns the offset of the record.
func register(ctx context.Context, client *wire.Client, broker int32) (offset int64, err error) {
	return sendRegistration(ctx, client, registration(broker))
}

// kafkaFeatures returns the ranges of a Kafka broker. With one more it would be a kstorage broker, which has no topics.
// They are computed once, because the clients share the processors with the servers.
var kafkaFeatures = sync.OnceValue(func() []features.Range {
	return slices.DeleteFunc(features.Claims(false), func(r features.Range) bool {
		return r.Name == features.ClusterIDName
	})
})

// registration returns the request of a broker with one disk and no rack.
func registration(broker int32) *kmsg.BrokerRegistrationRequest {
	q := kmsg.NewPtrBrokerRegistrationRequest()
	q.BrokerID, q.ClusterID, q.PreviousBrokerEpoch = broker, clusterID, -1
	q.IncarnationID, q.LogDirs = uuid.UUID{15: 200}, [][16]byte{{14: byte(broker >> 8), 15: byte(broker)}}
	listener := kmsg.NewBrokerRegistrationRequestListener()
	listener.Name, listener.Host, listener.Port = "PLAINTEXT", unusedAddress().Addr().String(), unusedAddress().Port()
	q.Listeners = append(q.Listeners, listener)
	for _, r := range kafkaFeatures() {
		f := kmsg.NewBrokerRegistrationRequestFeature()
		f.Name, f.MinSupportedVersion, f.MaxSupportedVersion = r.Name, r.Min, r.Max
		q.Features = append(q.Features, f)
	}
	return q
}

func sendRegistration(ctx context.Context, client *wire.Client, q *kmsg.BrokerRegistrationRequest) (int64, error) {
	r, err := client.Do(ctx, q)
	if err != nil {
		return 0, err
	}
	response := r.(*kmsg.BrokerRegistrationResponse)
	return response.BrokerEpoch, failed(r, response.ErrorCode)
}

func without(nodes []*node, gone *node) []*node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n *node) bool { return n == gone })
}
