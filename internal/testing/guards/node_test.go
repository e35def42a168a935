package guards

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
)

const (
	brokerPort     = 9092
	controllerPort = 9093
	noBrokerEpoch  = -1
)

// volume is the file system of one log directory.
type volume struct {
	clusterID   string // "": it is not formatted
	directoryID uuid.UUID

	log     *metadataLog // nil: it has none
	epoch   raft.Epoch   // in quorum-state
	corrupt bool         // its log cannot be read
	fault   fileFault

	replicas       map[string]*replica // by the name of the partition
	deleted        []string            // the directories of replicas that Kafka has renamed
	emptied        []string            // the directories of replicas that have lost all their files, until the next start
	strays         map[string]*replica // Kafka has renamed them for lack of a topic id, but keeps their records
	highWatermarks offsetCheckpoint
	recoveryPoints offsetCheckpoint
	cleared        bool // the operator has deleted both checkpoints, and no server has started since

	cleanEpoch int64 // the broker epoch that a clean shutdown has left
	hasRun     bool  // a server has run on it
	locked     bool  // a crash has left the lock file

	written bool // the real directory has this state, and perhaps more files from the shipping code
}

func newVolume() *volume {
	return &volume{replicas: map[string]*replica{}, strays: map[string]*replica{}, cleanEpoch: noBrokerEpoch}
}

// power is the state of a node's machine and process.
type power int

const (
	stopped power = iota // its machine refuses connections
	running
	dead // its machine does not respond
)

// node is a machine with a Kafka server.
type node struct {
	id         int32
	host       string
	controller bool
	broker     bool
	extra      bool // an accident has added it, and the cluster is whole without it

	// Its server.properties.
	list        []int32 // the controllers
	logDirs     []string
	metadataDir string // "": the first of logDirs

	parsed parsedFile

	volumes   map[string]*volume // by directory
	unmounted map[string]*volume // volumes has an empty one at the same place
	fstab     []string

	power     power
	nameGone  bool // the name server does not know the host
	nameFails bool // the name server fails if a command asks for the host; the servers have its address
	deaf      bool // its controller listener refuses connections
	stale     bool // it does not fetch the metadata log
	stuck     bool // it fetches, but its log does not grow

	// The options that the operator adds to format --auto.
	givenClusterID string
	acceptsLoss    bool
	writesTopicIDs bool

	wasRefused bool // by format --auto
	wasWorking bool // when it last stopped, and no directory or replica was taken away since

	process
}

// process is what a node forgets when it stops.
type process struct {
	incarnation    uuid.UUID
	leader         *leadership // that it follows or has
	applied        *batch      // the last one
	brokerEpoch    int64
	hasHadLeader   bool            // so it knows a high watermark
	loadsLogs      bool            // its broker stays fenced meanwhile
	onlyController bool            // a combined node runs without its broker role
	serves         bool            // its broker listener is open
	staticVoters   []raft.Voter    // from the list in its file
	updatedTo      *metadata.Image // its replicas are those of this image

	search
}

func (n *node) String() string { return n.host }

// hosts has the names by node id, because each tick needs many of them.
var hosts = func() (names [32]string) {
	for id := range names {
		names[id] = fmt.Sprint("node", id)
	}
	return names
}()

func hostOf(id int32) string { return hosts[id] }

func (n *node) address(port int) string { return fmt.Sprintf("%s:%d", n.host, port) }

// directories returns the node's log directories, the metadata directory first.
func (n *node) directories() []string {
	if n.metadataDir == "" {
		return n.logDirs
	}
	return slices.Concat([]string{n.metadataDir}, n.logDirs)
}

func (n *node) metadata() *volume { return n.volumes[cmp.Or(n.metadataDir, n.logDirs[0])] }

func (n *node) log() *metadataLog { return n.metadata().log }

func (n *node) image() *metadata.Image { return n.applied.image }

func (n *node) clusterID() string { return n.metadata().clusterID }

func (n *node) key() raft.ReplicaKey {
	return raft.ReplicaKey{NodeID: raft.NodeID(n.id), DirectoryID: n.metadata().directoryID}
}

func (n *node) endpoint() raft.Endpoint {
	return raft.Endpoint{Listener: "CONTROLLER", Host: n.host, Port: controllerPort}
}

func (n *node) voter() raft.Voter {
	return raft.Voter{Key: n.key(), Endpoints: []raft.Endpoint{n.endpoint()}, MaxKRaftVersion: 1}
}

// is reports whether the node is the voter with a key. A static voter has no directory id.
func (n *node) is(key raft.ReplicaKey) bool {
	return key == n.key() || key == raft.ReplicaKey{NodeID: raft.NodeID(n.id)}
}

func (n *node) leads() bool { return n.leader != nil && n.leader.node == n }

// survivingVolumes returns the node's volumes, mounted or not.
func (n *node) survivingVolumes() (all []*volume) {
	for _, dir := range n.directories() {
		all = append(all, n.volumes[dir])
		if v := n.unmounted[dir]; v != nil {
			all = append(all, v)
		}
	}
	return all
}

func (n *node) isFormatted() bool {
	return !slices.ContainsFunc(n.directories(), func(dir string) bool { return n.volumes[dir].clusterID == "" })
}

// hasWholeDisks reports whether a node has all that it had when it worked.
func (n *node) hasWholeDisks() bool {
	isNew := func(dir string) bool { return !n.volumes[dir].hasRun }
	hasLog := n.log() != nil && n.log().end() > 0 && !n.metadata().corrupt
	return n.wasWorking && hasLog && n.isFormatted() && !slices.ContainsFunc(n.directories(), isNew)
}
