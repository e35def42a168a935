package metadata

import (
	"encoding/binary"

	"github.com/google/uuid"
)

// Partition is the state of a partition. It is a plain value, which == compares.
type Partition struct {
	ID          int32
	Leader      int32 // NoLeader if there is none
	LeaderEpoch int32 // never decreases; rises with each new leader
	Epoch       int32 // the partition epoch, which rises with each change
	Recovering  bool  // the leader won an unclean election, and has not reported its recovery yet

	Replicas     Brokers // the first one is the preferred leader
	ISR          Brokers
	ELR          Brokers // eligible leader replicas: out of the ISR, but with all committed records (KIP-966)
	LastKnownELR Brokers // the last leader, while there is none
	Adding       Brokers // by a reassignment
	Removing     Brokers // likewise

	Directories Directories // of the replicas; zero ids where that is not known (KIP-858)
}

// NoLeader is the leader id of an offline partition.
const NoLeader int32 = -1

// Directory returns the directory of a broker's replica, or the zero id.
func (p *Partition) Directory(broker int32) uuid.UUID {
	if at := p.Replicas.Index(broker); at >= 0 {
		return p.Directories.At(at)
	}
	return uuid.Nil
}

// PreferredLeads reports whether the first replica leads.
func (p *Partition) PreferredLeads() bool {
	return p.Replicas.Len() > 0 && p.Replicas.At(0) == p.Leader
}

// NeverLed reports whether the partition is certain to have had no leader since a restore. Then no replica has records,
// so none can lack any. All other partitions are created with a leader.
//
// Every change raises the partition epoch, which a restore sets to 0. So only a restored partition has a higher leader
// epoch. To get a leader and lose it takes two changes, and a follower's report of its directory takes one. At most
// three reports count, because two reassignments can add any number of replicas with their directories.
func (p *Partition) NeverLed() bool {
	mayHaveBeenLed := p.Epoch > 0 && p.LeaderEpoch <= p.Epoch
	if p.Leader != NoLeader || mayHaveBeenLed || p.Reassigning() {
		return false
	}
	var reports int32
	for i := range p.Directories.Len() {
		if id := p.Directories.At(i); id != uuid.Nil && id != UnassignedDirectory {
			reports++
		}
	}
	return p.Epoch < 2+min(reports, 3)
}

// Reassigning reports whether the partition has an ongoing reassignment.
func (p *Partition) Reassigning() bool { return p.Adding.Len()+p.Removing.Len() > 0 }

// Brokers is a list of broker ids that never changes. == compares the ids. The zero value is the empty list.
type Brokers struct {
	list string // the ids in their big-endian encoding
}

// Directories is a list of ids of log directories. It is like Brokers.
type Directories struct{ list string }

const (
	brokerBytes    = 4
	directoryBytes = 16
)

// BrokersOf returns a list of ids.
func BrokersOf(ids ...int32) Brokers {
	if len(ids) == 0 {
		return Brokers{}
	}
	elements := make([]byte, 0, 16*brokerBytes)
	for _, id := range ids {
		elements = binary.BigEndian.AppendUint32(elements, uint32(id))
	}
	return Brokers{shared(elements)}
}

// Len returns the number of brokers.
func (b Brokers) Len() int { return len(b.list) / brokerBytes }

// At returns the broker at an index.
func (b Brokers) At(i int) int32 { return int32At(b.list, i*brokerBytes) }

func int32At(s string, at int) int32 {
	s = s[at : at+4]
	return int32(uint32(s[0])<<24 | uint32(s[1])<<16 | uint32(s[2])<<8 | uint32(s[3]))
}

// Index returns the index of a broker, or -1.
func (b Brokers) Index(id int32) int {
	for at := 0; at < len(b.list); at += brokerBytes {
		if int32At(b.list, at) == id {
			return at / brokerBytes
		}
	}
	return -1
}

// Contains reports whether a broker is in the list.
func (b Brokers) Contains(id int32) bool { return b.Index(id) >= 0 }

// IDs returns the list as a new slice. It is nil if the list is empty.
func (b Brokers) IDs() []int32 {
	if b.Len() == 0 {
		return nil
	}
	ids := make([]int32, b.Len())
	for i := range ids {
		ids[i] = b.At(i)
	}
	return ids
}

// Without returns the list without a broker.
func (b Brokers) Without(id int32) Brokers {
	if !b.Contains(id) {
		return b
	}
	rest := make([]int32, 0, 16)
	for i := range b.Len() {
		if b.At(i) != id {
			rest = append(rest, b.At(i))
		}
	}
	return BrokersOf(rest...)
}

// DirectoriesOf returns a list of ids.
func DirectoriesOf(ids ...uuid.UUID) Directories {
	elements := make([]byte, 0, 8*directoryBytes)
	for _, id := range ids {
		elements = append(elements, id[:]...)
	}
	return Directories{shared(elements)}
}

// Len returns the number of directories.
func (d Directories) Len() int { return len(d.list) / directoryBytes }

// At returns the directory at an index.
func (d Directories) At(i int) (id uuid.UUID) {
	copy(id[:], d.list[i*directoryBytes:][:directoryBytes])
	return id
}

// IDs returns the list as a new slice. It is nil if the list is empty.
func (d Directories) IDs() []uuid.UUID { return d.appendIDs(nil) }

func (d Directories) appendIDs(ids []uuid.UUID) []uuid.UUID {
	for i := range d.Len() {
		ids = append(ids, d.At(i))
	}
	return ids
}

// unknownDirectories returns n zero ids: an old version of a record does not name the replicas' directories.
func unknownDirectories(n int) Directories { return DirectoriesOf(make([]uuid.UUID, n)...) }
