package metadata

import (
	"fmt"

	"github.com/google/uuid"

	"kstorage/internal/kraft/record"
)

// Most records of a large cluster are PartitionRecords and PartitionChangeRecords, so encoding one allocates nothing
// for a partition of usual size.

// Values of the fields Leader and LeaderRecoveryState.
const (
	keepLeader int32 = -2

	keepRecovery int8 = -1
	recovered    int8 = 0
	recovering   int8 = 1
)

// ListMemory holds the broker lists of one record. Longer lists are allocated.
type ListMemory [24]int32

// lists turns Brokers into the arrays of one record.
type lists []int32

// add returns the ids of b. The result is not nil, because that would be a null array.
func (l lists) add(b Brokers) (ids []int32, rest lists) {
	ids = l[:0]
	for i := range b.Len() {
		ids = append(ids, b.At(i))
	}
	return ids, l[min(len(ids), len(l)):]
}

// addChanged is add if next differs from old. Otherwise the array is null.
func (l lists) addChanged(old, next Brokers) (ids []int32, rest lists) {
	if old == next {
		return nil, l
	}
	return l.add(next)
}

func recoveryState(isRecovering bool) int8 {
	if isRecovering {
		return recovering
	}
	return recovered
}

// AppendRecord appends p as an encoded PartitionRecord. It leaves out what the version does not have.
func (p *Partition) AppendRecord(dst []byte, topic uuid.UUID, version int16) []byte {
	var brokers ListMemory
	var directories [4]uuid.UUID
	r := record.Partition{
		Version: version, PartitionID: p.ID, TopicID: topic, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch,
		PartitionEpoch: p.Epoch, LeaderRecoveryState: recoveryState(p.Recovering),
	}
	l := lists(brokers[:])
	r.Replicas, l = l.add(p.Replicas)
	r.ISR, l = l.add(p.ISR)
	r.RemovingReplicas, l = l.add(p.Removing)
	r.AddingReplicas, l = l.add(p.Adding)
	if version >= 1 {
		r.Directories = p.Directories.appendIDs(directories[:0])
	}
	if version >= 2 {
		r.EligibleLeaderReplicas, l = l.addChanged(Brokers{}, p.ELR)
		r.LastKnownELR, _ = l.addChanged(Brokers{}, p.LastKnownELR)
	}
	dst, _ = r.AppendValue(dst) // the record has no string, and only the fields of its version
	return dst
}

// checkPartition returns an error if Kafka refuses the record for a topic that exists.
func checkPartition(r *record.Partition) error {
	if err := checkRecovery(r.LeaderRecoveryState); err != nil {
		return err
	}
	if len(r.Directories) == 0 {
		return nil
	}
	return checkDirectories(len(r.Directories), len(r.Replicas))
}

// checkChange returns an error if Kafka refuses the record for a partition with this number of replicas.
func checkChange(c *record.PartitionChange, replicas int) error {
	if c.LeaderRecoveryState != keepRecovery {
		if err := checkRecovery(c.LeaderRecoveryState); err != nil {
			return err
		}
	}
	if c.Directories == nil {
		return nil
	}
	if c.Replicas != nil {
		replicas = len(c.Replicas)
	}
	return checkDirectories(len(c.Directories), replicas)
}

func checkRecovery(state int8) error {
	if state != recovered && state != recovering {
		return fmt.Errorf("unknown leader recovery state %d", state)
	}
	return nil
}

func checkDirectories(directories, replicas int) error {
	if directories != replicas {
		return fmt.Errorf("%d directories for %d replicas", directories, replicas)
	}
	return nil
}

func partitionOf(r *record.Partition) (Partition, error) {
	if err := checkPartition(r); err != nil {
		return Partition{}, err
	}
	p := Partition{
		ID: r.PartitionID, Leader: r.Leader, LeaderEpoch: r.LeaderEpoch, Epoch: r.PartitionEpoch,
		Recovering: r.LeaderRecoveryState == recovering,
		Replicas:   BrokersOf(r.Replicas...), ISR: BrokersOf(r.ISR...),
		ELR: BrokersOf(r.EligibleLeaderReplicas...), LastKnownELR: BrokersOf(r.LastKnownELR...),
		Adding: BrokersOf(r.AddingReplicas...), Removing: BrokersOf(r.RemovingReplicas...),
		Directories: DirectoriesOf(r.Directories...),
	}
	if len(r.Directories) == 0 {
		p.Directories = unknownDirectories(len(r.Replicas))
	}
	return p, nil
}

// ChangeTo returns the record that turns p into next, with its arrays in memory. ok is false if the two are equal. The
// partition epoch does not count, and the directories count only in a version that has them.
func (p *Partition) ChangeTo(
	next *Partition, topic uuid.UUID, version int16, memory *ListMemory,
) (c record.PartitionChange, ok bool) {
	c = *record.NewPartitionChange(version)
	c.TopicID, c.PartitionID = topic, p.ID
	l := lists(memory[:])
	c.Replicas, l = l.addChanged(p.Replicas, next.Replicas)
	c.ISR, l = l.addChanged(p.ISR, next.ISR)
	c.EligibleLeaderReplicas, l = l.addChanged(p.ELR, next.ELR)
	c.LastKnownELR, l = l.addChanged(p.LastKnownELR, next.LastKnownELR)
	c.AddingReplicas, l = l.addChanged(p.Adding, next.Adding)
	c.RemovingReplicas, _ = l.addChanged(p.Removing, next.Removing)
	if version >= 1 && p.Directories != next.Directories {
		c.Directories = next.Directories.appendIDs([]uuid.UUID{})
	}
	if p.LeaderEpoch != next.LeaderEpoch {
		c.Leader = next.Leader
	}
	if p.Recovering != next.Recovering {
		c.LeaderRecoveryState = recoveryState(next.Recovering)
	}
	rest := *next // without the fields that do not count by themselves
	rest.Leader, rest.Epoch, rest.Directories = p.Leader, p.Epoch, p.Directories
	return c, rest != *p || c.Directories != nil
}

// with returns the partition after a change.
func (p Partition) with(c *record.PartitionChange) (Partition, error) {
	if err := checkChange(c, p.Replicas.Len()); err != nil {
		return p, err
	}
	replace := func(list *Brokers, ids []int32) {
		if ids != nil {
			*list = BrokersOf(ids...)
		}
	}
	replace(&p.Replicas, c.Replicas)
	replace(&p.ISR, c.ISR)
	replace(&p.ELR, c.EligibleLeaderReplicas)
	replace(&p.LastKnownELR, c.LastKnownELR)
	replace(&p.Adding, c.AddingReplicas)
	replace(&p.Removing, c.RemovingReplicas)
	switch {
	case c.Directories != nil:
		p.Directories = DirectoriesOf(c.Directories...)
	case c.Replicas != nil && p.Directories.Len() != p.Replicas.Len():
		p.Directories = unknownDirectories(p.Replicas.Len())
	}
	if c.Leader != keepLeader {
		p.Leader = c.Leader
		p.LeaderEpoch++
	}
	if c.LeaderRecoveryState != keepRecovery {
		p.Recovering = c.LeaderRecoveryState == recovering
	}
	p.Epoch++
	return p, nil
}
