package clustercalls

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/nodetest"
)

// The invented release is far from the real ones, so that the test outlives them.
const (
	newerJar   = "libs/kafka-clients-6.9.0.jar"
	newerLevel = 1000
	newerType  = 120
)

const metadataLog = "data/" + checkpoint.MetadataDir + "/"

var newerSteps = map[string]func(*machine){
	"formatted":     func(m *machine) { expect(m.t, m.start("$FORMAT"), 0, "Formatting") },
	"jar":           func(m *machine) { m.write("kafka/"+newerJar, nil) },
	"known jar":     func(m *machine) { m.write("kafka/libs/kafka-clients-4.4.0.jar", nil) },
	"jar elsewhere": func(m *machine) { m.write(newerJar, nil) },

	"level": func(m *machine) { m.newer.Value = snapshot.FeatureLevel(features.MetadataVersionName, newerLevel) },

	"record":         func(m *machine) { m.newer.Value = []byte{1, newerType, 0, 0} },
	"record version": func(m *machine) { m.newer.Value = []byte{1, byte(record.NoOpMessage.Key), 9, 0, 0} },
	"control record": func(m *machine) {
		m.newer = record.Entry{Key: []byte{0, 0, 0, newerType}, Value: []byte{0, 0, 0}}
	},
	"registration": func(m *machine) {
		levels := record.FeatureRange{Name: features.MetadataVersionName, MaxSupportedVersion: newerLevel}
		registration := record.RegisterController{ControllerID: 1, Features: []record.FeatureRange{levels}}
		value, err := registration.AppendValue(nil)
		must(m.t, err)
		m.newer.Value = value
	},

	"in the log":             func(m *machine) { m.write(metadataLog+"00000000000000000000.log", m.batches(0, 1)) },
	"in the zero checkpoint": func(m *machine) { m.write(metadataLog+checkpoint.ZeroName, m.snapshot(0)) },
	"in a backup":            func(m *machine) { m.write("backup", m.snapshot(1)) },

	"server":          func(m *machine) { m.serve(int16(features.LatestKafka)) },
	"upgraded server": func(m *machine) { m.serve(newerLevel) },
}

// machine is a directory with the configuration of a single controller, and with the programs in kafka/bin.
type machine struct {
	t      *testing.T
	dir    string
	newer  record.Entry // what a later release has written
	server string       // the address of a controller of that release
}

func newMachine(t *testing.T, bin string) *machine {
	m := &machine{t: t, dir: t.TempDir()}
	must(t, os.MkdirAll(filepath.Join(m.dir, "kafka/bin"), 0o755))
	for _, name := range []string{"kstorage", "kfeatures", "kafka-storage.sh"} {
		must(t, os.Symlink(filepath.Join(bin, name), filepath.Join(m.dir, "kafka/bin", name)))
	}
	address := cluster.FreshAddress()
	must(t, cluster.WriteProperties(filepath.Join(m.dir, "server.properties"),
		"process.roles=controller", "node.id=1", "log.dirs=data", "controller.listener.names=CONTROLLER",
		"listeners=CONTROLLER://"+address, "controller.quorum.voters=1@"+address))
	return m
}

func (m *machine) start(command string) *cluster.Process {
	words := strings.Fields(m.expand(command))
	cmd := exec.Command(filepath.Join(m.dir, "kafka/bin", words[0]), words[1:]...)
	cmd.Dir = m.dir
	process, err := cluster.Start(command, cmd)
	must(m.t, err)
	m.t.Cleanup(process.Kill)
	return process
}

func (m *machine) write(name string, content []byte) {
	path := filepath.Join(m.dir, name)
	must(m.t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(m.t, os.WriteFile(path, content, 0o600))
}

var knownLevel = snapshot.FeatureLevel(features.MetadataVersionName, int16(features.LatestKafka))

// batches returns two records: a known level, and m.newer.
func (m *machine) batches(offset int64, epoch int32) []byte {
	header := record.BatchHeader{BaseOffset: offset, LeaderEpoch: epoch}
	first := record.AppendBatch(nil, header, record.Entry{Value: knownLevel})
	header.BaseOffset++
	header.Control = m.newer.Key != nil
	return record.AppendBatch(first, header, m.newer)
}

// snapshot has those batches. The writer takes only known records, so it supplies just the header and the footer.
func (m *machine) snapshot(epoch int32) []byte {
	var file bytes.Buffer
	w, err := snapshot.NewWriter(&file, snapshot.Header{LeaderEpoch: epoch})
	must(m.t, err)
	must(m.t, w.Append(knownLevel, knownLevel))
	must(m.t, w.Close())
	content := file.Bytes()
	headerEnd := record.PeekBatch(content).Size
	footer := headerEnd + record.PeekBatch(content[headerEnd:]).Size
	return bytes.Join([][]byte{content[:headerEnd], m.batches(1, epoch), content[footer:]}, nil)
}

// serve starts the only voter of a cluster. It supports newerLevel, and accepts each update. Its log has m.newer.
// It also writes the configuration of a broker for that cluster.
func (m *machine) serve(finalized int16) {
	fake := new(nodetest.Fake)
	fake.Respond = func(q kmsg.Request) kmsg.Response {
		switch q.(type) {
		case *kmsg.ApiVersionsRequest:
			r := nodetest.VersionsResponse(true, map[string][3]int16{
				features.MetadataVersionName: {7, newerLevel, finalized},
				"group.version":              {0, 1, 1},
			})
			r.ApiKeys = append(r.ApiKeys,
				kmsg.ApiVersionsResponseApiKey{ApiKey: kmsg.DescribeQuorum.Int16(), MaxVersion: 2},
				kmsg.ApiVersionsResponseApiKey{ApiKey: kmsg.Fetch.Int16(), MaxVersion: 17})
			return r
		case *kmsg.DescribeClusterRequest:
			r := nodetest.ClusterResponse(1, map[int32]int32{1: fake.Port()})
			r.ClusterID = cluster.ID
			return r
		case *kmsg.FetchRequest:
			r := &raft.FetchResponse{LeaderView: raft.LeaderView{LeaderID: 1, Epoch: 1}, HighWatermark: 2}
			return raftrpc.EncodeResponse(q, r, m.batches(0, 1), nil)
		case *kmsg.DescribeQuorumRequest:
			voters := []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{{ReplicaID: 1, LogEndOffset: 2}}
			log := []kmsg.DescribeQuorumResponseTopicPartition{
				{LeaderID: 1, LeaderEpoch: 1, HighWatermark: 2, CurrentVoters: voters},
			}
			return &kmsg.DescribeQuorumResponse{Topics: []kmsg.DescribeQuorumResponseTopic{{Partitions: log}}}
		}
		return q.ResponseKind()
	}
	m.server = nodetest.StartFake(m.t, fake).Address()
	must(m.t, cluster.WriteProperties(filepath.Join(m.dir, "broker.properties"),
		"process.roles=broker", "node.id=2", "log.dirs=data", "controller.listener.names=CONTROLLER",
		"listeners=PLAINTEXT://"+cluster.FreshAddress(), "controller.quorum.voters=1@"+m.server))
}
