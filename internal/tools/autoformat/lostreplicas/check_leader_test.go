package lostreplicas

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/uuid"

	"kstorage/checkpoint"
	"kstorage/format"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/storage/storedlog"
)

func TestEmptyBrokerWaitsWhileItCouldLead(t *testing.T) {
	of, none := metadata.BrokersOf, metadata.NoLeader
	const unclean = "unclean.leader.election.enable"
	for _, c := range []struct {
		name        string
		p           metadata.Partition // the empty broker is 1; the replicas are 1, 2 and 3 unless set
		topic, file string             // their values of unclean
		kept, waits bool
	}{
		{name: "another replica leads", p: metadata.Partition{Leader: 2, ISR: of(2, 3)}},
		{name: "not fenced yet", p: metadata.Partition{Leader: 2, ISR: of(1, 2)}, waits: true},
		{name: "last in sync", p: metadata.Partition{Leader: none, Epoch: 1, ISR: of(1)}, waits: true},
		{name: "last in sync, on a disk that is left", p: metadata.Partition{Leader: none, Epoch: 1, ISR: of(1)},
			kept: true},
		{name: "only replica", p: metadata.Partition{Leader: none, Epoch: 1, Replicas: of(1), ISR: of(1)}},
		{name: "no replica", p: metadata.Partition{Leader: none, Epoch: 1, Replicas: of(2, 3)}, file: "true"},
		{name: "another is last in sync", p: metadata.Partition{Leader: none, Epoch: 1, ISR: of(2)}},
		{name: "only eligible one", p: metadata.Partition{Leader: none, Epoch: 1, ELR: of(1)}, waits: true},
		{name: "last known leader", waits: true,
			p: metadata.Partition{Leader: none, Epoch: 1, ELR: of(1, 2), LastKnownELR: of(1)}},
		{name: "another is the last known leader",
			p: metadata.Partition{Leader: none, Epoch: 1, ELR: of(1, 2), LastKnownELR: of(2)}},
		{name: "unclean topic", p: metadata.Partition{Leader: none, Epoch: 1, ISR: of(2)}, topic: "true", waits: true},
		{name: "unclean file", p: metadata.Partition{Leader: none, Epoch: 1, ISR: of(2)}, file: "true", waits: true},
		{name: "clean topic", p: metadata.Partition{Leader: none, Epoch: 1, ISR: of(2)}, topic: "false", file: "true"},
		{name: "unclean with a leader", p: metadata.Partition{Leader: 2, ISR: of(2)}, topic: "true"},
	} {
		t.Run(c.name, func(t *testing.T) {
			text := "process.roles=broker\nnode.id=1\ncontroller.listener.names=C\ncontroller.quorum.bootstrap.servers=c:1\n"
			if c.file != "" {
				text += unclean + "=" + c.file
			}
			conf, err := config.Parse(config.Input{Content: []byte(text)}, nil)
			must(t, err)
			image, id := metadata.NewImage(), uuid.UUID{1}
			topic := &record.Topic{Name: "orders", TopicID: id}
			must(t, image.Replay(topic, 0))
			if c.topic != "" {
				setting := &record.Config{
					ResourceType: int8(config.OfTopic), ResourceName: "orders", Name: unclean, Value: new(c.topic),
				}
				must(t, image.Replay(setting, 1))
			}
			if c.p.Replicas.Len() == 0 {
				c.p.Replicas = of(1, 2, 3)
			}
			c.p.Directories = metadata.DirectoriesOf(make([]uuid.UUID, c.p.Replicas.Len())...)
			must(t, image.SetPartition(id, c.p))
			conf.MetadataLogDir = t.TempDir()
			conf.LogDirs = []string{conf.MetadataLogDir}
			if c.kept {
				must(t, os.Mkdir(filepath.Join(conf.LogDirs[0], "orders-0"), 0o777))
			}
			g := guardOf(t, conf)
			p := g.ReasonToWait(clusterOf(image))
			if (p != nil) != c.waits {
				t.Fatalf("waits for %v", p)
			}
			if c.waits && !strings.Contains(p.Fix, " --lost-disks 1\n") {
				t.Errorf("the fix is %s", p.Fix)
			}
		})
	}
}

func TestUnknownSettingMayAllowUncleanElections(t *testing.T) {
	const key = "unclean.leader.election.enable"
	text := strings.Join([]string{
		"process.roles=broker", "node.id=3", "controller.listener.names=C", "controller.quorum.bootstrap.servers=c:1",
		"config.providers=v", "config.providers.v.class=com.example.Vault", key + "=${v:unclean}",
	}, "\n")
	conf, err := config.Parse(config.Input{Content: []byte(text)}, nil)
	must(t, err)
	conf.MetadataLogDir = t.TempDir()
	conf.LogDirs = []string{conf.MetadataLogDir}
	g := guardOf(t, conf)
	offline := metadata.Partition{Replicas: metadata.BrokersOf(3, 4), ISR: metadata.BrokersOf(4)}
	matches(t, g.ReasonToWait(clusterOf(offlineCluster(t, offline))).Fix,
		"kstorage cannot see whether unclean .* set this to false: "+key)

	for name, kind := range map[string]int8{"orders": config.OfTopic, "": config.OfServer, "3": config.OfServer} {
		image := offlineCluster(t, offline)
		setting := &record.Config{ResourceType: kind, ResourceName: name, Name: key, Value: new("false")}
		must(t, image.Replay(setting, image.Offset+1))
		if p := g.ReasonToWait(clusterOf(image)); p != nil {
			t.Errorf("the setting of %q wins over the file, but the broker waits for %v", name, p)
		}
	}
}

// TestEmptyBrokersJoinRestoredCluster: each first replica is alone in its ISR, but no replica has data to lose.
func TestEmptyBrokersJoinRestoredCluster(t *testing.T) {
	dir, clusterID := t.TempDir(), "MkU3OEVBNTcwNTJENDM2Qg"
	plan, err := format.New(format.Options{
		NodeID: 100, Controller: true, Standalone: true, LogDirs: []string{dir}, ClusterID: &clusterID,
		ControllerListener: checkpoint.Endpoint{Name: "CONTROLLER", Host: "localhost", Port: 9093},
		Restore:            "../../../kraft/metadata/testdata/kafka-4.4/00000000000000000211-0000000002.checkpoint",
	})
	must(t, err)
	must(t, plan.Apply())
	zero, err := os.ReadFile(filepath.Join(dir, checkpoint.MetadataDir, checkpoint.ZeroName))
	must(t, err)
	restored, err := storedlog.ReadSnapshot(bytes.NewReader(zero), "zero")
	must(t, err)
	firstReplicas := map[int32]bool{}
	for _, p := range restored.Image.AllPartitions() {
		if p.Replicas.Len() > 1 {
			firstReplicas[p.Replicas.At(0)] = true
		}
	}
	if len(firstReplicas) == 0 {
		t.Fatal("the backup has no replicated partition")
	}
	for id := range firstReplicas {
		if p := emptyBroker(t, id).ReasonToWait(clusterOf(restored.Image)); p != nil {
			t.Errorf("broker %d waits for %v", id, p)
		}
	}

	// A follower starts first, and reports its directory. Then the first replica leads, and loses its disk.
	var topic uuid.UUID
	var p metadata.Partition
	for id, partition := range restored.Image.AllPartitions() {
		if partition.Replicas.Len() > 1 {
			topic = id
			p = *partition
		}
	}
	waitsAfter := func(edit func(c *record.PartitionChange)) bool {
		c := record.NewPartitionChange(2)
		c.TopicID = topic
		c.PartitionID = p.ID
		edit(c)
		must(t, restored.Image.Replay(c, restored.Image.Offset+1))
		return emptyBroker(t, p.Replicas.At(0)).ReasonToWait(clusterOf(restored.Image)) != nil
	}
	directories := p.Directories.IDs()
	directories[1] = uuid.UUID{1}
	if waitsAfter(func(c *record.PartitionChange) { c.Directories = directories }) {
		t.Error("the first replica waits after a follower has started")
	}
	for _, leader := range []int32{p.Replicas.At(0), metadata.NoLeader} {
		if !waitsAfter(func(c *record.PartitionChange) { c.Leader = leader }) {
			t.Errorf("with the leader %d, the first replica does not wait", leader)
		}
	}
}

func emptyBroker(t *testing.T, id int32) *Guard {
	dir := t.TempDir()
	return guardOf(t, &config.Config{NodeID: id, LogDirs: []string{dir}, MetadataLogDir: dir})
}
