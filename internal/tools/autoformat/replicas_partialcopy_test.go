package autoformat

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
)

// sizes has the bytes of the segments of a partition, by their first offset.
type sizes map[int]int

func (b *usedBroker) writeSegments(partition string, segments sizes) {
	b.mkdir(partition)
	for offset, size := range segments {
		b.write(fmt.Sprintf("%s/%020d.log", partition, offset), strings.Repeat("r", size))
	}
}

func TestCopyIsComparedByItsSegments(t *testing.T) {
	const (
		passes  = `nothing\n[^\n]*new directory id: a-0\. If one[^\n]*$`
		refused = `error\nlog.dirs has incomplete copies [^\n]*/d2/a-0 `
	)
	original := sizes{100: 50, 150: 50, 200: 30}
	for _, c := range []struct {
		name   string
		copied sizes
		want   string
	}{
		{"complete", original, passes},
		{"retention has shortened the original", sizes{0: 100, 100: 50, 150: 50, 200: 30}, passes},
		{"the broker has appended to the copy, and retention has shortened it", sizes{200: 31}, passes},
		{"the copy has a newer segment, and retention has shortened it", sizes{230: 0}, passes},

		{"retention hides a missing segment", sizes{0: 100, 100: 50, 150: 50}, refused + `lacks 0+200.log\n`},
		{"retention hides a short segment", sizes{0: 100, 100: 50, 150: 50, 200: 1}, refused + `has 1 of the 30 bytes`},
		{"retention has deleted all that was copied", sizes{0: 500}, refused + `lacks 0+100.log\n`},
		{"cp has stopped before the oldest segment", sizes{150: 50, 200: 30}, refused + `lacks 0+100.log\n`},
		{"cp has stopped within an old segment", sizes{100: 50, 150: 9, 200: 30}, refused + `has 9 of the 50 bytes`},
		{"the original was truncated after cp had stopped", sizes{100: 50, 200: 31}, refused + `lacks 0+150.log\n`},
		{"cp has only created the directory", nil, refused + `lacks 0+100.log\n`},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newUsedBroker(t, "broker")
			b.remove("d1/a-0")
			b.writeSegments("d1/a-0", original)
			b.writeSegments("d2/a-0", c.copied)
			b.write("d2/a-0/partition.metadata", "") // it must not pass for a newer segment
			b.reserveD1()
			b.expect(b.options(), c.want)
		})
	}
}

func TestAllPartialCopiesAreInOneError(t *testing.T) {
	b := newUsedBroker(t, "broker")
	for topic, copied := range map[string]sizes{"a": {0: 3}, "c": {0: 7}, "e": nil} {
		b.assign(topic, b.ids[0], 1, 2)
		b.writeSegments("d1/"+topic+"-0", sizes{0: 7})
		b.writeSegments("d2/"+topic+"-0", copied)
	}
	b.reserveD1()
	b.expect(b.options(), `error\n[^\n]*/d2/a-0 has 3 of [^\n]*/d2/e-0 lacks [^\n]*\n`+
		`[^\n]*: [^\n]*/d2/a-0[^\n]*/d2/e-0'?$`)
}

func TestUnreadableCopyIsNotComplete(t *testing.T) {
	for path, method := range map[string]string{"d1/a-0": "ReadDir", "d2/a-0": "ReadDir", "d1/a-0/0.log": "Stat"} {
		t.Run(path, func(t *testing.T) {
			b := newUsedBroker(t, "broker")
			b.write("d1/a-0/0.log", "records")
			b.write("d2/a-0/0.log", "records")
			b.reserveD1()
			b.fail(method, path, syscall.EIO)
			b.expect(b.options(), "error\ncannot read a partition that was copied.*"+path)
		})
	}
}

// The refusal would tell the operator to move the replica with the newest records out of log.dirs.
func TestCopyInUseIsNotCompared(t *testing.T) {
	for name, use := range map[string]func(*usedBroker){
		"the broker has run without the old directory": func(b *usedBroker) { b.register(b.ids[1]) },
		"the replica is assigned to the new directory": func(b *usedBroker) { b.assign("a", b.ids[1], 1, 2) },
	} {
		t.Run(name, func(t *testing.T) {
			b := newUsedBroker(t, "broker")
			b.writeSegments("d1/a-0", sizes{0: 7})
			b.writeSegments("d2/a-0", sizes{0: 3})
			b.write("d2/a-0/partition.metadata", "version: 0\n")
			use(b)
			b.reserveD1()
			b.expect(b.options(), "nothing")
		})
	}
}
