//go:build interop && linux

package drill

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// segmentPath returns the only segment of a replica: a drill writes too little for a second one.
func (m *machine) segmentPath(topic string, partition int) string {
	return m.path(fmt.Sprintf("%s/%s-%d/%020d.log", m.drill.dataPath(), topic, partition, 0))
}

// batches returns the whole record batches of a replica.
func (m *machine) batches(topic string, partition int) (batches [][]byte) {
	const lengthEnd = 12 // a batch begins with its offset, and the length of the rest
	rest, err := os.ReadFile(m.segmentPath(topic, partition))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	m.drill.must(err)
	for len(rest) >= lengthEnd {
		size := lengthEnd + int(binary.BigEndian.Uint32(rest[lengthEnd-4:]))
		if size > len(rest) {
			break
		}
		batches = append(batches, rest[:size])
		rest = rest[size:]
	}
	return batches
}

// storedRecords returns the records on the machine's data disk.
func (m *machine) storedRecords() numbers {
	stored := numbers{}
	for partition := range replicaOrders {
		for _, raw := range m.batches(topic, partition) {
			var batch kmsg.RecordBatch
			m.drill.must(batch.ReadFrom(raw))
			for rest := batch.Records; len(rest) > 0; {
				length, width := binary.Varint(rest)
				size := width + int(length)
				var record kmsg.Record
				m.drill.must(record.ReadFrom(rest[:size]))
				stored[m.drill.parseNumber(record.Value)] = true
				rest = rest[size:]
			}
		}
	}
	return stored
}

// loseTail takes the last batches from a replica, as a power failure does: Kafka has not flushed them.
func (m *machine) loseTail(partition, count int) {
	batches := m.batches(topic, partition)
	size := 0
	for _, batch := range batches[:max(0, len(batches)-count)] {
		size += len(batch)
	}
	m.drill.must(os.Truncate(m.segmentPath(topic, partition), int64(size)))
}

// emptyDisk replaces the disk at a path with a new one.
func (m *machine) emptyDisk(path string) {
	entries, err := os.ReadDir(m.path(path))
	m.drill.must(err)
	for _, e := range entries {
		m.drill.must(os.RemoveAll(filepath.Join(m.path(path), e.Name())))
	}
}
