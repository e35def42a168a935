package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/kraft/wire"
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
