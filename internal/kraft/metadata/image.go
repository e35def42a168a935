package metadata

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"

	"github.com/google/uuid"
	"github.com/tidwall/btree"

	"kstorage/features"
	"kstorage/internal/base/kafkaid"
	"kstorage/internal/config"
	"kstorage/internal/kraft/raft"
)

// Image is the state of the cluster after the record at Offset. Any number of goroutines may read it while none changes
// or clones it. What its methods return is shared with its clones, and must not be changed.
type Image struct {
	Offset    raft.Offset // of the last record, including control records; raft.Unknown if there is none
	Timestamp int64       // of its batch, in milliseconds since the Unix epoch
	Epoch     raft.Epoch  // of that batch

	migration      migrationState
	minInSyncBound int16       // see MinInSyncBound
	clusterID      string      // set exactly if metadata.version supports ClusterIdRecord: see Check
	featuresOffset raft.Offset // see FeaturesOffset; set by the Loader
	nextProducerID int64       // -1: no ProducerIdsRecord

	droppedID string      // see Downgrade
	droppedAt raft.Offset // valid only if droppedID is set

	owner    *owner    // marks the topics, chunks and ACL index nodes that this image may change in place
	tables   any       // a *tables: see tablesOf
	aclIndex *prefixes // the ACLs by principal and resource: see aclIndexKey
}

// Broker is the registration of a broker. It is immutable: a change of the registration makes a new Broker.
type Broker struct {
	ID                   int32
	Epoch                int64
	IncarnationID        uuid.UUID
	Endpoints            []Endpoint
	Features             []features.Range
	Rack                 *string
	Fenced               bool
	InControlledShutdown bool
	MigratingZooKeeper   bool        // left over from KIP-866
	LogDirs              []uuid.UUID // sorted as Kafka sorts ids
	CordonedLogDirs      []uuid.UUID // nil (null in the record) if the broker has not reported them. KIP-1066

	// RegisteredAt is the offset of the newest RegisterBrokerRecord, or of the snapshot that has it. So it can differ
	// between nodes.
	RegisteredAt raft.Offset `json:"-"`
}

// Online reports whether the broker has a directory. A reserved id means that the broker has not yet reported the
// replica's directory, which counts as online, or that it lost the directory before it could (KIP-858).
func (b *Broker) Online(directory uuid.UUID) bool {
	if kafkaid.Reserved(directory) {
		return directory != LostDirectory
	}
	return len(b.LogDirs) == 0 || slices.Contains(b.LogDirs, directory)
}

// UnassignedDirectory is the directory of a replica for which the broker will choose one. KIP-858.
var UnassignedDirectory = uuid.UUID{15: 1}

// LostDirectory is the directory of a replica that was in an offline log directory.
var LostDirectory = uuid.UUID{15: 2}

// StoresTopics reports whether the broker is a Kafka broker. A kstorage broker cannot store topics, and announces a
// feature that Kafka does not have.
func (b *Broker) StoresTopics() bool {
	return !slices.ContainsFunc(b.Features, func(f features.Range) bool { return f.Name == features.ClusterIDName })
}

// TakesReplicas reports whether the broker stores topics, and has a directory that is not cordoned (KIP-1066). A broker
// without directory ids counts as having such a directory.
func (b *Broker) TakesReplicas() bool {
	return b.StoresTopics() && (len(b.LogDirs) == 0 || slices.ContainsFunc(b.LogDirs, func(dir uuid.UUID) bool {
		return !slices.Contains(b.CordonedLogDirs, dir)
	}))
}

// Endpoint returns the address of a listener.
func (b *Broker) Endpoint(listener string) (e Endpoint, ok bool) {
	return endpointOf(b.Endpoints, listener)
}

// Controller is the registration of a controller. It is immutable.
type Controller struct {
	ID                int32
	IncarnationID     uuid.UUID
	ReadyForZooKeeper bool // left over from KIP-866
	Endpoints         []Endpoint
	Features          []features.Range
}

// Endpoint returns the address of a listener.
func (c *Controller) Endpoint(listener string) (e Endpoint, ok bool) {
	return endpointOf(c.Endpoints, listener)
}

// TombstoneID is the incarnation id of a tombstone: a registration that stands for an unregistered controller while
// metadata.version has no UnregisterControllerRecord. It has no endpoints, so clients do not see it, and the leader's
// feature ranges, so that a Kafka leader allows the upgrade too.
//
// Unlike Kafka: there, a controller that is gone blocks the upgrade that its unregistration needs.
var TombstoneID = uuid.UUID([]byte("kstorage-removed"))

// IsTombstone reports whether the controller was unregistered.
func (c *Controller) IsTombstone() bool { return c.IncarnationID == TombstoneID }

func endpointOf(endpoints []Endpoint, listener string) (Endpoint, bool) {
	for _, e := range endpoints {
		if e.Name == listener {
			return e, true
		}
	}
	return Endpoint{}, false
}

// Endpoint is the address of a node's listener.
type Endpoint struct {
	Name             string // of the listener
	Host             string
	Port             uint16
	SecurityProtocol int16 // 0 PLAINTEXT, 1 SSL, 2 SASL_PLAINTEXT, 3 SASL_SSL
}

// NewImage returns the image of an empty log.
//
//go:noinline
func NewImage() *Image {
	return &Image{
		Offset: raft.Unknown, featuresOffset: raft.Unknown, nextProducerID: -1, owner: new(owner), aclIndex: new(prefixes),
		tables: newTables(),
	}
}

// Clone returns an independent copy of i. It costs a microsecond: the two share all that neither of them changes.
func (i *Image) Clone() *Image {
	c := new(struct { // one allocation for both, which just fits into 1 KiB
		image  Image
		tables tables
	})
	tablesOf(i).copyTo(&c.tables)
	c.image = *i
	c.image.tables = &c.tables
	c.image.owner, i.owner = new(owner), new(owner) // neither image owns the shared values now
	return &c.image
}

// NextProducerID returns the lowest producer id that has not been given to a broker.
func (i *Image) NextProducerID() int64 { return max(i.nextProducerID, 0) }

// ClusterID returns the id from the ClusterIdRecord, or "" if there was none. KIP-1262.
func (i *Image) ClusterID() string { return i.clusterID }

// Downgrade returns the offset of the last record that left 4.4-KIP1262, and the cluster id that it dropped. A snapshot
// has neither: without such a record since, they are raft.Unknown and "".
func (i *Image) Downgrade() (offset raft.Offset, clusterID string) {
	if i.droppedID == "" {
		return raft.Unknown, ""
	}
	return i.droppedAt, i.droppedID
}

// MetadataVersion returns the finalized level of metadata.version. It is 0 until a record has set it.
func (i *Image) MetadataVersion() features.MetadataVersion {
	return features.MetadataVersion(i.FeatureLevel(features.MetadataVersionName))
}

// FeatureLevel returns the finalized level of a feature, which may be metadata.version. It is 0 if there is none.
func (i *Image) FeatureLevel(name string) int16 {
	level, _ := tablesOf(i).levels.Get(name)
	return level
}

// FinalizedFeatures returns the finalized features, sorted by name, with metadata.version. kraft.version is not among
// them, because it is set by control records.
func (i *Image) FinalizedFeatures() []features.Level {
	list := make([]features.Level, 0, tablesOf(i).levels.Len())
	tablesOf(i).levels.Scan(func(name string, level int16) bool {
		list = append(list, features.Level{Name: name, Level: level})
		return true
	})
	return list
}

// FeaturesOffset returns the offset of the published image in which features last changed, or raft.Unknown. In a
// controller's ApiVersions response, it is the epoch of the finalized features.
func (i *Image) FeaturesOffset() raft.Offset { return i.featuresOffset }

// Broker returns the registration of a broker, or nil.
func (i *Image) Broker(id int32) *Broker {
	b, _ := tablesOf(i).brokers.Get(id)
	return b
}

// Brokers returns the registrations of all brokers, sorted by id.
//
//go:noinline
func (i *Image) Brokers() []*Broker { return tablesOf(i).brokers.Values() }

// StoresTopics reports whether any registered broker stores topics.
func (i *Image) StoresTopics() (found bool) {
	tablesOf(i).brokers.Scan(func(_ int32, b *Broker) bool {
		found = b.StoresTopics()
		return !found
	})
	return found
}

// Controller returns the registration of a controller, its tombstone, or nil.
func (i *Image) Controller(id int32) *Controller {
	c, _ := tablesOf(i).controllers.Get(id)
	return c
}

// Controllers returns the registrations of all controllers, sorted by id, without tombstones.
func (i *Image) Controllers() []*Controller {
	return slices.DeleteFunc(tablesOf(i).controllers.Values(), (*Controller).IsTombstone)
}

// Tombstones returns the registrations that Controllers leaves out.
func (i *Image) Tombstones() []*Controller {
	return slices.DeleteFunc(tablesOf(i).controllers.Values(), func(c *Controller) bool { return !c.IsTombstone() })
}

// configKey sorts configurations by the kind of their resource, then by its name.
func configKey(kind int8, resource string) string { return string([]byte{byte(kind)}) + resource }

// Config returns the dynamic configuration name of a resource.
func (i *Image) Config(kind int8, resource, name string) (value string, ok bool) {
	values, _ := tablesOf(i).configs.Get(configKey(kind, resource))
	return values.Get(name)
}

// Configs returns the dynamic configurations of a resource by name.
func (i *Image) Configs(kind int8, resource string) iter.Seq2[string, string] {
	values, _ := tablesOf(i).configs.Get(configKey(kind, resource))
	return values.Scan
}

// NodeConfig returns the configuration of a node, whose server.properties is file.
func (i *Image) NodeConfig(id int32, file *config.Config) config.Node {
	return config.Node{
		File: file,
		Own:  maps.Collect(i.Configs(config.OfServer, strconv.Itoa(int(id)))),
		All:  maps.Collect(i.Configs(config.OfServer, "")),
	}
}

// Configured returns the sorted names of the resources that have the dynamic configuration name.
func (i *Image) Configured(kind int8, name string) []string {
	var resources []string
	tablesOf(i).configs.Ascend(configKey(kind, ""), func(key string, values btree.Map[string, string]) bool {
		if int8(key[0]) != kind {
			return false
		}
		if _, ok := values.Get(name); ok {
			resources = append(resources, key[1:])
		}
		return true
	})
	return resources
}

// Check returns a *ReplayError if the image must not be published. An image must have a cluster id exactly if its
// metadata.version supports ClusterIdRecord.
func (i *Image) Check() error {
	v := i.MetadataVersion()
	switch {
	case v.SupportsClusterID() && i.clusterID == "":
		return i.invalid("metadata.version %s, but no ClusterIdRecord", v)
	case !v.SupportsClusterID() && i.clusterID != "":
		return i.invalid("cluster id %q, but metadata.version %s has no ClusterIdRecord", i.clusterID, v)
	}
	return nil
}

func (i *Image) invalid(format string, args ...any) error {
	return &ReplayError{Offset: i.Offset, Epoch: i.Epoch, Err: fmt.Errorf(format, args...)}
}
