//go:build bench && linux

package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/uuid"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/internal/base/kafkaid"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/testing/cluster"
)

const autoNodeID = firstBroker + 60

// measureAuto measures the memory that the init container of a formatted broker needs. No node runs.
func measureAuto(l *lab) ([]*figure, error) {
	oneDisk := layout{brokers: largeLayout.brokers, disks: 1}
	var all []*figure
	for _, c := range []struct {
		name     string
		dataset  dataset
		limitMiB float64
	}{
		{"`format --auto`", largeLayout.withPartitions(1_000_000), 128}, // the request in examples/kubernetes.yaml
		{"the same, one disk", oneDisk.withPartitions(1_000_000), 128},
		{"the same, one disk, 200,000 partitions", oneDisk.withPartitions(200_000), 64},
	} {
		f := &figure{name: c.name + ": memory", unit: "MiB", limit: c.limitMiB}
		if err := l.checkUsedBroker(c.dataset, f); err != nil {
			return all, err
		}
		all = append(all, f)
	}
	return all, nil
}

func (l *lab) checkUsedBroker(d dataset, memory *figure) error {
	root := filepath.Join(l.scratch, "auto")
	defer os.RemoveAll(root)
	dirs, err := writeUsedBroker(root, d)
	if err != nil {
		return err
	}
	for range sized(3, 1) {
		mib, err := l.peakOfAuto(autoNodeID, dirs, cluster.FreshAddress())
		if err != nil {
			return err
		}
		memory.add(ours, mib)
	}
	return nil
}

// measureJoin measures format --auto on an empty broker, which fetches all metadata from the controller.
func measureJoin(l *lab) ([]*figure, error) {
	f := &figure{name: "`format --auto`, joining broker: memory", unit: "MiB"}
	return []*figure{f}, l.serveDataset(largeLayout.withPartitions(1_000_000), func(m *million) error {
		mib, err := l.peakOfAuto(firstBroker+largeLayout.brokers, []string{m.node.Path("joining")}, m.node.Address)
		f.add(ours, mib)
		return err
	})
}

// peakOfAuto runs format --auto for a broker.
func (l *lab) peakOfAuto(id int, dirs []string, controller string) (mib float64, err error) {
	config := filepath.Join(l.scratch, "auto.properties")
	err = cluster.WriteProperties(config, "process.roles=broker", fmt.Sprint("node.id=", id),
		"log.dirs="+strings.Join(dirs, ","), "listeners=PLAINTEXT://"+cluster.FreshAddress(),
		"controller.listener.names=CONTROLLER", "controller.quorum.bootstrap.servers="+controller)
	if err != nil {
		return 0, err
	}
	cmd := exec.Command(l.kstorage, "format", "--auto", config, "--kafka-version", "4.4.0", "--timeout", "1m")
	cmd.Stderr = os.Stderr
	return peakOf(cmd)
}

// writeUsedBroker writes the log directories of a broker that has run. The first one has a snapshot.
func writeUsedBroker(root string, d dataset) (dirs []string, err error) {
	replicas := replicasByDirectory(d)
	for _, id := range d.directories(autoNodeID) {
		dir := filepath.Join(root, id.String())
		if err := writeUsedDirectory(dir, id, replicas[id]); err != nil {
			return nil, err
		}
		dirs = append(dirs, dir)
	}
	level := &record.FeatureLevel{Name: features.MetadataVersionName, FeatureLevel: int16(dumpVersion)}
	began, err := values([]record.Record{level})
	if err != nil {
		return nil, err
	}
	logDir := filepath.Join(dirs[0], checkpoint.MetadataDir)
	if err := os.Mkdir(logDir, 0o755); err != nil {
		return nil, err
	}
	id := snapshot.ID{EndOffset: 2 * manyRecords, Epoch: 1}
	return dirs, writeFile(filepath.Join(logDir, id.String()), func(w io.Writer) error {
		return writeCheckpoint(w, snapshot.Header{LeaderEpoch: id.Epoch}, began, d.requests(dumpVersion))
	})
}

type replicaName struct {
	topic     string
	partition int32
}

// replicasByDirectory returns the replicas of the broker autoNodeID.
func replicasByDirectory(d dataset) map[uuid.UUID][]replicaName {
	replicas := map[uuid.UUID][]replicaName{}
	var topic string
	for records := range d.requests(dumpVersion) {
		for _, r := range records {
			switch r := r.(type) {
			case *record.Topic:
				topic = r.Name
			case *record.Partition:
				if at := slices.Index(r.Replicas, autoNodeID); at >= 0 {
					directory := r.Directories[at]
					replicas[directory] = append(replicas[directory], replicaName{topic, r.PartitionID})
				}
			}
		}
	}
	return replicas
}

func writeUsedDirectory(dir string, id uuid.UUID, replicas []replicaName) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	list := fmt.Appendf(nil, "0\n%d\n", len(replicas))
	for _, r := range replicas {
		list = fmt.Appendln(list, r.topic, r.partition, 0)
		partition := filepath.Join(dir, fmt.Sprint(r.topic, "-", r.partition))
		if err := os.Mkdir(partition, 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(partition, "00000000000000000000.log"), nil, 0o644); err != nil {
			return err
		}
	}
	return errors.Join(
		cluster.WriteProperties(filepath.Join(dir, "meta.properties"), "version=1", "cluster.id="+clusterID,
			fmt.Sprint("node.id=", autoNodeID), "directory.id="+kafkaid.String(id)),
		os.WriteFile(filepath.Join(dir, "replication-offset-checkpoint"), list, 0o644),
		os.WriteFile(filepath.Join(dir, "recovery-point-offset-checkpoint"), list, 0o644),
	)
}
