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
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/testing/cluster"
	"kstorage/metaprops"
)

// A cluster of 200,000 partitions, in which each broker has 5,000 replicas.
const (
	autoBrokers            = 120
	autoTopics             = 20_000
	autoPartitionsPerTopic = 10
	autoACLs               = 50_000
	autoNodeID             = 60
)

// measureAuto measures the memory that the init container of a formatted broker needs. No node runs.
func measureAuto(l *lab) ([]*figure, error) {
	most := &figure{name: "peak memory of `format --auto`, 200,000 partitions", unit: "MiB", limit: 100}
	data := filepath.Join(l.scratch, "auto")
	defer os.RemoveAll(data)
	config := data + ".properties"
	err := cluster.WriteProperties(config, "process.roles=broker", fmt.Sprint("node.id=", autoNodeID), "log.dirs="+data,
		"listeners=PLAINTEXT://"+cluster.FreshAddress(), "controller.listener.names=CONTROLLER",
		"controller.quorum.bootstrap.servers="+cluster.FreshAddress())
	if err != nil {
		return nil, err
	}
	if out, err := exec.Command(l.kstorage, "format", "-c", config, "-t", clusterID).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("format: %w\n%s", err, out)
	}
	if err := writeUsedBroker(data); err != nil {
		return nil, err
	}
	for range sized(5, 1) {
		cmd := exec.Command(l.kstorage, "format", "--auto", config, "--kafka-version", "4.4.0", "--timeout", "1m")
		cmd.Stderr = os.Stderr
		mib, err := peakOf(cmd)
		if err != nil {
			return nil, err
		}
		most.add(ours, mib)
	}
	return []*figure{most}, nil
}

// writeUsedBroker adds a snapshot, the replicas and their list to a formatted directory.
func writeUsedBroker(data string) error {
	own := metaprops.Load(nil, data, nil).Dirs[0].Properties.DirectoryID
	records, replicas := autoCluster(uuid.UUID(own))
	list := fmt.Appendf(nil, "0\n%d\n", len(replicas))
	for _, name := range replicas {
		list = fmt.Appendln(list, strings.Replace(name, "-", " ", 1), 0)
	}
	for _, name := range append(replicas, checkpoint.MetadataDir) {
		if err := os.Mkdir(filepath.Join(data, name), 0o755); err != nil {
			return err
		}
	}
	encoded, err := values(records)
	if err != nil {
		return err
	}
	id := snapshot.ID{EndOffset: int64(len(records)), Epoch: 1}
	fill := func(w *snapshot.Writer) error { return w.Append(encoded...) }
	return errors.Join(
		os.WriteFile(filepath.Join(data, "replication-offset-checkpoint"), list, 0o644),
		os.WriteFile(filepath.Join(data, "recovery-point-offset-checkpoint"), list, 0o644),
		writeFile(filepath.Join(data, checkpoint.MetadataDir, id.String()), func(w io.Writer) error {
			return snapshot.Write(w, snapshot.Header{LeaderEpoch: id.Epoch}, fill)
		}),
	)
}

// autoCluster returns the cluster's records, and the replicas of the broker whose directory has the id own.
func autoCluster(own uuid.UUID) (records []record.Record, replicas []string) {
	newID := func() uuid.UUID { return uuid.NewSHA1(uuid.Nil, fmt.Append(nil, len(records))) }
	records = append(records, &record.FeatureLevel{Name: features.MetadataVersionName, FeatureLevel: int16(dumpVersion)})
	var directories []uuid.UUID
	for id := range int32(autoBrokers) {
		directory := newID()
		if id == autoNodeID {
			directory = own
		}
		directories = append(directories, directory)
		broker := metadata.Broker{ID: id, LogDirs: []uuid.UUID{directory}, CordonedLogDirs: []uuid.UUID{}}
		records = append(records, broker.Record(dumpVersion))
	}
	for t := range sized(autoTopics, 100) {
		topic := &record.Topic{Name: fmt.Sprintf("team%03d.orders%d.v1", t%400, t), TopicID: newID()}
		records = append(records, topic,
			topicConfig(topic.Name, "retention.ms", "259200000"), topicConfig(topic.Name, "min.insync.replicas", "2"))
		for id := range autoPartitionsPerTopic {
			p := partition(topic.TopicID, id, t*autoPartitionsPerTopic+id, directories).(*record.Partition)
			records = append(records, p)
			if slices.Contains(p.Replicas, autoNodeID) {
				replicas = append(replicas, fmt.Sprint(topic.Name, "-", id))
			}
		}
	}
	for n := range sized(autoACLs, 100) {
		records = append(records, acl(newID(), n))
	}
	return records, replicas
}
