package wire

import (
	"regexp"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/raft"
)

// MaxApiVersions is the newest version of ApiVersions that a Server supports. The oldest is 0.
const MaxApiVersions = 5

// VersionInfo is the content of a node's ApiVersions responses, besides its APIs.
type VersionInfo struct {
	SupportedFeatures []features.Range
	FinalizedFeatures []features.Level // of the cluster; level 0 is left out
	FinalizedEpoch    int64            // of the finalized features; -1 while none are known
	// ClusterID and NodeID must match the ids in a request that has them (KIP-1242). If ClusterID is "", as on controller
	// listeners, any ids are accepted.
	ClusterID string
	NodeID    int32
}

// softwareName is what KIP-511 allows as the name and the version of a client's software.
var softwareName = regexp.MustCompile(`^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$`)

// unknownApiVersions returns the response to an unsupported version of ApiVersions. It has version 0, which every
// client can read, and the supported range (KIP-511).
func unknownApiVersions() *kmsg.ApiVersionsResponse {
	r := kmsg.NewPtrApiVersionsResponse()
	r.ErrorCode = int16(raft.UnsupportedVersion)
	r.ApiKeys = []kmsg.ApiVersionsResponseApiKey{{ApiKey: int16(kmsg.ApiVersions), MaxVersion: MaxApiVersions}}
	return r
}

// apiVersionsResponse returns the response to q, whose version is supported.
func apiVersionsResponse(
	q *kmsg.ApiVersionsRequest, apis []kmsg.ApiVersionsResponseApiKey, info VersionInfo,
) *kmsg.ApiVersionsResponse {
	r := kmsg.NewPtrApiVersionsResponse()
	r.Version = q.Version
	r.ErrorCode = int16(checkApiVersions(q, info))
	if r.ErrorCode != 0 {
		return r
	}
	r.ApiKeys = apis
	for _, f := range info.SupportedFeatures {
		// Clients of version 3 and below treat a minimum of 0 as an error (KAFKA-17011).
		if q.Version < 4 && f.Min == 0 {
			continue
		}
		r.SupportedFeatures = append(r.SupportedFeatures, kmsg.ApiVersionsResponseSupportedFeature{
			Name: f.Name, MinVersion: f.Min, MaxVersion: f.Max,
		})
	}
	r.FinalizedFeaturesEpoch = info.FinalizedEpoch
	for _, f := range info.FinalizedFeatures {
		if f.Level != 0 {
			r.FinalizedFeatures = append(r.FinalizedFeatures, kmsg.ApiVersionsResponseFinalizedFeature{
				Name: f.Name, MinVersionLevel: f.Level, MaxVersionLevel: f.Level,
			})
		}
	}
	return r
}

// checkApiVersions returns the error code of the response to q, or NoError.
func checkApiVersions(q *kmsg.ApiVersionsRequest, info VersionInfo) raft.Code {
	named := softwareName.MatchString(q.ClientSoftwareName) && softwareName.MatchString(q.ClientSoftwareVersion)
	if q.Version >= 3 && !named {
		return raft.InvalidRequest
	}
	if (q.ClusterID == nil) != (q.NodeID == -1) {
		return raft.InvalidRequest
	}
	if q.ClusterID != nil && info.ClusterID != "" && (*q.ClusterID != info.ClusterID || q.NodeID != info.NodeID) {
		return raft.Code(kerr.RebootstrapRequired.Code)
	}
	return raft.NoError
}
