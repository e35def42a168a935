package raftrpc

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/raft"
)

// ApiVersions (KIP-511, KIP-584) as the client sends it: first on each connection, and when the core probes a node that
// wants to become a voter.

// Software is the client software name that kstorage's nodes and tools send.
const Software = "kstorage"

// NewApiVersionsRequest returns the request without a cluster id and a node id, as Kafka's nodes send it.
func NewApiVersionsRequest() *kmsg.ApiVersionsRequest {
	q := kmsg.NewPtrApiVersionsRequest()
	q.ClientSoftwareName, q.ClientSoftwareVersion = Software, "1"
	return q
}

func decodeApiVersionsResponse(r *kmsg.ApiVersionsResponse) raft.Response {
	out := &raft.ApiVersionsResponse{Code: raft.Code(r.ErrorCode)}
	for _, f := range r.SupportedFeatures {
		switch f.Name {
		case features.KRaftVersionName:
			out.HasKRaftVersion, out.MinKRaftVersion, out.MaxKRaftVersion = true, f.MinVersion, f.MaxVersion
		case features.MetadataVersionName:
			out.MinMetadataVersion, out.MaxMetadataVersion = f.MinVersion, f.MaxVersion
		case features.ClusterIDName:
			out.MaxClusterIDLevel = maxClusterIDLevel(features.Range{Name: f.Name, Max: f.MaxVersion})
		}
	}
	return out
}

// maxClusterIDLevel returns the highest metadata.version that a range of features.ClusterIDName announces, or 0.
func maxClusterIDLevel(announced features.Range) (highest int16) {
	for _, v := range features.Versions() {
		level := features.Level{Name: features.MetadataVersionName, Level: int16(v)}
		if features.Supports([]features.Range{announced}, level) {
			highest = level.Level
		}
	}
	return highest
}
