package apis_test

import (
	"testing"

	"kstorage/internal/testing/oracle"
)

// TestAccessToControllers: users with different rights get the answers that a controller of Apache Kafka 4.4.0 gave.
// TestAccess in interop/kafkacontroller makes the recording, with -record.
func TestAccessToControllers(t *testing.T) {
	m, err := oracle.ReadMatrix("testdata/access-controller.txt")
	if err != nil {
		t.Fatal(err)
	}
	if err := m.Compare(); err != nil {
		t.Error(err)
	}
}

// TestAccessToBrokers is the same for brokers. TestRightsAtBrokers in interop makes the recording, with -record-rights.
func TestAccessToBrokers(t *testing.T) {
	m, err := oracle.ReadMatrix("testdata/access-broker.txt")
	if err != nil {
		t.Fatal(err)
	}
	if err := m.CompareBroker(); err != nil {
		t.Error(err)
	}
}
