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

// IsTiered reports whether a topic may have segments in remote storage.
func (i *Image) IsTiered(topic string) bool {
	value, _ := i.Config(config.OfTopic, topic, tieredKey)
	return strings.EqualFold(javatext.Trim(value), "true")
}

// IsTiered is that of Image. A view of LoadBrokerView knows it only of the topics that it was loaded for.
func (v BrokerView) IsTiered(topic string) evidence.Fact {
	if v.isPartial && !v.topics[topic] {
		return evidence.Unknown("the configuration of %s was not read", topic)
	}
	return evidence.Is(v.image.IsTiered(topic))
}

// RemoteMetadataPartitions counts the partitions of RemoteMetadataTopic on all brokers.
func (v BrokerView) RemoteMetadataPartitions() int {
	topic, _ := v.image.TopicByName(RemoteMetadataTopic)
	return topic.Partitions
}
