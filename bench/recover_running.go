//go:build bench && linux

package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/storage/storedlog"
)

const (
	callingBrokers = 100
	firstCaller    = 100 // its node id, which node.commit registers too
	// callPause is between two calls of a broker without a leader at one address. Kafka's calls came within 0.4 s.
	callPause = 400 * time.Millisecond
)

// measureRunningRecover measures the time from the confirming recover to the first commit, after the loss of two of
// three controllers. No copy is passed: the brokers report their positions.
func measureRunningRecover(l *lab) ([]*figure, error) {
	f := &figure{name: fmt.Sprintf("until the first commit, %d running brokers", callingBrokers), unit: "s", limit: 3}
	for range sized(recoveries, 1) {
		took, err := l.recoverUnderBrokers()
		if err != nil {
			return nil, err
		}
		f.add(ours, took.Seconds())
	}
	return []*figure{f}, nil
}

func (l *lab) recoverUnderBrokers() (time.Duration, error) {
	nodes, err := l.startCluster(ours, quorumSize)
	if err != nil {
		return 0, err
	}
	defer removeAll(nodes)
	survivor, _, err := firstLeader(nodes)
	if err != nil {
		return 0, err
	}
	for i := range int32(callingBrokers) {
		err := survivor.until(func(ctx context.Context) error {
			_, err := register(ctx, survivor.client, firstCaller+i)
			return err
		})
		if err != nil {
			return 0, err
		}
	}
	for _, n := range nodes {
		n.Kill()
	}
	log, err := storedlog.Read(disk.OS, survivor.Path("data"))
	if err != nil {
		return 0, err
	}

	ctx, cancel := context.WithCancel(context.Background())
	var brokers sync.WaitGroup
	defer brokers.Wait()
	defer cancel()
	for i := range int32(callingBrokers) {
		brokers.Go(func() { keepCalling(ctx, survivor.Address, firstCaller+i, log) })
	}

	began := time.Now()
	cmd := exec.Command(l.kstorage, "recover", "--config", survivor.Config(), "--cluster-id", clusterID)
	cmd.Stderr = os.Stderr
	if err := cmd.Run(); err != nil {
		return 0, fmt.Errorf("%q: %w", cmd.Args, err)
	}
	if err := survivor.start(); err != nil {
		return 0, err
	}
	err = survivor.until(survivor.commit)
	return time.Since(began), err
}

// keepCalling sends the Fetch of a broker that has all of a log, and no leader.
func keepCalling(ctx context.Context, address string, id int32, log *storedlog.Copy) {
	fetch := &raft.FetchRequest{
		ClusterID:        new(clusterID),
		Replica:          raft.ReplicaKey{NodeID: raft.NodeID(id), DirectoryID: uuid.New()},
		Epoch:            raft.Epoch(log.Epoch),
		FetchOffset:      raft.Offset(log.EndOffset),
		LastFetchedEpoch: raft.Epoch(log.Epoch),
		HighWatermark:    raft.Unknown,
	}
	client := wire.NewClient(address, wire.Self{ClientID: fmt.Sprint("raft-client-", id)}, nil)
	defer client.Close()
	offset := callPause * time.Duration(id%callingBrokers) / callingBrokers // the brokers do not call in step
	for pause := offset; wire.Sleep(ctx, pause); pause = callPause {
		client.Call(ctx, kmsg.Fetch.Int16(), fetchVersion, func(version int16) (kmsg.Request, error) {
			return raftrpc.EncodeRequest(fetch, version)
		})
	}
}
