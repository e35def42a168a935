package recovery

import (
	"encoding/json"
	"path/filepath"
	"slices"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/evidence"
	"kstorage/internal/storage/storedlog"
)

// summaryName is the file of the summary, in the directory in which a recovery keeps the old log.
const summaryName = "recovery.json"

// summary has what the steps after a recovery depend on, and its snapshot does not show. With it, a repeated run prints
// the steps of the first one, whose output may be lost.
type summary struct {
	Voters   []storedlog.Voter `json:"voters"`   // the other ones of the old quorum
	Behind   []int32           `json:"behind"`   // the brokers that must restart
	WithDisk []int32           `json:"withDisk"` // the voters whose logs were copied
	Lost     []int32           `json:"lost"`     // only for a warning: the operator may have found a disk since

	// Running has the brokers that have called, and need not stop. It is nil in the file of an older release.
	Running []int32 `json:"running"`

	Own *oldAddresses `json:"own"` // nil in the file of an older release
}

func (s *Survey) summarize(o Options) summary {
	m := summary{
		Behind:  s.brokersBehind(o),
		Lost:    registered(o.declaredLost(), s.furthest().Image),
		Running: s.brokersLeftRunning(o),
		Own:     new(s.oldAddresses(o)),
	}
	for _, p := range s.formerVoters(o) {
		m.Voters = append(m.Voters, storedlog.Voter{NodeID: p.nodeID, Addresses: p.addresses})
		if s.wasCopied(p, o) {
			m.WithDisk = append(m.WithDisk, p.nodeID)
		}
	}
	return m
}

// write needs no temporary name, because the summary counts only once the snapshot exists.
func (m summary) write(fsys disk.FS, kept string) error {
	text, _ := json.Marshal(m) // it has only strings and numbers
	return disk.TempBytes(fsys, filepath.Join(kept, summaryName), filePerm, append(text, '\n'))
}

// readSummary returns the summary of the recovery after which the node has not run yet. The node's address may have
// changed since, so that this run recovers it again.
func (s *Survey) readSummary(fsys disk.FS, o Options) evidence.Value[summary] {
	if !s.continuesOwnLog(o) || !awaitsFirstStart(s.furthest()) {
		return evidence.Missing[summary]("the node does not wait for its first start after a recovery")
	}
	name := filepath.Join(o.Directory, checkpoint.MetadataDir, keptName(s.furthest().Epoch), summaryName)
	text, err := fsys.ReadFile(name)
	if err != nil {
		return evidence.Missing[summary]("%v", err)
	}
	var m summary
	if err := json.Unmarshal(text, &m); err != nil {
		return evidence.Missing[summary]("%s: %v", name, err)
	}
	return evidence.Of(m)
}

// noLongerLost returns the brokers that the first run has declared lost, and this one does not.
func (o Options) noLongerLost() []int32 {
	earlier, _ := o.earlier.Get()
	return slices.DeleteFunc(slices.Clone(earlier.Lost), o.declaresLost)
}
