package sim

import "kstorage/internal/raft"

// tamper plants a bug from outside: it changes the core's inputs, its effects, or what recovery finds on the disk. Each
// of its functions may be nil.
type tamper struct {
	input     func(*process, raft.Input) raft.Input
	effect    func(*process, raft.Effect) raft.Effect
	recovered func(*machine, *raft.Recovered)
	snapshot  func(*process) raft.SnapshotID // returns another snapshot to make, if it is above the high watermark
	hasty     bool                           // leaders found the cluster without asking the voters
}
