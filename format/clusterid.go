package format

import (
	"crypto/rand"

	"kstorage/internal/base/kafkaid"
)

// NewClusterID returns a random id for a new cluster, as kafka-storage random-uuid does.
func NewClusterID() string {
	id, _ := kafkaid.New(rand.Reader) // that reader never fails
	return kafkaid.String(id)
}
