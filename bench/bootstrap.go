//go:build bench && linux

package main

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"kstorage/internal/testing/cluster"
	"kstorage/internal/wire"
)

var bootstrapRounds = []rounds{{ours, 16}, {kafka, 4}} // they take turns

// measureBootstrap measures the time from three empty directories until all three voters have the committed
// metadata.version. Kafka's nodes get their ids for free, and each runs its tool and then its server.
func measureBootstrap(l *lab) ([]*figure, error) {
	f := &figure{name: "empty disks to a quorum of three", unit: "ms", rivals: []rival{{kafka, 30}}}
	return []*figure{f}, f.inTurn(bootstrapRounds, l.bootstrapOnce)
}

func (l *lab) bootstrapOnce(s system) (time.Duration, error) {
	l.clusters++
	quorum := cluster.NewQuorum(filepath.Join(l.scratch, fmt.Sprint(l.clusters)), quorumSize,
		"listener.security.protocol.map=CONTROLLER:PLAINTEXT")
	var nodes []*node
	for _, member := range quorum {
		if err := member.Configure(); err != nil {
			return 0, err
		}
		n := &node{Node: member, client: wire.NewClient(member.Address, wire.Self{ClientID: "bench"}, nil)}
		if n.command = l.commands[s]; s == ours {
			n.command = func(config string) *exec.Cmd { return exec.Command(l.kstorage, "start", "--auto", config) }
		}
		nodes = append(nodes, n)
	}
	defer removeAll(nodes)

	began := time.Now()
	var hosts errgroup.Group
	for _, n := range nodes {
		hosts.Go(func() error {
			if s == kafka {
				format := l.storage(s, "format", "-c", n.Config(), "-t", clusterID, "-I", quorum.InitialControllers())
				if out, err := format.CombinedOutput(); err != nil {
					return fmt.Errorf("%q: %w\n%s", format.Args, err, out)
				}
			}
			return n.start()
		})
	}
	if err := hosts.Wait(); err != nil {
		return 0, err
	}
	for _, n := range nodes {
		if err := n.until(n.knowsMetadataVersion); err != nil {
			return 0, err
		}
	}
	return time.Since(began), nil
}
