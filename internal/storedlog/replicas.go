package storedlog

import (
	"errors"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/internal/disk"
	"kstorage/internal/metadata"
	"kstorage/internal/record"
)

// Unsupported reports whether the log is intact, but has a metadata.version or a record that this release does not
// know.
func (c *Copy) Unsupported() bool {
	if c.Corrupt {
		return false
	}
	if errors.As(c.ReplayErr, new(*features.UnknownLevelError)) {
		return true
	}
	undecodable, ok := errors.AsType[*record.CorruptError](c.ReplayErr)
	return ok && undecodable.Unknown
}

// ReadReplicas returns an image with only the brokers, topics and partitions of a copy that is Unsupported. The image
// lacks the records whose layout is unknown, so it cannot prove that a broker has no further replicas. It fails if the
// records contradict each other.
func (c *Copy) ReadReplicas(fsys disk.FS) (*metadata.Image, error) {
	files, err := List(fsys, disk.Join(c.Path, checkpoint.MetadataDir))
	if err != nil {
		return nil, err
	}
	image := metadata.NewImage()
	replay := func(from int64, paths []string) error {
		scan := Scan{Skip: SkipAll, From: from, Types: []*record.Message{ // Read has found the files intact
			record.RegisterBrokerMessage, record.UnregisterBrokerMessage, record.BrokerRegistrationChangeMessage,
			record.TopicMessage, record.RemoveTopicMessage, record.PartitionMessage, record.PartitionChangeMessage,
		}}
		for r := range scan.Files(fsys, paths...) {
			if err := image.Replay(r, image.Offset+1); err != nil {
				return err
			}
		}
		return nil
	}
	if err := replay(0, files.Snapshots[max(len(files.Snapshots)-1, 0):]); err != nil {
		return nil, err
	}
	if err := replay(files.SnapshotEnd, files.Tail); err != nil {
		return nil, err
	}
	return image, nil
}
