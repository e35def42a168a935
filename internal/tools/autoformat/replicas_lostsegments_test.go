package autoformat

import "testing"

// emptyB leaves only these files in b-0.
func (b *usedBroker) emptyB(files ...string) {
	b.remove("d2/b-0")
	b.mkdir("d2/b-0")
	for _, name := range files {
		b.write("d2/b-0/"+name, "")
	}
}

func TestPartitionWithoutASegment(t *testing.T) {
	const (
		keep  = `\nkeep the disk[^\n]* have lost all their segments: [^\n ]*/d2/b-0\n`
		elect = `follow the steps [^\n]*\nkstorage elect [^\n]*--lost-disks `
		waits = `error.*waits for other leaders[^\n]*: b-0` + keep + elect + `1:b:0\n`
	)
	withLeader := func(leader int32, files ...string) func(*usedBroker) {
		return func(b *usedBroker) {
			b.emptyB(files...)
			b.startLeaderWith(leader)
		}
	}
	for _, c := range []struct {
		name     string
		accident func(*usedBroker)
		want     string
	}{
		{"no file is left", withLeader(1), waits},
		{"other files are left", withLeader(1, "partition.metadata", "00000000000000000007.snapshot",
			"00000000000000000000.index", "00000000000000000000.log.cleaned"), waits},
		{"a segment is left from retention", func(b *usedBroker) {
			withLeader(1, "partition.metadata", "leader-epoch-checkpoint")(b)
			b.write("d2/b-0/00000000000000000000.log.deleted", "records")
		}, waits},
		{"the broker has no other partition", func(b *usedBroker) {
			b.assign("a", b.ids[0], 2)
			b.remove("d1/a-0")
			withLeader(1)(b)
		}, waits},
		{"another directory is gone", func(b *usedBroker) {
			b.assign("a", b.ids[0], 1, 2)
			b.remove("d1/a-0")
			withLeader(1)(b)
		}, `error.*: a-0, b-0` + keep + `check that the disk is mounted\. If it is lost, ` + elect + `1:a:0,1:b:0\n`},
		{"without a metadata log", func(b *usedBroker) {
			withLeader(1)(b)
			b.remove("m")
		}, waits},
		{"without a quorum", func(b *usedBroker) {
			b.assign("b", b.ids[1], 1, 2)
			b.emptyB()
		}, `error.*because this broker has lost replicas.*` + keep + `if the quorum needs this node, [^\n]*records: b-0\n`},
		{"the only replica", func(b *usedBroker) { b.emptyB() }, "nothing\nbroker 1 has lost the only replica of b-0"},
		{"another broker leads", withLeader(2), "nothing$"},
	} {
		eachStop(t, c.name, func(b *usedBroker) {
			c.accident(b)
			b.expect(b.online(), c.want)
		})
	}
}

func TestPartitionThatHasNotLostItsSegments(t *testing.T) {
	const id = "partition.metadata"
	for name, state := range map[string]func(*usedBroker){
		"unused": func(b *usedBroker) {
			b.emptyB(id, "00000000000000000000.log")
			b.write("d2/"+highWatermarksName, "0\n1\nb 0 0\n")
		},
		"expired":                       func(b *usedBroker) { b.emptyB(id, "00000000000000000007.log") },
		"Kafka was truncating it fully": func(b *usedBroker) { b.emptyB(id, "00000000000000000000.log.deleted") },
		"Kafka was replacing a segment": func(b *usedBroker) { b.emptyB(id, "00000000000000000000.log.swap") },
		"Kafka was creating it": func(b *usedBroker) {
			b.emptyB()
			b.write("d2/"+highWatermarksName, "")
		},
		"the same, and it is listed at offset 0": func(b *usedBroker) {
			b.emptyB()
			b.write("d2/"+highWatermarksName, "0\n1\nb 0 0\n")
		},
		"its topic was created again just before a power cut": func(b *usedBroker) {
			l := &timeline{usedBroker: b, topic: b.image.ViewOf(1).TopicID("b"), offset: 100}
			l.highWatermarks(9)
			l.recreate()
			b.emptyB()
		},
	} {
		eachStop(t, name, func(b *usedBroker) {
			b.assign("b", b.ids[1], 1, 2)
			state(b)
			b.expect(b.options(), "nothing$") // without a leader
		})
	}
}
