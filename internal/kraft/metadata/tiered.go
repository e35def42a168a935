package metadata

import (
	"strings"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/javatext"
	"kstorage/internal/config"
)

// RemoteMetadataTopic is where Kafka lists the remote segments of all topics by default. KIP-405.
const RemoteMetadataTopic = "__remote_log_metadata"

const tieredKey = "remote.storage.enable"

// IsTiered finds out whether a topic may have segments in remote storage. A view of LoadBrokerView knows that only of
// the topics that it was loaded for.
func (v BrokerView) IsTiered(topic string) evidence.Fact {
	if v.isPartial && !v.topics[topic] {
		return evidence.Unknown("the configuration of %s was not read", topic)
	}
	value, _ := v.image.Config(config.OfTopic, topic, tieredKey)
	return evidence.Is(strings.EqualFold(javatext.Trim(value), "true"))
}

// RemoteMetadataPartitions counts the partitions of RemoteMetadataTopic on all brokers.
func (v BrokerView) RemoteMetadataPartitions() int {
	topic, _ := v.image.TopicByName(RemoteMetadataTopic)
	return topic.Partitions
}
