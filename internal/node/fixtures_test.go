package node

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"github.com/google/uuid"

	"kstorage/internal/kafkaid"
	"kstorage/internal/snapshot"
)

const (
	clusterA = "Wq9rPWnzQ4uv0sRyMKXc1w"
	dirA     = "IPSRFnY5RtqEmJV5clXmdA"
	dirB     = "JEXY6aqzQY-32P5TStzaFg"
)

func dirID(text string) uuid.UUID {
	id, err := kafkaid.Parse(text)
	if err != nil {
		panic(err)
	}
	return id
}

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
