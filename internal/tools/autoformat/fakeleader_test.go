package autoformat

import (
	"bytes"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/testing/nodetest"
)

// fakeLeader is a controller that leads the voters 1 to 3. Its log is a snapshot of image, and one more record.
type fakeLeader struct {
	raft.LeaderView
	clusterID string
	image     *metadata.Image
	voters    []raft.Voter // nil in a static quorum
	last      record.Entry
	fetching  []raft.NodeID // the voters that are up and caught up

	// These may be nil. refuses returns the error for a request, and describes changes a description of the quorum.
	refuses   func(kmsg.Request) *kerr.Error
	describes func(*raft.DescribeQuorumResponse)
}

// imageAt returns the metadata of a cluster without brokers.
func imageAt(t *testing.T, release string) *metadata.Image {
	level, err := features.ParseVersion(release, false)
	must(t, err)
	image := metadata.NewImage()
	must(t, image.Replay(&record.FeatureLevel{Name: features.MetadataVersionName, FeatureLevel: int16(level)}, 0))
	if level.SupportsClusterID() {
		must(t, image.Replay(&record.ClusterID{ClusterID: testCluster}, 1))
	}
	return image
}

// startLeader starts node 2 at n2:9093, as the leader of a dynamic quorum. The test may change it until the first run.
func (m *machine) startLeader() *fakeLeader {
	l := &fakeLeader{
		LeaderView: raft.LeaderView{LeaderID: 2, Epoch: 1, Endpoint: raft.Endpoint{Host: "n2", Port: 9093}},
		clusterID:  testCluster,
		image:      imageAt(m.t, "4.4"),
		voters:     dynamicVoters(1, 2, 3),
		last:       noOp,
		fetching:   []raft.NodeID{2, 3},
	}
	m.startPeer("n2:9093", l.respond)
	return l
}

// refuse makes the leader refuse the requests of a kind, after it has served some of them.
func (l *fakeLeader) refuse(key kmsg.Key, served int32, err *kerr.Error) {
	var count atomic.Int32
	l.refuses = func(q kmsg.Request) *kerr.Error {
		if q.Key() != key.Int16() {
			return nil
		}
		if count.Add(1) <= served {
			return nil
		}
		return err
	}
}

// controllerVersions returns the response of a controller to ApiVersions.
func controllerVersions(level features.MetadataVersion) kmsg.Response {
	r := nodetest.VersionsResponse(true, map[string][3]int16{features.MetadataVersionName: {1, 30, int16(level)}})
	for key, newest := range map[kmsg.Key]int16{kmsg.Fetch: 17, kmsg.FetchSnapshot: 1, kmsg.DescribeQuorum: 2} {
		r.ApiKeys = append(r.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MaxVersion: newest})
	}
	return r
}

func (l *fakeLeader) respond(q kmsg.Request) kmsg.Response {
	if l.refuses != nil {
		if err := l.refuses(q); err != nil {
			return errorcode.Response(q, err.Code, "")
		}
	}
	switch q := q.(type) {
	case *kmsg.DescribeClusterRequest:
		return &kmsg.DescribeClusterResponse{ClusterID: l.clusterID}
	case *kmsg.DescribeQuorumRequest:
		return raftrpc.EncodeResponse(q, l.describe(), nil, func(at raft.Millis) int64 { return int64(at) })
	case *kmsg.FetchRequest:
		return l.fetch(q)
	case *kmsg.FetchSnapshotRequest:
		return l.fetchSnapshot(q)
	}
	return controllerVersions(l.image.MetadataVersion())
}

func (l *fakeLeader) fetch(q *kmsg.FetchRequest) kmsg.Response {
	r := &raft.FetchResponse{LeaderView: l.LeaderView, HighWatermark: 101}
	var records []byte
	switch offset := q.Topics[0].Partitions[0].FetchOffset; {
	case q.ClusterID != nil && *q.ClusterID != l.clusterID:
		r.Code = raft.InconsistentClusterID
	case offset == 0:
		r.SnapshotID = &raft.SnapshotID{EndOffset: 100, Epoch: 1}
	case offset == 100:
		records = batchesAt(100, l.last)
	}
	return raftrpc.EncodeResponse(q, r, records, nil)
}

func (l *fakeLeader) fetchSnapshot(q kmsg.Request) kmsg.Response {
	header := snapshot.Header{LeaderEpoch: 1, Voters: l.voters}
	if l.voters != nil {
		header.KRaftVersion = 1
	}
	var file bytes.Buffer
	if err := snapshot.Write(&file, header, l.image.WriteSnapshot); err != nil {
		panic(err)
	}
	r := &raft.FetchSnapshotResponse{LeaderView: l.LeaderView, SizeBytes: int64(file.Len())}
	return raftrpc.EncodeResponse(q, r, file.Bytes(), nil)
}

func (l *fakeLeader) describe() *raft.DescribeQuorumResponse {
	r := &raft.DescribeQuorumResponse{LeaderID: l.LeaderID, Epoch: l.Epoch, HighWatermark: 101}
	for id := raft.NodeID(1); id <= 3; id++ {
		voter := raft.ReplicaState{Key: raft.ReplicaKey{NodeID: id}, LastFetch: 1}
		if slices.Contains(l.fetching, id) {
			voter.LogEnd = r.HighWatermark
			voter.LastFetch = raft.Millis(time.Now().UnixMilli())
			voter.LastCaughtUp = voter.LastFetch
		}
		r.Voters = append(r.Voters, voter)
	}
	if l.describes != nil {
		l.describes(r)
	}
	return r
}
