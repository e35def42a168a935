package metadata

import (
	"encoding/binary"
	"fmt"
	"iter"
	"slices"
	"strings"
	"unicode/utf16"

	"github.com/google/uuid"
	"github.com/tidwall/btree"

	"kstorage/internal/base/kafkaid"
	"kstorage/internal/config"
	"kstorage/internal/kraft/record"
)

// Topic is a topic without its partitions.
type Topic struct {
	ID         uuid.UUID
	Name       string
	Partitions int
}

// CheckTopicName returns why no topic can have the name, in Kafka's words, or "".
func CheckTopicName(name string) string {
	const longest = 249
	reason := ""
	switch {
	case name == "":
		reason = "the empty string is not allowed"
	case name == "." || name == "..":
		reason = "'" + name + "' is not allowed"
	case len(utf16.Encode([]rune(name))) > longest:
		reason = fmt.Sprintf("the length of '%s' is longer than the max allowed length %d", name, longest)
	case strings.ContainsFunc(name, func(r rune) bool {
		alphanumeric := ('a' <= r && r <= 'z') || ('A' <= r && r <= 'Z') || ('0' <= r && r <= '9')
		return !alphanumeric && !strings.ContainsRune("._-", r)
	}):
		reason = "'" + name + "' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'"
	default:
		return ""
	}
	return "Topic name is invalid: " + reason
}

// InternalTopic reports whether a topic is one in which brokers keep their own state.
func InternalTopic(name string) bool {
	return name == "__consumer_offsets" || name == "__transaction_state" || name == "__share_group_state"
}

// topics holds all topics, and counters that always match their partitions.
type topics struct {
	byID       *btree.BTreeG[topicEntry]
	ids        btree.Map[string, uuid.UUID] // by nameKey
	loads      btree.Map[int32, load]       // by broker; NoLeader has the partitions without a leader
	partitions int32
	unbalanced int32 // partitions whose leader is not the preferred one

	// Changes come grouped by topic, and those of a fencing in the order of byID. Only writableTopic sets these.
	lastWritten *topic         // its last result; nil after the removal of a topic
	lastPath    btree.PathHint // where its last search of byID ended; any value is correct
}

func newTopics() topics {
	return topics{
		byID: btree.NewBTreeGOptions(topicEntry.less, btree.Options{Degree: smallDegree, NoLocks: true}),
		ids:  *btree.NewMap[string, uuid.UUID](smallDegree),
	}
}

// topicEntry repeats the id of its topic, so that a search follows no pointers: ids are random, and each pointer would
// be a cache miss.
type topicEntry struct {
	high, low uint64
	topic     *topic
}

func entryOf(id uuid.UUID, t *topic) topicEntry {
	return topicEntry{binary.BigEndian.Uint64(id[:8]), binary.BigEndian.Uint64(id[8:]), t}
}

func (a topicEntry) less(b topicEntry) bool {
	return a.high < b.high || (a.high == b.high && a.low < b.low)
}

// load is the number of partitions that a broker leads or has a replica of.
type load struct{ leads, replicas int }

// topic is copy-on-write: only the image that owns it changes it in place.
type topic struct {
	owner      *owner
	id         uuid.UUID
	name       string
	partitions int
	rows       rows
}

// owner identifies the image that may change a value in place. It has a size, so that each has its own address.
type owner struct{ _ byte }

func (t *topic) public() Topic { return Topic{ID: t.id, Name: t.name, Partitions: t.partitions} }

// clone returns a copy that shares the topics. Image.Clone gives both images new owners.
func (t *topics) clone() topics {
	c := *t
	c.byID, c.ids, c.loads = t.byID.Copy(), *t.ids.Copy(), *t.loads.Copy()
	return c
}

// Names that differ in dots and underscores only would have the same metric names. nameKey sorts them side by side, so
// that Colliding needs one lookup.

func collisionKey(name string) string { return strings.ReplaceAll(name, ".", "_") + "\x00" }

func nameKey(name string) string { return collisionKey(name) + name }

func (i *Image) topic(id uuid.UUID) *topic {
	all := &tablesOf(i).topics
	if t := all.lastWritten; t != nil && t.id == id {
		return t
	}
	path := all.lastPath // a copy, because readers share the image
	e, _ := all.byID.GetHint(entryOf(id, nil), &path)
	return e.topic
}

// TopicByID returns a topic.
func (i *Image) TopicByID(id uuid.UUID) (Topic, bool) {
	if t := i.topic(id); t != nil {
		return t.public(), true
	}
	return Topic{}, false
}

// TopicByName returns a topic.
func (i *Image) TopicByName(name string) (Topic, bool) {
	id, ok := tablesOf(i).topics.ids.Get(nameKey(name))
	if !ok {
		return Topic{}, false
	}
	return i.TopicByID(id)
}

// Colliding returns a topic whose name differs from name in dots and underscores only.
func (i *Image) Colliding(name string) (other string, ok bool) {
	prefix := collisionKey(name)
	tablesOf(i).topics.ids.Ascend(prefix, func(key string, _ uuid.UUID) bool {
		found, same := strings.CutPrefix(key, prefix)
		if same && found != name {
			other, ok = found, true
		}
		return same && !ok
	})
	return other, ok
}

// Topics returns the number of topics in the cluster, and the total number of their partitions.
//
//go:noinline
func (i *Image) Topics() (topics, partitions int) {
	all := &tablesOf(i).topics
	return all.byID.Len(), int(all.partitions)
}

// Unbalanced returns the number of partitions that are not led by their first replica.
//
//go:noinline
func (i *Image) Unbalanced() int { return int(tablesOf(i).topics.unbalanced) }

// AllTopics returns the topics by name, where a dot counts as an underscore.
func (i *Image) AllTopics() iter.Seq[Topic] {
	return func(yield func(Topic) bool) {
		i.eachTopicByName(func(t *topic) bool { return yield(t.public()) })
	}
}

//go:noinline
func (i *Image) eachTopicByName(yield func(*topic) bool) {
	tablesOf(i).topics.ids.Scan(func(_ string, id uuid.UUID) bool { return yield(i.topic(id)) })
}

// Leads returns the number of partitions that a broker leads. For NoLeader, it counts those without a leader.
func (i *Image) Leads(broker int32) int {
	l, _ := tablesOf(i).topics.loads.Get(broker)
	return l.leads
}

// ReplicaBrokers returns the sorted ids of the brokers that have replicas, registered or not.
func (i *Image) ReplicaBrokers() []int32 {
	return slices.DeleteFunc(tablesOf(i).topics.loads.Keys(), func(id int32) bool { return i.Replicas(id) == 0 })
}

// Replicas returns the number of partitions that have a replica on a broker.
func (i *Image) Replicas(broker int32) int {
	l, _ := tablesOf(i).topics.loads.Get(broker)
	return l.replicas
}

// Partition returns a partition.
func (i *Image) Partition(topic uuid.UUID, id int32) (p Partition, exists bool) {
	if t := i.topic(topic); t != nil {
		if c, at, ok := t.rows.find(id); ok {
			t.rows[c].rows[at].unpack(&p)
			return p, true
		}
	}
	return Partition{}, false
}

// Partitions returns the partitions of a topic by id. Each step overwrites the partition of the step before, so the
// caller must copy one that it keeps.
func (i *Image) Partitions(topic uuid.UUID) iter.Seq[*Partition] {
	return func(yield func(*Partition) bool) {
		if t := i.topic(topic); t != nil {
			t.rows.each(new(Partition), yield)
		}
	}
}

// AllPartitions returns the partitions of all topics, each with its topic id, sorted by that id. As in Partitions,
// the caller must copy one that it keeps. A scan of 400,000 partitions takes milliseconds.
func (i *Image) AllPartitions() iter.Seq2[uuid.UUID, *Partition] {
	return func(yield func(uuid.UUID, *Partition) bool) {
		var current Partition
		i.eachTopicByID(func(e topicEntry) bool {
			return e.topic.rows.each(&current, func(p *Partition) bool { return yield(e.topic.id, p) })
		})
	}
}

//go:noinline
func (i *Image) eachTopicByID(yield func(topicEntry) bool) { tablesOf(i).topics.byID.Scan(yield) }

// writableTopic returns a topic that i owns, and copies it if necessary.
func (i *Image) writableTopic(id uuid.UUID) (*topic, error) {
	all := &tablesOf(i).topics
	if t := all.lastWritten; t != nil && t.id == id && t.owner == i.owner {
		return t, nil
	}
	e, ok := all.byID.GetHint(entryOf(id, nil), &all.lastPath)
	if !ok {
		return nil, fmt.Errorf("no topic has the id %s", kafkaid.String(id))
	}
	t := e.topic
	if t.owner != i.owner {
		c := *t
		c.owner, c.rows = i.owner, slices.Clone(t.rows)
		all.byID.SetHint(entryOf(id, &c), &all.lastPath)
		t = &c
	}
	if last := all.lastWritten; last != nil { // it probably has all of its partitions
		last.rows.trim(i.owner)
	}
	all.lastWritten = t
	return t, nil
}

// loadCounter adds to the load of a broker. It is Image.countLoad, except in a bulkLoad.
type loadCounter func(broker int32, add load)

// count adds n to each counter that includes p.
func (i *Image) count(p *Partition, n int, countLoad loadCounter) {
	tablesOf(i).topics.partitions += int32(n)
	i.countLeader(p, n, countLoad)
	for at := range p.Replicas.Len() {
		if b := p.Replicas.At(at); p.Replicas.Index(b) == at { // a corrupt log may name a broker twice
			countLoad(b, load{replicas: n})
		}
	}
}

func (i *Image) countLeader(p *Partition, n int, countLoad loadCounter) {
	if !p.PreferredLeads() {
		tablesOf(i).topics.unbalanced += int32(n)
	}
	countLoad(p.Leader, load{leads: n})
}

func (i *Image) countLoad(broker int32, add load) {
	all := &tablesOf(i).topics
	l, _ := all.loads.Get(broker)
	l.leads += add.leads
	l.replicas += add.replicas
	if l == (load{}) {
		all.loads.Delete(broker)
		return
	}
	all.loads.Set(broker, l)
}

// addTopic replays a TopicRecord.
func (i *Image) addTopic(r *record.Topic) error {
	all := &tablesOf(i).topics
	id, name := r.TopicID, r.Name
	if i.topic(id) != nil {
		return fmt.Errorf("there is a topic with the id %s already", kafkaid.String(id))
	}
	key := nameKey(name)
	if _, taken := all.ids.Get(key); taken {
		return fmt.Errorf("there is a topic with the name %s already", name)
	}
	all.ids.Set(key, id)
	all.byID.Set(entryOf(id, &topic{owner: i.owner, id: id, name: name}))
	return nil
}

// removeTopic replays a RemoveTopicRecord: it also removes the topic's configuration. Unlike Kafka: there, the
// configuration stays if it was set since the last published image, so that the state depends on how many batches a
// node replays at once.
func (i *Image) removeTopic(id uuid.UUID) error {
	all := &tablesOf(i).topics
	e, ok := all.byID.Delete(entryOf(id, nil))
	if !ok {
		return fmt.Errorf("no topic has the id %s", kafkaid.String(id))
	}
	t := e.topic
	all.lastWritten = nil
	t.rows.each(new(Partition), func(p *Partition) bool {
		i.count(p, -1, i.countLoad)
		return true
	})
	all.ids.Delete(nameKey(t.name))
	tablesOf(i).configs.Delete(configKey(config.OfTopic, t.name))
	return nil
}

// SetPartition replays a PartitionRecord.
func (i *Image) SetPartition(topic uuid.UUID, p Partition) error {
	t, err := i.writableTopic(topic)
	if err == nil {
		err = checkDirectories(p.Directories.Len(), p.Replicas.Len())
	}
	if err != nil {
		return err
	}
	i.put(t, &p, 0, i.countLoad)
	return nil
}

// put stores a valid partition in a writable topic. further is the number of its partitions that are known to follow.
func (i *Image) put(t *topic, p *Partition, further int, countLoad loadCounter) {
	if c, at, ok := t.rows.find(p.ID); ok {
		stored := &t.rows.writable(c, i.owner).rows[at]
		var old Partition
		stored.unpack(&old)
		i.count(&old, -1, countLoad)
		*stored = pack(p)
	} else {
		t.rows.insert(c, at, pack(p), further, i.owner)
		t.partitions++
	}
	i.count(p, 1, countLoad)
}

// ChangePartition replays a PartitionChangeRecord.
func (i *Image) ChangePartition(c *record.PartitionChange) error {
	t, err := i.writableTopic(c.TopicID)
	if err != nil {
		return err
	}
	chunk, at, ok := t.rows.find(c.PartitionID)
	if !ok {
		return fmt.Errorf("topic %s has no partition %d", t.name, c.PartitionID)
	}
	stored := &t.rows.writable(chunk, i.owner).rows[at]
	var old Partition
	stored.unpack(&old)
	p, err := old.with(c)
	if err != nil {
		return err
	}
	switch {
	case old.Replicas != p.Replicas:
		i.count(&old, -1, i.countLoad)
		i.count(&p, 1, i.countLoad)
	case old.Leader != p.Leader:
		i.countLeader(&old, -1, i.countLoad)
		i.countLeader(&p, 1, i.countLoad)
	}
	*stored = pack(&p)
	return nil
}

// clearELR replays a ClearElrRecord: the partitions of a topic, or of all topics, lose their eligible leader replicas.
func (i *Image) clearELR(name string) error {
	if name != "" {
		t, ok := i.TopicByName(name)
		if !ok {
			return fmt.Errorf("no topic has the name %s", name)
		}
		return i.clearTopicELR(t.ID)
	}
	for t := range i.Clone().AllTopics() {
		if err := i.clearTopicELR(t.ID); err != nil {
			return err
		}
	}
	return nil
}

func (i *Image) clearTopicELR(topic uuid.UUID) error {
	for p := range i.Partitions(topic) {
		if p.ELR.Len() == 0 && p.LastKnownELR.Len() == 0 {
			continue
		}
		c := record.NewPartitionChange(0)
		c.TopicID, c.PartitionID, c.EligibleLeaderReplicas, c.LastKnownELR = topic, p.ID, []int32{}, []int32{}
		if err := i.ChangePartition(c); err != nil {
			return err
		}
	}
	return nil
}
