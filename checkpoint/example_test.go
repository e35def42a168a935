package checkpoint_test

import (
	"bytes"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"time"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/format"
)

// Read the voters and the feature levels with which a controller was formatted.
func Example() {
	const metadataLogDir = "testdata" // metadata.log.dir of the controller
	f, err := os.Open(filepath.Join(metadataLogDir, checkpoint.MetadataDir, checkpoint.ZeroName))
	if err != nil {
		log.Fatal(err)
	}
	defer f.Close()
	b, err := checkpoint.Read(f, f.Name())
	if err != nil {
		log.Fatal(err)
	}
	for _, v := range b.Voters {
		fmt.Printf("voter %d at %s:%d, directory %v\n", v.NodeID, v.Endpoints[0].Host, v.Endpoints[0].Port, v.DirectoryID)
	}
	for _, level := range b.Features {
		fmt.Println(level)
	}
	// Output:
	// voter 1 at localhost:21093, directory JEXY6aqzQY-32P5TStzaFg
	// voter 2 at localhost:21094, directory MvDxzVmcRsaTz33bUuRU6A
	// voter 3 at example.com:21095, directory 07R5amHmR32VDA6jHkGbTA
	// metadata.version=33 (4.4-IV2)
	// eligible.leader.replicas.version=1
	// group.version=1
	// share.version=2
	// streams.version=1
	// transaction.version=2
}

// Write the zero checkpoint of a cluster with one voter, and read it back.
func ExampleWriter() {
	voters, err := format.ParseInitialControllers("1@localhost:9093:JEXY6aqzQY-32P5TStzaFg", "CONTROLLER")
	if err != nil {
		log.Fatal(err)
	}
	var file bytes.Buffer
	now := time.Now().UnixMilli()
	w, err := checkpoint.NewWriter(&file, checkpoint.Header{
		AppendTime: now, LastContainedLogTime: now, KRaftVersion: 1, Voters: voters,
	})
	if err != nil {
		log.Fatal(err)
	}
	if err := w.Append(checkpoint.FeatureLevel(features.MetadataVersionName, int16(features.Baseline))); err != nil {
		log.Fatal(err)
	}
	if err := w.Close(); err != nil {
		log.Fatal(err)
	}

	b, err := checkpoint.Read(&file, checkpoint.ZeroName)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(b.Voters[0].Endpoints, b.Features)
	// Output: [{CONTROLLER localhost 9093}] [metadata.version=33 (4.4-IV2)]
}
