// Package election gives offline partitions a leader without losing a record that a replica still has. It sends no
// request itself: package client provides the Cluster.
//
// An unclean election does not compare logs. Kafka elects a running replica from the ISR, else from the ELR, else the
// last known leader if both are empty, else the first running replica of the assignment. That may be a broker with a
// new, empty disk, and the other replicas then truncate their logs to match it. So a Plan compares the logs first:
//
//	the best log is on                                   the plan
//	the replica that Kafka would elect                   elects it
//	a replica that is later in the assignment            moves it to the front, and elects it
//	the same, but the order cannot change                stops the running replicas before it
//	another than the running member of the ISR or ELR    stops that member
//	perhaps a broker that is down                        waits, unless the operator declares that replica Lost
//	perhaps a broker that is starting                    waits, even if that replica is declared Lost
//	an empty tiered replica, beside a lost one           elects none, because it would delete the remote segments
//
// The best log has the highest leader epoch, and is the longest of those. A longer log of an older epoch lacks newer
// records that were acknowledged. Its own end was acknowledged only if an unclean election has passed over it.
//
// A Step gives up only a replica that was read to be no better than another one, or that the operator has declared
// lost. The controller also elects by itself when a broker starts, so a forecast of its choice orders the steps: a last
// leader with a worse log stops first, and a last leader that is down starts first. The forecast knows nothing about
// the logs that were not read, so it never calls a start safe, and StartWarning does not depend on it. The command
// of a stop carries what was read of that broker's other logs, so that a later run can compare them without a start.
//
// Run carries out a plan, in batches:
//
//	look ──> reorder ──> look, with the logs ──> elect ──> look ──> restore the order
//
// Each request follows from the look just before it, and none is repeated. A reordering keeps the set of replicas, so
// the controller completes it at once, and no broker copies or deletes anything. So every state between two requests is
// safe, and a run that is interrupted loses only the old order.
package election

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"kstorage/internal/base/evidence"
	"kstorage/internal/kraft/metadata"
)

// Log is the range of offsets that a replica has.
type Log struct {
	StartOffset int64 `json:"startOffset"`
	EndOffset   int64 `json:"endOffset"`
	LastEpoch   int32 `json:"lastEpoch"` // the leader epoch of its last record, or NoEpoch
}

// NoEpoch is the LastEpoch of a log without records, and of one whose epoch no comparison has needed.
const NoEpoch int32 = -1

// compareLogs needs no epoch for a log without records: all offsets below its end have expired.
func compareLogs(a, b Log) int {
	byEnd := cmp.Compare(a.EndOffset, b.EndOffset)
	if a.LastEpoch == NoEpoch || b.LastEpoch == NoEpoch {
		return byEnd
	}
	return cmp.Or(cmp.Compare(a.LastEpoch, b.LastEpoch), byEnd)
}

// Replica is one replica of an offline partition.
type Replica struct {
	Broker  int32
	Running bool // its broker is unfenced, and its directory has not failed
	Failed  bool // its broker runs, but its directory has failed
	// InOfflineDirectory is set if the metadata has the replica in a directory that its broker lacks. The controller
	// skips such a replica, whatever its log has.
	InOfflineDirectory bool
	Log                evidence.Value[Log] // only if it is running
	// IsPrefix says whether the best log has all records of this one. It is needed only for Partition.OlderLogs.
	IsPrefix evidence.Fact

	Fetches      bool                  // its broker is fenced, but its node fetches the metadata log
	IsController bool                  // its node is a controller too, and so fetches even without its broker
	BrokerEpoch  evidence.Value[int64] // only the metadata log shows it
	hasReturned  bool                  // the code of --confirm shows that its broker has started since the plan
}

func (r Replica) isStarting() bool { return r.Fetches && (!r.IsController || r.hasReturned) }

func (r Replica) hasRecords() bool {
	log, known := r.Log.Get()
	return known && log.StartOffset < log.EndOffset
}

// Partition is a partition that has no leader, or had none when a run began.
type Partition struct {
	Topic                  string
	TopicID                uuid.UUID
	ID                     int32
	Leader, LeaderEpoch    int32
	Replicas               []Replica // in the order of the assignment
	ISR, ELR, LastKnownELR metadata.Brokers
	// FixedOrder is set if a reassignment runs, which a reordering would replace, or if the controller refuses one.
	FixedOrder    bool
	AllowsUnclean evidence.Fact // its topic's UncleanKey, as the controller applies it
	IsTiered      evidence.Fact // its topic's TieredKey
	WantsEpochs   bool          // even the only log with records NeedsEpoch
}

// Key identifies a partition. A topic that is created again under its name has other keys.
type Key struct {
	Topic   string
	TopicID uuid.UUID
	ID      int32
}

func (k Key) String() string { return fmt.Sprintf("%s-%d", k.Topic, k.ID) }

// Key returns the partition's key.
func (p *Partition) Key() Key { return Key{p.Topic, p.TopicID, p.ID} }

func brokersOf(replicas []Replica) (ids []int32) {
	for _, r := range replicas {
		ids = append(ids, r.Broker)
	}
	return ids
}

// NeedsEpoch reports whether the offsets alone cannot show how the log of a replica compares with the others.
func (p *Partition) NeedsEpoch(r Replica) bool {
	isRival := func(other Replica) bool { return other.Broker != r.Broker && other.hasRecords() }
	return r.hasRecords() && (p.WantsEpochs || slices.ContainsFunc(p.Replicas, isRival))
}

// OlderLogs returns the broker with the best log, and the replicas whose logs end in an older epoch, and are no longer.
// Only that broker can tell whether such a log lags behind, or has diverged.
func (p *Partition) OlderLogs() (best int32, older []*Replica) {
	running := p.running()
	if len(running) == 0 {
		return metadata.NoLeader, nil
	}
	winner := bestOf(running)
	newest, _ := winner.Log.Get()
	for i, r := range p.Replicas {
		log, _ := r.Log.Get()
		if r.hasRecords() && log.LastEpoch < newest.LastEpoch && log.EndOffset <= newest.EndOffset {
			older = append(older, &p.Replicas[i])
		}
	}
	return winner.Broker, older
}

// lastLeaders returns the replica that has led last. It is empty if the metadata does not show that. Without an ELR,
// the controller keeps the last leader in the ISR.
func (p *Partition) lastLeaders() []int32 {
	if p.ISR.Len() > 0 {
		return p.ISR.IDs()
	}
	return common(p.LastKnownELR.IDs(), brokersOf(p.Replicas))
}

// running returns the replicas that can be elected.
func (p *Partition) running() []Replica {
	return slices.DeleteFunc(slices.Clone(p.Replicas), func(r Replica) bool { return !r.Running })
}

// winner returns the replica that an unclean election would choose among the running ones. byOrder is set if only its
// place in the assignment decides for it.
func (p *Partition) winner(running []Replica) (winner Replica, byOrder bool) {
	trusted := p.ISR
	if trusted.Len() == 0 {
		trusted = p.ELR
	}
	if trusted.Len() == 0 && p.LastKnownELR.Len() == 1 {
		trusted = p.LastKnownELR
	}
	for _, r := range running {
		if trusted.Contains(r.Broker) {
			return r, false
		}
	}
	return running[0], true
}

// contest returns the running replica with the best log, and the result of winner. They are the same replica if the
// winner's log is as good, and zero if no replica runs.
func (p *Partition) contest() (best, winner Replica, byOrder bool) {
	running := p.running()
	if len(running) == 0 {
		return Replica{}, Replica{}, true
	}
	best = bestOf(running)
	winner, byOrder = p.winner(running)
	if compareReplicas(winner, best) == 0 && winner.InOfflineDirectory == best.InOfflineDirectory {
		best = winner
	}
	return best, winner, byOrder
}

func compareReplicas(a, b Replica) int {
	logOfA, _ := a.Log.Get()
	logOfB, _ := b.Log.Get()
	return compareLogs(logOfA, logOfB)
}

// bestOf returns the replica with the best log. Of equals, it takes the first one that the controller can elect, so a
// reordering does not change the result. It ranks the logs with records first, because with expired logs among them the
// comparisons could form a circle.
func bestOf(running []Replica) Replica {
	compare := func(a, b Replica) int {
		byLog := compareReplicas(a, b)
		switch {
		case byLog != 0, a.InOfflineDirectory == b.InOfflineDirectory:
			return byLog
		case a.InOfflineDirectory:
			return -1
		}
		return 1
	}
	finalists := slices.DeleteFunc(slices.Clone(running), Replica.hasRecords)
	withRecords := slices.DeleteFunc(slices.Clone(running), func(r Replica) bool { return !r.hasRecords() })
	if len(withRecords) > 0 {
		finalists = slices.Insert(finalists, 0, slices.MaxFunc(withRecords, compare))
	}
	return slices.MaxFunc(finalists, compare)
}
