//go:build bench && linux

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/wire"
)

// lostBroker is fenced, and was the last leader of the only offline partition.
const lostBroker = firstBroker - 2

// measureElect measures the election of one leader, through a controller with a million partitions.
func measureElect(l *lab) ([]*figure, error) {
	server := newBrokerServer()
	defer server.Close()
	d := layout{brokers: 30, disks: 1}.withPartitions(1_000_000)
	d.addresses = map[int32]netip.AddrPort{}
	for _, b := range d.members() {
		address := brokerAddress()
		listener, err := net.Listen("tcp", address)
		if err != nil {
			return nil, err
		}
		go server.Serve(listener)
		d.addresses[b.ID] = netip.MustParseAddrPort(address)
	}
	d.lastRequest = offlinePartition(d)
	var all figures
	err := l.serveDataset(d, func(m *million) error { return m.elect(&all) })
	return all, err
}

func offlinePartition(d dataset) []record.Record {
	lost := d.broker(lostBroker)
	lost.Fenced = true
	topic := &record.Topic{Name: "offline", TopicID: idOf("offline")}
	return []record.Record{lost.Record(dumpVersion), topic, &record.Partition{
		Version: 2, TopicID: topic.TopicID, Leader: metadata.NoLeader, LeaderEpoch: 1, PartitionEpoch: 10,
		Replicas:               []int32{lostBroker, firstBroker},
		Directories:            []uuid.UUID{lost.LogDirs[0], d.directories(firstBroker)[0]},
		EligibleLeaderReplicas: []int32{lostBroker}, LastKnownELR: []int32{lostBroker},
	}}
}

// elect gets the plan, and measures its confirmation. That succeeds only if each partition then has a leader.
func (m *million) elect(all *figures) error {
	command := func(option string) *exec.Cmd {
		cmd := exec.Command(m.lab.kstorage, "elect", "--bootstrap-controller", m.node.Address,
			"--lost-disks", fmt.Sprint(lostBroker), option)
		cmd.Stderr = os.Stderr
		return cmd
	}
	var plan struct{ Confirm string }
	out, err := command("--json").Output() // it fails, because a partition is offline
	if json.Unmarshal(out, &plan) != nil || plan.Confirm == "" {
		return errors.Join(err, fmt.Errorf("elect has printed %s", out))
	}
	sentBefore, beforeErr := procValue(m.node.PID(), "io", "wchar:")
	began := time.Now()
	mib, err := peakOf(command("--confirm=" + plan.Confirm))
	took := time.Since(began)
	sentAfter, afterErr := procValue(m.node.PID(), "io", "wchar:")
	snapshotMiB, snapshotErr := largestSnapshotMiB(m.node)
	if err := errors.Join(err, beforeErr, afterErr, snapshotErr); err != nil {
		return err
	}
	sentMiB := (sentAfter - sentBefore) / (1 << 20)
	all.add(ours, took.Seconds(), figure{name: "`elect --confirm`", unit: "s"})
	all.add(ours, mib, figure{name: "`elect --confirm`: memory", unit: "MiB"})
	all.add(ours, sentMiB/snapshotMiB, figure{name: "`elect --confirm`: snapshots fetched", unlisted: true, limit: 1.1})
	return nil
}

// newBrokerServer returns what elect needs of brokers that have all metadata.
func newBrokerServer() *wire.Server {
	return wire.NewServer(wire.ServerConfig{
		Listener: "PLAINTEXT",
		APIs: []wire.API{
			{Key: kmsg.ListOffsets.Int16(), Min: 1, Max: 7},
			{Key: kmsg.Metadata.Int16(), Max: 12}, // a client recognises a broker by it
		},
		Handler: oneRecordLogs{},
		Logger:  slog.Default(),
		Versions: func() wire.VersionInfo {
			return wire.VersionInfo{SupportedFeatures: kafkaFeatures(), FinalizedEpoch: math.MaxInt32}
		},
	})
}

// oneRecordLogs responds to ListOffsets as a broker with one record in each log.
type oneRecordLogs struct{}

func (oneRecordLogs) Handle(_ context.Context, r *wire.Request) kmsg.Response {
	const latestTimestamp = -1
	q, ok := r.Body.(*kmsg.ListOffsetsRequest)
	if !ok {
		return nil
	}
	response := &kmsg.ListOffsetsResponse{Version: q.Version}
	for _, t := range q.Topics {
		topic := kmsg.ListOffsetsResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			offset := kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition}
			if p.Timestamp == latestTimestamp {
				offset.Offset = 1
			}
			topic.Partitions = append(topic.Partitions, offset)
		}
		response.Topics = append(response.Topics, topic)
	}
	return response
}
