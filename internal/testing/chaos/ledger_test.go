//go:build linux

package chaos

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"

	"github.com/google/uuid"

	"kstorage/internal/base/kafkaid"
)

// dumped is a line from kstorage dump --json.
type dumped struct {
	File  string
	Batch *batch

	Offset int64
	Type   string
	Data   json.RawMessage
	Error  *string // of a record that cannot be decoded
}

// batch has the fields that identify a batch, and its records.
type batch struct {
	BaseOffset, LastOffset int64
	PartitionLeaderEpoch   int32
	CRC                    uint32
	Size                   int
	records                []dumped
}

func (b *batch) same(o *batch) bool {
	return b.BaseOffset == o.BaseOffset && b.LastOffset == o.LastOffset &&
		b.PartitionLeaderEpoch == o.PartitionLeaderEpoch && b.CRC == o.CRC && b.Size == o.Size
}

// nodeLog is the metadata log of a node, or the end of it.
type nodeLog struct {
	name    string
	batches []*batch
}

// at returns the index of the batch with an offset, or len(batches) if there is none.
func (l *nodeLog) at(offset int64) int {
	i := sort.Search(len(l.batches), func(i int) bool { return l.batches[i].LastOffset >= offset })
	if i < len(l.batches) && l.batches[i].BaseOffset > offset {
		return len(l.batches)
	}
	return i
}

// ledger records what was seen in all logs.
type ledger struct {
	leaders   map[int32]int32     // by epoch
	batches   map[[2]int64]*batch // by epoch and base offset
	committed nodeLog             // from offset 0
	lines     map[string]*batch   // by their lines from kstorage dump
	snapshots map[string]snapshot // by file name
}

// snapshot is the content of a snapshot and the node that has it.
type snapshot struct {
	node    string
	content string
}

func newLedger() *ledger {
	return &ledger{map[int32]int32{}, map[[2]int64]*batch{}, nodeLog{name: "the committed log"}, map[string]*batch{},
		map[string]snapshot{}}
}

// check reads the log of a node and compares it with everything seen before. A batch of an epoch at an offset must be
// the same everywhere, because each epoch has one leader. Segments that end before from are skipped. runs means that
// the node is running, or was killed and may have left a torn batch at the end.
func (l *ledger) check(c *testbed, n *node, from int64, runs bool) *nodeLog {
	c.t.Helper()
	own := &nodeLog{name: n.Name()}
	files, bases := segments(c, n)
	for i, file := range files {
		if i+1 < len(bases) && bases[i+1] <= from {
			continue
		}
		l.read(c, own, file, runs, i+1 == len(files))
	}
	epoch := int32(0)
	for i, b := range own.batches {
		key := [2]int64{int64(b.PartitionLeaderEpoch), b.BaseOffset}
		if seen, ok := l.batches[key]; ok && !seen.same(b) {
			c.t.Errorf("%s: different batches with the same epoch and offset: %+v, and earlier %+v", n.Name(), b, seen)
		} else if ok {
			own.batches[i] = seen // to save memory
		} else {
			l.batches[key] = b
		}
		if b.PartitionLeaderEpoch < epoch {
			c.t.Errorf("%s: epoch %d follows epoch %d at offset %d", n.Name(), b.PartitionLeaderEpoch, epoch, b.BaseOffset)
		}
		if begins := i > 0 && b.PartitionLeaderEpoch > epoch; begins || b.BaseOffset == 0 {
			l.lead(c, n, b)
		}
		epoch = b.PartitionLeaderEpoch
	}
	return own
}

// lead checks the first batch of an epoch.
func (l *ledger) lead(c *testbed, n *node, b *batch) {
	c.t.Helper()
	var data struct{ LeaderID int32 }
	if first := b.records[0]; first.Type != "LeaderChange" || json.Unmarshal(first.Data, &data) != nil {
		c.t.Errorf("%s: epoch %d begins at offset %d with %s", n.Name(), b.PartitionLeaderEpoch, b.BaseOffset, first.Type)
	}
	if leader, ok := l.leaders[b.PartitionLeaderEpoch]; ok && leader != data.LeaderID {
		c.t.Errorf("%s: the leader of epoch %d is %d, but earlier it was %d", n.Name(), b.PartitionLeaderEpoch,
			data.LeaderID, leader)
	}
	l.leaders[b.PartitionLeaderEpoch] = data.LeaderID
}

// segments returns the files of a node's log and their first offsets.
func segments(c *testbed, n *node) (files []string, bases []int64) {
	c.t.Helper()
	files, err := filepath.Glob(filepath.Join(n.logDir(), "*.log")) // Glob sorts them, and so orders them by offset
	must(c.t, err)
	for _, f := range files {
		base, err := strconv.ParseInt(strings.TrimSuffix(filepath.Base(f), ".log"), 10, 64)
		must(c.t, err)
		bases = append(bases, base)
	}
	return files, bases
}

// dump returns the output of kstorage dump. If a file is corrupt, it also returns an error.
func (c *testbed) dump(files ...string) ([]byte, error) {
	c.t.Helper()
	var out, errs bytes.Buffer
	cmd := exec.Command(c.program, append([]string{"dump", "--show-secrets", "--json"}, files...)...)
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil {
		return out.Bytes(), fmt.Errorf("%w: %s", err, errs.Bytes())
	}
	return out.Bytes(), nil
}

var (
	batchLine = []byte(`{"batch":`)
	position  = regexp.MustCompile(`"position":\d+,`) // differs between nodes
)

// read adds the batches of a segment to own. On a node that may be running, retention may have removed the segment and
// all earlier ones, and the last segment may be torn. Batches that were seen before are not parsed again: their
// checksums are equal.
func (l *ledger) read(c *testbed, own *nodeLog, file string, runs, last bool) {
	c.t.Helper()
	out, err := c.dump(file)
	if err != nil && !(runs && last) {
		if _, gone := os.Stat(file); !runs || !os.IsNotExist(gone) {
			c.fatalf("%v", err)
		}
		own.batches = nil
		return
	}
	seen := false
	for line := range bytes.Lines(out) {
		var d dumped
		if bytes.HasPrefix(line, batchLine) {
			var b *batch
			key := string(position.ReplaceAllLiteral(line, nil))
			if b, seen = l.lines[key]; !seen {
				must(c.t, json.Unmarshal(line, &d))
				b = d.Batch
				l.lines[key] = b
			}
			if n := len(own.batches); n > 0 && b.BaseOffset != own.batches[n-1].LastOffset+1 {
				c.t.Errorf("%s: a batch with offset %d follows offset %d", file, b.BaseOffset, own.batches[n-1].LastOffset)
			}
			own.batches = append(own.batches, b)
			continue
		}
		if seen {
			continue
		}
		must(c.t, json.Unmarshal(line, &d))
		switch {
		case d.Type != "":
			b := own.batches[len(own.batches)-1]
			b.records = append(b.records, d)
		case d.Error != nil:
			c.t.Errorf("%s: the record with offset %d: %s", file, d.Offset, *d.Error)
		}
	}
}

// checkFinal checks that every stopped node has the committed log up to a marked record.
func (l *ledger) checkFinal(c *testbed, mark operation) {
	c.t.Helper()
	// A node that has returned after the last round may have fetched a snapshot from after that round. Its log then joins
	// the committed one only after another node has filled the gap.
	var logs []*nodeLog
	for _, n := range c.nodes {
		own := l.check(c, n, 0, false)
		l.commit(c, own, mark)
		logs = append(logs, own)
	}
	for i, n := range c.nodes {
		if !l.commit(c, logs[i], mark) {
			c.t.Errorf("%s lacks the last committed records, up to offset %d: it has %s, and the ledger has %s",
				n.Name(), mark.epoch, logs[i].span(), l.committed.span())
		}
		l.compareSnapshots(c, n)
	}
}

// span names the offsets of a log.
func (l *nodeLog) span() string {
	if len(l.batches) == 0 {
		return "no offsets"
	}
	return fmt.Sprintf("the offsets %d to %d", l.batches[0].BaseOffset, l.batches[len(l.batches)-1].LastOffset)
}

// commit adds to the committed log from a log that has a marked record: this record is committed, and so is everything
// before it. It returns false if the log does not have the record, or begins after the end of the committed log.
func (l *ledger) commit(c *testbed, own *nodeLog, mark operation) bool {
	c.t.Helper()
	i := own.at(mark.epoch)
	if i == len(own.batches) || own.batches[i].find(mark) == nil {
		return false
	}
	next := int64(0)
	if n := len(l.committed.batches); n > 0 {
		next = l.committed.batches[n-1].LastOffset + 1
	}
	if own.batches[0].BaseOffset > next {
		return false
	}
	own.batches = own.batches[:i+1]
	l.compare(c, own)
	for _, b := range own.batches {
		if b.BaseOffset >= next {
			l.committed.batches = append(l.committed.batches, b)
		}
	}
	return true
}

// compare checks that a log agrees with the committed log where they overlap.
func (l *ledger) compare(c *testbed, own *nodeLog) {
	c.t.Helper()
	if len(own.batches) == 0 {
		return
	}
	first := l.committed.at(own.batches[0].BaseOffset)
	for i, b := range own.batches {
		if first+i >= len(l.committed.batches) {
			return
		}
		if other := l.committed.batches[first+i]; !other.same(b) {
			c.t.Errorf("%s has the batch %+v, but %+v is committed", own.name, b, other)
			return
		}
	}
}

// compareSnapshots checks that the snapshots of a node have the same records as those of other nodes.
func (l *ledger) compareSnapshots(c *testbed, n *node) {
	c.t.Helper()
	files, err := filepath.Glob(filepath.Join(n.logDir(), "*.checkpoint"))
	must(c.t, err)
	isZero := func(file string) bool { return strings.TrimLeft(filepath.Base(file), "0-") == ".checkpoint" }
	files = slices.DeleteFunc(files, isZero) // each node was formatted with its own
	if len(files) == 0 {
		return
	}
	out, err := c.dump(files...)
	must(c.t, err)
	contents := map[string]*strings.Builder{}
	var content *strings.Builder
	for line := range bytes.Lines(out) {
		if bytes.Contains(line, []byte(`"file":`)) {
			var d dumped
			must(c.t, json.Unmarshal(line, &d))
			content = new(strings.Builder)
			contents[filepath.Base(d.File)] = content
		} else if _, record, ok := bytes.Cut(line, []byte(`"type":`)); ok && !bytes.HasPrefix(record, []byte(`"Snapshot`)) {
			content.Write(record) // without the timestamps, which differ between nodes; header and footer have nothing else
		}
	}
	for name, content := range contents {
		own := snapshot{n.Name(), content.String()}
		if seen, ok := l.snapshots[name]; ok && seen.content != own.content {
			c.t.Errorf("%s of %s and of %s differ:\n%s\n%s", name, n.Name(), seen.node, own.content, seen.content)
		}
		l.snapshots[name] = own
	}
}

// find returns the record of a registration, or nil if there is none.
func (b *batch) find(o operation) *dumped {
	i := slices.IndexFunc(b.records, func(d dumped) bool { return d.Offset == o.epoch })
	if i < 0 {
		return nil
	}
	var data struct {
		BrokerID      int32
		BrokerEpoch   int64
		IncarnationID string
	}
	d := &b.records[i]
	if d.Type != "REGISTER_BROKER_RECORD" || json.Unmarshal(d.Data, &data) != nil || data.BrokerID != o.broker ||
		data.BrokerEpoch != o.epoch || data.IncarnationID != kafkaid.String(o.incarnation) {
		return nil
	}
	return d
}

// checkAcknowledged checks that all acknowledged operations are committed.
func (l *ledger) checkAcknowledged(c *testbed, history []operation) {
	c.t.Helper()
	unregistered := map[int32]int{}
	for _, b := range l.committed.batches {
		for _, d := range b.records {
			var data struct{ BrokerID int32 }
			if d.Type == "UNREGISTER_BROKER_RECORD" {
				must(c.t, json.Unmarshal(d.Data, &data))
				unregistered[data.BrokerID]++
			}
		}
	}
	for _, o := range history {
		if !o.responded {
			continue
		}
		if o.incarnation == uuid.Nil {
			if unregistered[o.broker]--; unregistered[o.broker] < 0 {
				c.t.Errorf("broker %d was unregistered more often than in the log", o.broker)
			}
			continue
		}
		i := l.committed.at(o.epoch)
		if i == len(l.committed.batches) || l.committed.batches[i].find(o) == nil {
			c.t.Errorf("acknowledged, but not in the log: %+v", o)
		}
	}
}
