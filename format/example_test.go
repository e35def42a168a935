package format_test

import (
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/format"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// Format a new cluster's only controller, then read its feature levels from the checkpoint.
func Example() {
	dir, err := os.MkdirTemp("", "kafka")
	check(err)
	defer os.RemoveAll(dir)
	options, err := format.ReadOptions("testdata/server.properties")
	check(err)
	options.LogDirs = []string{dir} // instead of log.dirs
	options.ClusterID = new("Wq9rPWnzQ4uv0sRyMKXc1w")
	options.Standalone = true
	plan, err := format.New(options)
	check(err)
	check(plan.Apply())
	f, err := os.Open(filepath.Join(dir, checkpoint.MetadataDir, checkpoint.ZeroName))
	check(err)
	defer f.Close()
	b, err := checkpoint.Read(f, f.Name())
	check(err)
	for _, level := range b.Features {
		fmt.Println(level)
	}
	// Output:
	// metadata.version=33 (4.4-IV2)
	// eligible.leader.replicas.version=1
	// group.version=1
	// share.version=2
	// streams.version=1
	// transaction.version=2
}

// Format a broker before each of its starts. Only the first run writes anything.
func Example_broker() {
	dir, err := os.MkdirTemp("", "kafka")
	check(err)
	defer os.RemoveAll(dir)
	options, err := format.ReadOptions("testdata/broker.properties")
	check(err)
	options.LogDirs = []string{dir} // instead of log.dirs
	options.ClusterID = new("Wq9rPWnzQ4uv0sRyMKXc1w")
	options.IgnoreFormatted = true
	for range 2 {
		plan, err := format.New(options)
		check(err)
		for _, warning := range plan.Warnings {
			log.Print(warning)
		}
		check(plan.Apply())
		fmt.Printf("%d new, %d formatted already\n", len(plan.Format), len(plan.Formatted))
	}
	// Output:
	// 1 new, 0 formatted already
	// 0 new, 1 formatted already
}

// Format a controller that runs Kafka 4.0. It gets the levels of that release, in the file that the release reads.
func Example_kafka40() {
	dir, err := os.MkdirTemp("", "kafka")
	check(err)
	defer os.RemoveAll(dir)
	options, err := format.ReadOptions("testdata/server.properties")
	check(err)
	options.LogDirs = []string{dir} // instead of log.dirs
	options.ClusterID = new("Wq9rPWnzQ4uv0sRyMKXc1w")
	options.Standalone = true
	options.Server, err = features.ParseRelease("4.0.1")
	check(err)
	plan, err := format.New(options)
	check(err)
	check(plan.Apply())
	fmt.Println(plan.MetadataVersion)
	files, err := os.ReadDir(dir)
	check(err)
	for _, file := range files {
		fmt.Println(file.Name())
	}
	// Output:
	// 4.0-IV3
	// __cluster_metadata-0
	// bootstrap.checkpoint
	// meta.properties
}

// Tell refusals apart by their rules, and not by their texts. This controller lacks an option for its first voters.
func ExampleRefusal() {
	dir, err := os.MkdirTemp("", "kafka")
	check(err)
	defer os.RemoveAll(dir)
	options, err := format.ReadOptions("testdata/server.properties")
	check(err)
	options.LogDirs = []string{dir} // instead of log.dirs
	options.ClusterID = new("Wq9rPWnzQ4uv0sRyMKXc1w")
	_, err = format.New(options)
	refusal, isRefused := errors.AsType[*format.Refusal](err)
	switch {
	case !isRefused:
		check(err)
	case refusal.Rule == format.NoFirstVoters:
		fmt.Println("Does this controller start a new cluster, or join one?")
	default:
		fmt.Println(refusal.Reason)
		fmt.Println(refusal.Hint)
	}
	// Output:
	// Does this controller start a new cluster, or join one?
}
