// Package format formats the log directories of a Kafka node, as kafka-storage format does.
//
// Most programs make three calls:
//
//	options, err := format.ReadOptions("server.properties")
//	options.ClusterID = &clusterID
//	plan, err := format.New(options) // checks everything, and changes nothing
//	err = plan.Apply()               // writes the files
//
// Between the first two, they set these fields of [Options]:
//
//	ClusterID          on each node; NewClusterID makes one for a new cluster
//	IgnoreFormatted    if the program runs before each start of the node
//	Server             if the node runs a Kafka release before 4.4
//
// A controller of a dynamic quorum also needs one of these:
//
//	Standalone              it starts a new cluster alone
//	InitialControllers      it starts a new cluster with other controllers
//	NoInitialControllers    it joins a cluster
//
// Show [Plan.Warnings] to the operator. If a rule forbids formatting, the error of [New] has a [*Refusal] with that
// [Rule]. For a node that is formatted already, it has an [*AlreadyFormattedError]. An error can list several problems,
// so look for these types with errors.As.
//
// # Cluster ids
//
// New directories get the cluster id of the node's other directories, or else Options.ClusterID. If neither is known,
// the cluster chooses its id when it starts, and the nodes learn it from the quorum (KIP-1262). This requires a
// metadata.version that no released Kafka supports; see features.DefaultVersion. The id that the zero checkpoint
// proposes takes effect only if this node becomes the first leader of a new cluster.
//
// # Interrupted and repeated runs
//
// A run can be interrupted at any time, even by a power failure. The next one with Options.IgnoreFormatted formats the
// remaining directories. An id in a formatted directory never changes, even if several processes format the node at
// once. Such a directory changes in only two ways. A node without a cluster id gets one: see Plan.Identified. And
// a node that has never run can get bootstrap metadata that Options.Server reads: see Options.Rewrite.
//
// A running node stops each run that would write, unless that run only adds data directories.
//
// A node that was started without being formatted, and has not joined a quorum, counts as unformatted. Its directories
// keep their ids, unless Options.InitialControllers has another one.
//
// # Files
//
// With L for each log directory and M for the one that has the metadata log, Apply writes
//
//	L/meta.properties    the ids of the node, the cluster and the directory (package metaprops)
//	M/__cluster_metadata-0/00000000000000000000-0000000000.checkpoint
//	                     on controllers only: the first voters (KIP-853), feature levels, users, a proposal for the
//	                     cluster id (KIP-1170, package checkpoint), and what Options.Restore has
//
// meta.properties has version 1 with a cluster id, and version 2 without. The second file is called the zero
// checkpoint. It has the bootstrap metadata, so Apply deletes an old bootstrap.checkpoint.
//
// Servers before Kafka 4.4 need other files. With Options.Server, they are
//
//	L/meta.properties
//	L/bootstrap.checkpoint    on brokers too: feature levels and users
//	M/__cluster_metadata-0/00000000000000000000-0000000000.checkpoint
//	                          only for Options.Standalone and Options.InitialControllers: the first voters
//
// Kafka 4.3 starts from the first kind too, but without its feature levels and users. Options.UnknownServer prevents
// that.
package format

import (
	"io"
	"math"
	"os"
	"time"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/internal/config"
)

// New runs the list of steps in plan.go. The rules above stand in these files:
//
//	clusterid.go        chooses the cluster id, and the proposal for ClusterIdRecord
//	properties.go       chooses version 1 or 2 of meta.properties, and writes it
//	bootstrap.go        chooses between the two checkpoints, and deletes or writes bootstrap.checkpoint
//	zerocheckpoint.go   writes the zero checkpoint
//	owner.go            chooses the mode and the owner of both checkpoints

// Options describe a node and how to format it. Comments name the setting in server.properties, or the option of
// kafka-storage, with the same meaning.
type Options struct {
	// ClusterID is the id of the cluster (--cluster-id), or nil if it is not known. New refuses an empty id: a program
	// that has lost the id must not create a second cluster.
	ClusterID *string
	// ExactClusterID says that ClusterID is what a server has reported, or has read from a file. Otherwise it counts as
	// typed, and New converts it with metaprops.AsKafkaReads.
	ExactClusterID  bool
	IgnoreFormatted bool // --ignore-formatted: skip formatted directories instead of failing

	// A controller needs one of these, unless StaticVoters is set.
	Standalone           bool    // --standalone: start a new cluster with this controller alone
	InitialControllers   *string // --initial-controllers: start one with id@host:port:directory-id,...
	NoInitialControllers bool    // --no-initial-controllers: join an existing cluster

	Release  features.MetadataVersion // --release-version; 0 for the default
	Features []features.Level         // --feature: levels other than those of the release
	Scram    []ScramArgument          // --add-scram: the first users

	// The next four fields describe the server that will use the files. Most programs set only Server, or none.

	// Server is the server's release, from features.ParseRelease; nil for Kafka 4.4 or newer, and for kstorage.
	Server *features.Release
	// NewerServer is set if the server is newer than all known releases. Server is then the newest known one, or nil.
	NewerServer *NewerServer
	// UnknownServer says that a nil Server may also stand for an older release. The server then gets the planned levels
	// and users, or fails to start. For a metadata.version before 4.4, the files are those of older releases. For a newer
	// one, the metadata directory of a controller gets a bootstrap.checkpoint as well. It has no effect with Restore.
	UnknownServer bool
	// Kafka decides what New does about files and directories with which no release of Kafka starts.
	Kafka KafkaExpectation

	// Rewrite, with IgnoreFormatted, replaces bootstrap metadata that is too new for Server, on a node that has never
	// run. New refuses such a node if that would not help. Without Rewrite, it only warns.
	Rewrite bool

	// Restore is a snapshot of another cluster (--restore): a backup, or a .checkpoint file of a running node. The new
	// cluster begins with its feature levels, topics, configurations, ACLs, users, quotas and delegation tokens. It needs
	// an id of its own, so that brokers with data of the other cluster do not join it. For a snapshot at
	// features.KIP1262, Release may be features.BaseOfKIP1262, which Kafka nodes can join.
	Restore string
	// RestoreFrom, if set, has the content of the snapshot, and Restore only names it in errors. New reads it to its end.
	RestoreFrom io.Reader
	// RestoreProgress, if set, gets lines for a terminal while New reads the snapshot. Each replaces the one before, and
	// the last one is empty.
	RestoreProgress func(line string)

	// ReadOptions sets these from server.properties.
	NodeID         int32    // node.id
	Controller     bool     // process.roles has controller
	Broker         bool     // process.roles has broker
	LogDirs        []string // log.dirs
	MetadataLogDir string   // metadata.log.dir; "" for the first of LogDirs
	StaticVoters   bool     // controller.quorum.voters is set
	Unstable       bool     // unstable.feature.versions.enable
	// MinInSyncReplicas is min.insync.replicas; 0 for Kafka's default, or if it comes from a config provider that only
	// Java has. Only Restore needs it.
	MinInSyncReplicas int
	// ControllerListener is the address that a controller advertises for the first of controller.listener.names. If the
	// host is empty or a wildcard, it is the name of this host.
	ControllerListener checkpoint.Endpoint
	Warnings           []string // about the file; New copies them to Plan.Warnings
	OnlyStaticVoter    bool     // controller.quorum.voters has this node and no other
	ProtocolVersion    string   // inter.broker.protocol.version: the default of Release if Server is 3.9

	// For errors: where NodeID and ClusterID come from. ReadOptions sets the first one.
	NodeIDFrom, ClusterIDFrom string

	// Tests can replace these. If they are nil, New uses the real ones.
	Random        io.Reader
	Now           func() time.Time
	LocalHostName func() string
}

// ReadOptions reads the server.properties of a node. Like Kafka, it replaces references to environment variables and
// other files (config providers). If Kafka would refuse the file, the error lists all problems.
func ReadOptions(path string) (Options, error) {
	return optionsOf(config.Load(path, os.LookupEnv))
}

func optionsOf(conf *config.Config, err error) (Options, error) {
	if err != nil {
		return Options{}, err
	}
	o := Options{
		NodeID:             conf.NodeID,
		NodeIDFrom:         conf.NodeIDSource(),
		Controller:         conf.IsController,
		Broker:             conf.IsBroker,
		LogDirs:            conf.LogDirs,
		StaticVoters:       len(conf.QuorumVoters) > 0,
		OnlyStaticVoter:    conf.IsController && len(conf.QuorumVoters) == 1,
		Unstable:           conf.UnstableFeatureVersions,
		ControllerListener: checkpoint.Endpoint{Name: conf.ControllerListenerNames[0]},
		Warnings:           conf.Warnings,
	}
	o.MinInSyncReplicas, _ = conf.KnownInt("min.insync.replicas").Get()
	o.ProtocolVersion, _, _ = conf.Plugin(protocolVersionKey)
	if !conf.Null("metadata.log.dir") {
		o.MetadataLogDir = conf.MetadataLogDir
	}
	if conf.IsController {
		listener := conf.AdvertisedControllerListeners[0]
		o.ControllerListener.Host = listener.Host
		// Kafka accepts any integer. Port 0 stands for an invalid one, which New refuses if a voter needs the port.
		if listener.Port >= 0 && listener.Port <= math.MaxUint16 {
			o.ControllerListener.Port = uint16(listener.Port)
		}
	}
	return o, nil
}

// ScramArgument describes a user with a password. Printing it does not show the password.
type ScramArgument struct {
	text func() string // a function, because fmt prints strings however deep they are in a value
}

// NewScramArgument returns the user that text describes, for example SCRAM-SHA-256=[name=alice,password=alice-secret].
// New checks the text.
func NewScramArgument(text string) ScramArgument {
	return ScramArgument{func() string { return text }}
}

func (a ScramArgument) reveal() string {
	if a.text == nil {
		return ""
	}
	return a.text()
}
