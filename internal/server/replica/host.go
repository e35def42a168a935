package replica

import (
	"log/slog"

	"kstorage/internal/kraft/controller"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/storage/raftlog"
)

// Config is what the metadata side knows about its node.
type Config struct {
	Controller controller.Config
	Snapshots  metadata.SnapshotPolicy
	Bootstrap  []record.Record // what this node writes if it leads a new cluster
	IsVoter    bool            // at its start
	// NoBootstrap, if set, is the error with which the node stops in place of writing Bootstrap.
	NoBootstrap error
	// MaxBatchRecords limits a batch whose records need not be atomic. Heartbeats wait while a batch is loaded.
	MaxBatchRecords int

	Log     *raftlog.Log
	Storage Storage
	Logger  *slog.Logger
}

// Storage is the meta.properties files of a node.
type Storage interface {
	// ClusterID returns "" as long as the node has none.
	ClusterID() string
	// PersistClusterID makes the id durable in all directories.
	PersistClusterID(id string) error
	// DowngradeProperties rewrites those that are not of version 1.
	DowngradeProperties() error
	// UnconvertedDirs returns the offline directories, which DowngradeProperties skips, that have or may have version 2.
	UnconvertedDirs() (version2, unreadable []string)
	// MarkLog notes outside the log that it has a committed and durable record.
	MarkLog()
	// PropertiesFile names meta.properties of the metadata directory, for errors.
	PropertiesFile() string
}

// Task is work for the goroutine of the metadata side. An error stops the node.
type Task = func() error

// MetadataHost provides the clock, queue and background work of a Metadata. It runs effects, requests and tasks from
// one queue, in their order.
type MetadataHost interface {
	Clock
	Quorum
	// Post queues a task.
	Post(Task)
	// Drain runs what is queued now.
	Drain() error
	// Background runs work beside the queue, and posts the task that it returns.
	Background(work func() Task)
	// Publish makes a view visible to the rest of the node.
	Publish(View)
}

// Quorum is the consensus side as the metadata side calls it. An error means that it has stopped.
type Quorum interface {
	// Input queues an input for the core.
	Input(raft.Input)
	// Call waits for the response to a request that the core decides at once.
	Call(raft.Request) (raft.Response, error)
	// CallAsync is for a request that may take seconds. done is queued with the response, if one comes.
	CallAsync(request raft.Request, done func(raft.Response) error)
	// Inspect waits until read has run on the core's goroutine.
	Inspect(read func(*raft.Core)) error
}
