package apis_test

import (
	"testing"

	"kstorage/internal/testing/oracle"
)

// TestAccessToControllers: users with different ACLs get the responses that a Kafka 4.4.0 controller gave.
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

// TestAccessToBrokers is the same for brokers. The first line of the recording names the interop test that makes it.
func TestAccessToBrokers(t *testing.T) {
	m, err := oracle.ReadMatrix("testdata/access-broker.txt")
	if err != nil {
		t.Fatal(err)
	}
	if err := m.CompareBroker(); err != nil {
		t.Error(err)
	}
}
