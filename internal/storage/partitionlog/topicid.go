package partitionlog

import (
	"strings"

	"github.com/google/uuid"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/evidence"
	"kstorage/internal/base/kafkaid"
)

// TopicID reads the topic id in the directory of a partition.
func TopicID(fsys disk.FS, path string) evidence.Value[uuid.UUID] {
	file := disk.Join(path, TopicIDName)
	content, err := fsys.ReadFile(file)
	if err != nil {
		return evidence.Missing[uuid.UUID]("%v", err)
	}
	_, text, _ := strings.Cut(string(content), "topic_id:")
	id, err := kafkaid.Parse(strings.TrimSpace(text))
	if err != nil {
		return evidence.Missing[uuid.UUID]("%s: %v", file, err)
	}
	return evidence.Of(id)
}

// EncodeTopicID returns the content of the file TopicIDName, byte for byte as Kafka writes it.
func EncodeTopicID(id uuid.UUID) []byte { return []byte("version: 0\ntopic_id: " + kafkaid.String(id)) }
