package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/metadata"
	"kstorage/internal/raft"
	"kstorage/internal/record"
	"kstorage/internal/replica"
	"kstorage/internal/snapshot"
	"kstorage/internal/wire"
)

const (
	clusterA = "Wq9rPWnzQ4uv0sRyMKXc1w"
	dirA     = "IPSRFnY5RtqEmJV5clXmdA"
)

// metaProperties is a file of node 1; "" stands for what it lacks.
func metaProperties(version int, clusterID, directoryID string) string {
	text := fmt.Sprintf("version=%d\nnode.id=1\n", version)
	if clusterID != "" {
		text += "cluster.id=" + clusterID + "\n"
	}
	if directoryID != "" {
		text += "directory.id=" + directoryID + "\n"
	}
	return text
}

// snapshotFile is the content of a snapshot with records.
func snapshotFile(t *testing.T, records ...[]byte) string {
	t.Helper()
	var b bytes.Buffer
	w, err := snapshot.NewWriter(&b, snapshot.Header{KRaftVersion: 1})
	if err == nil {
		err = errors.Join(w.Append(records...), w.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// handlerFunc responds as an active controller does.
type handlerFunc func(ctx context.Context, q kmsg.Request) kmsg.Response

func (f handlerFunc) Handle(ctx context.Context, r *wire.Request) kmsg.Response {
	return f(ctx, r.Body)
}

// viewOf serves f as the active controller, and returns the view of a node that has caught up with it.
func viewOf(t *testing.T, f handlerFunc) replica.View {
	t.Helper()
	address := netip.MustParseAddrPort(listenWith(t, f))
	at := raft.Endpoint{Listener: "CONTROLLER", Host: address.Addr().String(), Port: address.Port()}
	return replica.View{
		Leader: raft.LeaderChanged{LeaderID: 9, Epoch: 3, Endpoint: at}, ClusterID: clusterA, CaughtUp: true,
		Image: imageOf(t),
	}
}

// imageOf returns the image of a cluster at the newest level, with these records.
func imageOf(t *testing.T, records ...record.Record) *metadata.Image {
	t.Helper()
	image := metadata.NewImage()
	for _, r := range append(records, finalized(features.MetadataVersionName, int16(features.KIP1262))) {
		if err := image.Replay(r, image.Offset+1); err != nil {
			t.Fatal(err)
		}
	}
	return image
}
