//go:build bench && linux

package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/cluster"
)

var (
	bootstrapRounds = []rounds{{ours, 15}, {kafka, 3}} // they take turns
	listeningRounds = []rounds{{ours, 3}}
)

// measureBootstrap measures the time from three empty directories until all three voters have the committed
// metadata.version. Kafka's nodes get their ids for free, and each runs its tool and then its server.
//
// On loopback addresses, --auto bootstraps at once. With a host name, it first listens for the nodes of an existing
// cluster. Kafka does the same work in both cases, so its samples serve both figures.
func measureBootstrap(l *lab) ([]*figure, error) {
	local := &figure{name: "empty disks to a quorum of three", unit: "ms", rivals: []rival{{kafka, 30}}}
	err := local.measureCold(bootstrapRounds, func(s system) (time.Duration, error) {
		return l.bootstrapOnce(s, l.newQuorum())
	})
	if err != nil {
		return []*figure{local}, err
	}
	listening := &figure{name: "the same, with 3 s of listening", unit: "ms", rivals: []rival{{kafka, 0}}}
	for _, sample := range local.samples[kafka] {
		listening.add(kafka, sample)
	}
	return []*figure{local, listening}, listening.measureCold(listeningRounds, l.bootstrapByName)
}

func (l *lab) newQuorum() cluster.Quorum {
	l.clusters++
	return cluster.NewQuorum(filepath.Join(l.scratch, fmt.Sprint(l.clusters)), quorumSize,
		"listener.security.protocol.map=CONTROLLER:PLAINTEXT")
}

// bootstrapByName gives the voters the name of this machine.
func (l *lab) bootstrapByName(s system) (time.Duration, error) {
	host, err := os.Hostname()
	if err != nil {
		return 0, err
	}
	if host == "localhost" {
		return 0, errors.New("this machine needs another name than localhost, for which --auto does not listen")
	}
	quorum := l.newQuorum()
	for _, n := range quorum {
		n.Address = net.JoinHostPort(host, fmt.Sprint(cluster.SharedPort()))
	}
	for _, n := range quorum {
		n.Settings = append(n.Settings, "listeners=CONTROLLER://"+n.Address, quorum.BootstrapServers())
	}
	return l.bootstrapOnce(s, quorum)
}

func (l *lab) bootstrapOnce(s system, quorum cluster.Quorum) (time.Duration, error) {
	var nodes []*node
	for _, member := range quorum {
		if err := member.Configure(); err != nil {
			return 0, err
		}
		n := &node{Node: member, client: wire.NewClient(member.Address, wire.Self{ClientID: "bench"}, nil)}
		n.command = l.commands[s]
		if s == ours {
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
