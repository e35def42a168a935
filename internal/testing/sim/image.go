package sim

import (
	"errors"
	"fmt"
	"io"

	"kstorage/internal/raft"
	"kstorage/internal/record"
	"kstorage/internal/snapshot"
)

// clusterIDLevel is the lowest metadata.version that has ClusterIdRecord.
const clusterIDLevel = 1262

// kafkaLevel is the highest metadata.version that Apache Kafka knows.
const kafkaLevel = 33

// image is the state made by the committed records: a tiny replicated state machine. The records are real ones:
// metadata.version, the cluster id, and for each client append a ProducerIds with the number of the append.
type image struct {
	level     int16
	clusterID string
	records   int64 // number of applied records
	hash      trace // of all applied records, in order
}

// check checks the rules of docs/design.md, section 11: the metadata has a cluster id exactly if its level has cluster
// ids, and the id never changes.
func (i image) check(before image) error {
	if (i.level >= clusterIDLevel) != (i.clusterID != "") {
		return fmt.Errorf("metadata.version is %d and the cluster id %q", i.level, i.clusterID)
	}
	if before.clusterID != "" && before.clusterID != i.clusterID {
		return fmt.Errorf("the cluster id changes from %q to %q", before.clusterID, i.clusterID)
	}
	return nil
}

// apply applies a record and returns the number of the append, or 0.
func (i *image) apply(value []byte) (op int64, err error) {
	r, err := record.Decode(value)
	if err != nil {
		return 0, err
	}
	switch r.Message {
	case record.FeatureLevel:
		i.level = int16(r.Int("FeatureLevel"))
	case record.ClusterID:
		i.clusterID = r.Text("ClusterId")
	case record.ProducerIds:
		op = r.Int("NextProducerId")
	default:
		return 0, fmt.Errorf("nobody writes a %s", r.Message.Name)
	}
	i.records++
	i.hash.bytes(value)
	return op, nil
}

// opRecord returns the record that a client's append writes.
func opRecord(op int64) []byte {
	r := record.New(record.ProducerIds, 0)
	r.SetInt("NextProducerId", op)
	value, err := r.AppendValue(nil)
	if err != nil {
		panic(err)
	}
	return value
}

// bootstrap returns the first records of a log. Levels below clusterIDLevel have no id.
func bootstrap(level int16, clusterID string) [][]byte {
	values := [][]byte{snapshot.FeatureLevel("metadata.version", level)}
	if level >= clusterIDLevel {
		values = append(values, snapshot.ClusterID(clusterID))
	}
	return values
}

// write writes the image as a snapshot. A ProducerIds record holds its count and hash.
func (i image) write(w io.Writer, header snapshot.Header) error {
	out, err := snapshot.NewWriter(w, header)
	if err != nil {
		return err
	}
	var values [][]byte
	if i.level > 0 {
		values = bootstrap(i.level, i.clusterID)
	}
	r := record.New(record.ProducerIds, 0)
	r.SetInt("BrokerEpoch", int64(i.hash))
	r.SetInt("NextProducerId", i.records)
	value, err := r.AppendValue(nil)
	if err != nil {
		return err
	}
	return errors.Join(out.Append(append(values, value)...), out.Close())
}

// readImage reads a snapshot.
func readImage(r io.Reader, name string) (image, error) {
	in, err := snapshot.NewReader(r, name)
	if err != nil {
		return image{}, err
	}
	var i image
	for value, err := range in.Records() {
		if err != nil {
			return image{}, err
		}
		r, err := record.Decode(value.Value)
		if err != nil {
			return image{}, err
		}
		switch r.Message {
		case record.FeatureLevel:
			i.level = int16(r.Int("FeatureLevel"))
		case record.ClusterID:
			i.clusterID = r.Text("ClusterId")
		case record.ProducerIds:
			i.records, i.hash = r.Int("NextProducerId"), trace(r.Int("BrokerEpoch"))
		}
	}
	return i, nil
}

// header returns the header of a snapshot.
func header(s raft.Snapshot, appendTime int64) snapshot.Header {
	return snapshot.Header{
		LeaderEpoch:          int32(s.ID.Epoch),
		AppendTime:           appendTime,
		LastContainedLogTime: s.LastContainedLogTime,
		KRaftVersion:         s.KRaftVersion,
		Voters:               s.Voters,
	}
}
