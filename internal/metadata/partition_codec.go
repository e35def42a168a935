package metadata

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/google/uuid"

	"kstorage/internal/record"
)

// The two records of partitions have an encoder and a decoder of their own, because most records of a large cluster are
// such ones: a broker that fails changes each partition that it has. All else goes through the table of package record,
// with which a fuzz test compares these.

// AppendRecord appends p as a PartitionRecord. It leaves out what the version does not have.
func (p *Partition) AppendRecord(dst []byte, topic uuid.UUID, version int16) []byte {
	dst = appendHead(dst, record.Partition, version)
	dst = binary.BigEndian.AppendUint32(dst, uint32(p.ID))
	dst = append(dst, topic[:]...)
	for _, list := range []Brokers{p.Replicas, p.ISR, p.Removing, p.Adding} {
		dst = appendList(dst, list.list, brokerBytes)
	}
	for _, n := range []int32{p.Leader, p.LeaderEpoch, p.Epoch} {
		dst = binary.BigEndian.AppendUint32(dst, uint32(n))
	}
	if version >= 1 {
		dst = appendList(dst, p.Directories.list, directoryBytes)
	}
	t := tagged{dst: append(dst, 0)}
	if p.Recovering {
		t.add(0, recovering)
	}
	if version >= 2 {
		for i, list := range []Brokers{p.ELR, p.LastKnownELR} {
			if list.Len() > 0 {
				t.addList(byte(1+i), list.list, brokerBytes)
			}
		}
	}
	return t.end(len(dst))
}

// AppendRecord appends c as a PartitionChangeRecord. The version must have all that c changes.
func (c *PartitionChange) AppendRecord(dst []byte, version int16) []byte {
	dst = appendHead(dst, record.PartitionChange, version)
	dst = binary.BigEndian.AppendUint32(dst, uint32(c.ID))
	dst = append(dst, c.Topic[:]...)
	t := tagged{dst: append(dst, 0)}
	brokers := func(number byte, list *Brokers) {
		if list != nil {
			t.addList(number, list.list, brokerBytes)
		}
	}
	brokers(0, c.ISR)
	if c.Leader != keepLeader {
		t.head(1, 4)
		t.dst = binary.BigEndian.AppendUint32(t.dst, uint32(c.Leader))
	}
	brokers(2, c.Replicas)
	brokers(3, c.Removing)
	brokers(4, c.Adding)
	if c.Recovery != keepRecovery {
		t.add(5, c.Recovery)
	}
	brokers(6, c.ELR)
	brokers(7, c.LastKnownELR)
	if c.Directories != nil {
		t.addList(8, c.Directories.list, directoryBytes)
	}
	return t.end(len(dst))
}

// appendHead appends what comes before the fields of a record.
func appendHead(dst []byte, m *record.Message, version int16) []byte {
	return append(dst, record.FrameVersion, byte(m.Key), byte(version))
}

func appendList(dst []byte, list interned, size int) []byte {
	elements := list.bytes()
	dst = binary.AppendUvarint(dst, uint64(len(elements)/size+1))
	return append(dst, elements...)
}

// tagged appends tagged fields behind the byte with their number.
type tagged struct {
	dst   []byte
	count byte
}

func (t *tagged) head(number byte, size int) {
	t.dst = append(t.dst, number)
	t.dst = binary.AppendUvarint(t.dst, uint64(size))
	t.count++
}

func (t *tagged) add(number byte, value int8) {
	t.head(number, 1)
	t.dst = append(t.dst, byte(value))
}

func (t *tagged) addList(number byte, list interned, size int) {
	elements := list.bytes()
	var length [binary.MaxVarintLen64]byte
	n := binary.PutUvarint(length[:], uint64(len(elements)/size+1))
	t.head(number, n+len(elements))
	t.dst = append(t.dst, length[:n]...)
	t.dst = append(t.dst, elements...)
}

func (t *tagged) end(at int) []byte {
	t.dst[at] = t.count
	return t.dst
}

// partitionRecord returns the schema of a record if it is one of the two.
func partitionRecord(value []byte) *record.Message {
	if len(value) > 3 && value[0] == record.FrameVersion && value[2] < 0x80 {
		if m := record.Lookup(int16(value[1])); m == record.Partition || m == record.PartitionChange {
			return m
		}
	}
	return nil
}

// applyPartition replays one of the two records.
func (i *Image) applyPartition(value []byte) error {
	version := int16(value[2]) // a newer one than we know only adds tagged fields
	if partitionRecord(value) == record.Partition {
		topic, p, err := decodePartition(value, version)
		if err != nil {
			return err
		}
		return i.SetPartition(topic, p)
	}
	c, err := decodeChange(value, version)
	if err != nil {
		return err
	}
	return i.ChangePartition(&c)
}

// decodePartition decodes a PartitionRecord.
func decodePartition(value []byte, version int16) (topic uuid.UUID, p Partition, err error) {
	r := reader{data: value[3:]}
	p.ID, topic = r.int32(), r.uuid()
	for _, list := range []*Brokers{&p.Replicas, &p.ISR, &p.Removing, &p.Adding} {
		*list = r.brokers()
	}
	p.Leader, p.LeaderEpoch, p.Epoch = r.int32(), r.int32(), r.int32()
	if version >= 1 {
		p.Directories = r.directories()
	}
	var recovery int8
	r.tags(func(number int) {
		switch {
		case number == 0:
			recovery = r.int8()
		case number > 2:
			r.data = nil
		case version < 2:
			r.bad = true
		case number == 1:
			p.ELR = r.nullableBrokers()
		case number == 2:
			p.LastKnownELR = r.nullableBrokers()
		}
	})
	if r.bad || len(r.data) > 0 {
		return topic, p, whyNot(value)
	}
	if recovery != recovered && recovery != recovering {
		return topic, p, fmt.Errorf("unknown leader recovery state %d", recovery)
	}
	p.Recovering = recovery == recovering
	if p.Directories.Len() == 0 {
		p.Directories = unknownDirectories(p.Replicas.Len())
	}
	return topic, p, nil
}

// decodeChange decodes a PartitionChangeRecord.
func decodeChange(value []byte, version int16) (c PartitionChange, err error) {
	r := reader{data: value[3:]}
	id := r.int32()
	c = newPartitionChange(r.uuid(), id)
	r.tags(func(number int) {
		lists := [...]**Brokers{0: &c.ISR, 2: &c.Replicas, 3: &c.Removing, 4: &c.Adding, 6: &c.ELR, 7: &c.LastKnownELR}
		switch {
		case number > 8:
			r.data = nil
		case number == 8 && version < 1 || (number == 6 || number == 7) && version < 2:
			r.bad = true
		case number == 1:
			c.Leader = r.int32()
		case number == 5:
			c.Recovery = r.int8()
		case number == 8:
			if !r.null() {
				list := r.directories()
				c.Directories = &list
			}
		case !r.null():
			list := r.brokers()
			*lists[number] = &list
		}
	})
	if r.bad || len(r.data) > 0 {
		return c, whyNot(value)
	}
	if c.Recovery < keepRecovery || c.Recovery > recovering {
		return c, fmt.Errorf("unknown leader recovery state %d", c.Recovery)
	}
	return c, nil
}

// whyNot returns what is wrong with a record that cannot be decoded here.
func whyNot(value []byte) error {
	if _, err := record.Decode(value); err != nil {
		return err
	}
	return errors.New("the record cannot be decoded")
}

// reader reads fields. After the first fault it is bad and returns zeros.
type reader struct {
	data []byte
	bad  bool
}

func (r *reader) take(n int) []byte {
	if r.bad || n > len(r.data) {
		r.bad = true
		return nil
	}
	b := r.data[:n]
	r.data = r.data[n:]
	return b
}

func (r *reader) int8() int8 {
	if b := r.take(1); b != nil {
		return int8(b[0])
	}
	return 0
}

func (r *reader) int32() int32 {
	if b := r.take(4); b != nil {
		return int32(binary.BigEndian.Uint32(b))
	}
	return 0
}

func (r *reader) uuid() (id uuid.UUID) {
	copy(id[:], r.take(len(id)))
	return id
}

// uvarint reads a number of at most 31 bits in its shortest form.
func (r *reader) uvarint() int {
	n, size := binary.Uvarint(r.data)
	if r.bad || size <= 0 || n > 1<<31-1 || size > 1 && n>>(7*(size-1)) == 0 {
		r.bad = true
		return 0
	}
	r.data = r.data[size:]
	return int(n)
}

// null takes the length of a list that is null.
func (r *reader) null() bool {
	if !r.bad && len(r.data) > 0 && r.data[0] == 0 {
		r.data = r.data[1:]
		return true
	}
	return false
}

func (r *reader) list(size int) interned {
	n := r.uvarint() - 1
	if n < 0 || n > len(r.data)/size {
		r.bad = true
		return interned{}
	}
	return intern(r.take(n * size))
}

func (r *reader) brokers() Brokers         { return Brokers{r.list(brokerBytes)} }
func (r *reader) directories() Directories { return Directories{r.list(directoryBytes)} }

func (r *reader) nullableBrokers() Brokers {
	if r.null() {
		return Brokers{}
	}
	return r.brokers()
}

// tags reads tagged fields, whose numbers ascend. While field runs, r has only the field's content, and all of that
// must be read. A second reader would cost an allocation for each field.
func (r *reader) tags(field func(number int)) {
	last := -1
	for n := r.uvarint(); n > 0 && !r.bad; n-- {
		number := r.uvarint()
		content := r.take(r.uvarint())
		if r.bad = r.bad || number <= last; r.bad {
			return
		}
		rest := r.data
		r.data = content
		field(number)
		r.bad = r.bad || len(r.data) > 0
		r.data, last = rest, number
	}
}
