package client

import (
	"context"
	"fmt"
	"time"

	"github.com/google/uuid"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/storage/storedlog"
	"kstorage/internal/tools/remote"
	"kstorage/metaprops"
)

// Controller is a controller as described by its own configuration and metadata directory.
type Controller struct {
	NodeID      int32
	DirectoryID uuid.UUID
	ClusterID   string // "": it has not learned it yet (KIP-1262)
	Endpoints   []raft.Endpoint
}

func metadataDir(conf *config.Config) metaprops.Dir {
	return metaprops.Load([]string{conf.MetadataLogDir}, conf.MetadataLogDir, nil).Dirs[0]
}

// AwaitFormat waits, at most for timeout, while the metadata directory of a controller is not formatted. With --auto, a
// node formats a new disk only some time after the cluster has a leader.
func AwaitFormat(ctx context.Context, conf *config.Config, timeout time.Duration, onWait func(string)) {
	if !conf.IsController || metadataDir(conf).State != metaprops.Empty {
		return
	}
	onWait("waiting for the controller to format " + conf.MetadataLogDir)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for wire.Sleep(ctx, 200*time.Millisecond) {
		if metadataDir(conf).State != metaprops.Empty {
			return
		}
	}
}

// ReadController reads what Voters.Add needs to know about a controller on this machine. localHostName returns the
// host that it advertises if its configuration has none.
//
// Unlike Kafka: node.id must match meta.properties, and a listener without a host gets the host that the server
// advertises, not localhost.
func ReadController(conf *config.Config, localHostName func() string) (v Controller, err error) {
	if !conf.IsController {
		return v, &problem.Problem{
			What:  fmt.Sprintf("node %d is not a controller", conf.NodeID),
			Where: "process.roles, " + conf.Source("process.roles"),
			Fix:   "pass the configuration of the new controller",
		}
	}
	v.NodeID = conf.NodeID
	dirs := metaprops.Load(conf.LogDirs, conf.MetadataLogDir, nil)
	if p := storedlog.ReadMigration(disk.OS, dirs).Refusal(); p != nil { // the fixes below would start it
		return v, p
	}
	dir := metadataDir(conf)
	switch {
	case dir.State == metaprops.Failed:
		return v, &problem.Problem{
			What:  "cannot read the directory id of the controller",
			Where: fmt.Sprintf("%s: %s", dir.File(), disk.Reason(dir.Err.Err)),
			Err:   dir.Err,
			Fix:   "run the command on the controller's machine, as a user that can read its directories",
		}
	case dir.State == metaprops.Empty:
		return v, &problem.Problem{
			What:  "the metadata directory of the controller is not formatted",
			Where: dir.File(),
			Fix: "run the command on the controller's machine\n" +
				"a new controller is first formatted with --auto or --no-initial-controllers, and started",
		}
	case dir.Properties.Blank():
		return v, &problem.Problem{What: dir.DescribeBlank(), Fix: logdir.FixBlankProperties(dir)}
	case dir.Properties.DirectoryID.IsZero():
		return v, &problem.Problem{
			What:  "the metadata directory of the controller has no directory id",
			Where: dir.File(),
			Fix:   "start the controller: it creates one",
		}
	case dir.Properties.NodeID != conf.NodeID:
		return v, &problem.Problem{
			What: fmt.Sprintf("the directory belongs to node %d, the configuration to node %d",
				dir.Properties.NodeID, conf.NodeID),
			Where: dir.File(),
			Fix:   "pass the configuration of the new controller",
		}
	}
	v.DirectoryID = uuid.UUID(dir.Properties.DirectoryID)
	v.ClusterID = dir.Properties.ClusterID
	v.Endpoints, err = remote.VoterEndpoints(conf, localHostName)
	return v, err
}

// Voter returns the voter that the controller will be.
func (v Controller) Voter() raft.Voter {
	key := raft.ReplicaKey{NodeID: raft.NodeID(v.NodeID), DirectoryID: v.DirectoryID}
	return raft.Voter{Key: key, Endpoints: v.Endpoints, MaxKRaftVersion: 1}
}
