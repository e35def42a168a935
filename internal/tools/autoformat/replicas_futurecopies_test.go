package autoformat

import (
	"strings"
	"testing"
	"testing/synctest"
)

// futureOfA is the copy of a-0 that Kafka fills while it moves the partition from d1 to d2.
const futureOfA = "d2/a-0.0123456789abcdef0123456789abcdef-future"

const blockedFuture = `error\na partition is in the same log directory as its -future copy[^\n]*\n` +
	`if another broker leads the [^\n]* move the copy out of all log directories: [^\n]*/` + futureOfA + `'?\n` +
	`otherwise see "If a partition is beside its -future copy" in docs/repair-a-partition.md\nkeep what you move`

func TestAdviceCoversAnInterruptedMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newUsedBroker(t, "broker")
		b.mkdir(futureOfA)
		b.expect(b.options(), `nothing$`) // Kafka resumes its move

		b.reserveD1()
		b.expect(b.options(), `error.*move only these partitions [^\n]*: a-0\n`+
			`if you move them, first move [^\n]* out of all log directories: [^\n]*/`+futureOfA+`'?\n`)
		b.move("a-0", "d1", "d2")
		b.expect(b.options(), blockedFuture)
		b.remove(futureOfA)
		b.expect(b.options(), `nothing\n[^\n]*new directory id: a-0\. If one[^\n]*$`)
	})
}

func TestFutureCopyIsRefusedAfterTheFirstStart(t *testing.T) {
	b := newUsedBroker(t, "broker")
	b.mkdir(futureOfA)
	b.move("a-0", "d1", "d2")
	b.assign("a", b.ids[1], 1, 2)
	b.expect(b.options(), blockedFuture)
}

// Kafka assigns a partition to the new disk when the future copy has caught up.
func TestFutureCopyThatHasCaughtUpIsNotGivenUp(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*usedBroker)
		want   string
	}{
		"the old disk is lost":       {func(b *usedBroker) { b.remove("d1") }, `error.*has lost replicas`},
		"the old disk left log.dirs": {(*usedBroker).reserveD1, `error.*has lost replicas`},
		"the partition is copied in part": {func(b *usedBroker) {
			b.reserveD1()
			b.writeSegments("d2/a-0", sizes{0: 3})
		}, `error\nlog.dirs has incomplete copies[^\n]*\n[^\n]*/d2/a-0'?$`},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newUsedBroker(t, "broker")
				b.writeSegments("d1/a-0", sizes{0: 7})
				b.writeSegments(futureOfA, sizes{0: 7})
				b.assign("a", b.ids[1], 1, 2)
				c.change(b)
				text := textOf(Run(t.Context(), b.options()))
				matches(t, text, c.want)
				if strings.Contains(text, futureOfA) {
					t.Errorf("the fix names the complete copy:\n%s", text)
				}
			})
		})
	}
}
