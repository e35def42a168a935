package autoformat

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	"kstorage/internal/kraft/record"
)

// renumber changes node.id in the configuration, and in each meta.properties.
func (b *usedBroker) renumber(id int32) {
	setting := fmt.Sprint("node.id=", id)
	b.set(setting)
	for _, dir := range []string{"d1", "d2", "m"} {
		text, err := os.ReadFile(b.path(dir + "/meta.properties"))
		must(b.t, err)
		b.write(dir+"/meta.properties", regexp.MustCompile(`node\.id=\d+`).ReplaceAllString(string(text), setting))
	}
}

const repairHint = `if you are repairing -stray partitions, keep node.id[^\n]*`

// diskRefusal is the pattern of the refusal of one disk, with its fix. partitions may go on with a repairHint.
func diskRefusal(dir string, owner int32, partitions string) string {
	return fmt.Sprintf(`\n[^\n]*/%s is a disk of broker %d, [^\n]*, so Kafka would give up its partitions[^\n]*`+
		`has no replica of %s\n[^\n]* an empty directory[^\n]*\n[^\n]* set node.id=%[2]d [^\n]*\n`+
		`do not change directory.id[^\n]*`, dir, owner, partitions)
}

func TestRenumberedBrokerIsRefused(t *testing.T) {
	for _, roles := range []string{"broker", "broker,controller"} {
		for name, change := range map[string]func(*Options){
			"no option":              func(*Options) {},
			"--dry-run":              func(o *Options) { o.DryRun = true },
			"--accept-lost-replicas": func(o *Options) { o.AcceptLostReplicas = true },
		} {
			runOnFakeTime(t, roles+"/"+name, func(t *testing.T) {
				b := newUsedBroker(t, roles)
				b.expect(b.options(), `nothing$`)

				b.renumber(7)
				o := b.options()
				change(&o)
				b.expect(o, `error`+diskRefusal("d1", 1, "a-0")+diskRefusal("d2", 1, "b-0")+`$`)

				b.renumber(1)
				b.expect(b.options(), `nothing$`)
			})
		}
	}
}

// Broker 1 has got d2 from broker 2, with node.id edited. b-0 has a replica on both, and c-0 only on broker 2.
func TestDiskOfAnotherBroker(t *testing.T) {
	const (
		marked = "d2/c-0.0123456789abcdef0123456789abcdef"
		warns  = `nothing\n[^\n]*/d2 is a disk of broker 2, or a copy of it, but has node.id=1: [^\n]*$`
	)
	refuses := func(partition string) string { return `error` + diskRefusal("d2", 2, partition+`\n`+repairHint) + `$` }
	for _, c := range []struct {
		name   string
		change func(*usedBroker)
		want   string
	}{
		{"drained", func(*usedBroker) {}, warns},
		{"drained a moment ago", func(b *usedBroker) { b.mkdir(marked + "-delete") }, warns},
		{"with a stray partition", func(b *usedBroker) { b.mkdir(marked + "-stray") }, warns},
		{"beside a disk with a partition that is newer than the log", func(b *usedBroker) {
			b.createPartition("d1/new-0")
		}, warns},
		{"with a partition of both brokers", func(b *usedBroker) { b.move("b-0", "d1", "d2") }, warns},
		{"with a partition of its owner", func(b *usedBroker) { b.createPartition("d2/c-0") }, refuses("c-0")},
		{"with an unknown partition", func(b *usedBroker) { b.createPartition("d2/new-0") }, refuses("new-0")},
		{"replaced by an empty directory", func(b *usedBroker) { b.remove("d2") }, `nothing$`},
	} {
		runOnFakeTime(t, c.name, func(t *testing.T) {
			b := newUsedBroker(t, "broker")
			b.drainD2()
			b.register(b.ids[0])
			b.replay(&record.RegisterBroker{Version: 3, BrokerID: 2, LogDirs: []uuid.UUID{b.ids[1]}})
			b.assign("c", b.ids[1], 2)
			c.change(b)
			b.expect(b.options(), c.want)
		})
	}
}

// Broker 1 has run as broker 7. Meanwhile the topic b was deleted, and the topic c was created.
func TestRefusalNamesThePartitionsThatBlockTheRepairOfStrays(t *testing.T) {
	b := newUsedBroker(t, "broker")
	b.register(uuid.UUID{0x42, 1}, uuid.UUID{0x42, 2})
	b.replay(&record.RegisterBroker{Version: 3, BrokerID: 7, LogDirs: b.ids})
	deleted, _ := b.image.TopicByName("b")
	b.replay(&record.RemoveTopic{TopicID: deleted.ID})
	b.assign("c", b.ids[0], 7)
	var created []string
	for i := range shown + 1 {
		created = append(created, fmt.Sprintf("c-%d", i))
		b.mkdir("d1/" + created[i])
	}
	slices.Sort(created)
	b.expect(b.options(), `error`+diskRefusal("d1", 7, strings.Join(created, ", ")+`\n`+repairHint)+
		diskRefusal("d2", 7, `b-0\n`+repairHint)+`$`)

	b.mkdir("aside")
	b.move("b-0", "d2", "aside")
	for _, name := range created {
		b.move(name, "d1", "aside")
	}
	b.expect(b.options(), `nothing\n[^\n]*/d1 is a disk of broker 7[^\n]*Fix: `+repairHint)
}
