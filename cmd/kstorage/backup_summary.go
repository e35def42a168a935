package main

import (
	"cmp"
	"fmt"
	"time"

	"kstorage/internal/base/nullable"
	"kstorage/internal/storage/storedlog"
)

// backupSummary is what backup and check report about a file.
type backupSummary struct {
	File            string  `json:"file"`
	ClusterID       *string `json:"clusterId"`
	LastMillis      int64   `json:"lastMillis"` // when the last record was written, since the Unix epoch
	MetadataVersion string  `json:"metadataVersion"`
	Topics          int     `json:"topics"`
	Partitions      int     `json:"partitions"`
}

func summarizeBackup(path string, b storedlog.Snapshot) backupSummary {
	topics, partitions := b.Image.Topics()
	return backupSummary{
		File:            path,
		ClusterID:       nullable.NullIfEmpty(b.Header.ClusterID),
		LastMillis:      b.Header.LastContainedLogTime,
		MetadataVersion: b.Image.MetadataVersion().String(),
		Topics:          topics,
		Partitions:      partitions,
	}
}

func (s *session) backupText(b backupSummary) string {
	clusterID := cmp.Or(nullable.EmptyIfNull(b.ClusterID), "unknown")
	asOf := time.UnixMilli(b.LastMillis).UTC().Format(time.RFC3339)
	line := fmt.Sprintf("%s: cluster %s as of %s, metadata.version=%s, topics=%d, partitions=%d",
		b.File, clusterID, asOf, b.MetadataVersion, b.Topics, b.Partitions)
	return s.Field(line) + "\n"
}
