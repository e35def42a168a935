package features_test

import (
	"fmt"
	"log"

	"kstorage/features"
)

// List the feature levels of a new cluster of Kafka 4.1.
func Example() {
	version, err := features.ParseVersion("4.1", false)
	if err != nil {
		log.Fatal(err)
	}
	for _, level := range features.Mapping(version) {
		fmt.Println(level)
	}
	// Output:
	// metadata.version=27 (4.1-IV1)
	// kraft.version=1
	// transaction.version=2
	// group.version=1
	// eligible.leader.replicas.version=1
	// share.version=0
	// streams.version=0
}

// Plan an upgrade to the levels of Kafka 4.1: find the levels that rise, and the servers that do not support them yet.
func Example_planUpgrade() {
	finalized := map[string]int16{ // as the cluster reports them; a feature that it omits is at level 0
		"metadata.version": 25, "kraft.version": 1, "transaction.version": 2, "group.version": 1,
	}
	oldestServer, err := features.ParseRelease("4.0.1")
	if err != nil {
		log.Fatal(err)
	}
	target, err := features.ParseVersion("4.1", false)
	if err != nil {
		log.Fatal(err)
	}
	for _, wanted := range features.Mapping(target) {
		current := features.Level{Name: wanted.Name, Level: finalized[wanted.Name]}
		switch {
		case current.Includes(wanted): // the numbers of metadata.version alone do not show that
		case oldestServer.Supports(wanted, false):
			fmt.Printf("raise to %v\n", wanted)
		default:
			fmt.Printf("upgrade the servers of Kafka %v, then raise to %v\n", oldestServer, wanted)
		}
	}
	// Output:
	// upgrade the servers of Kafka 4.0, then raise to metadata.version=27 (4.1-IV1)
	// raise to eligible.leader.replicas.version=1
}
