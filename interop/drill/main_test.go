//go:build interop && linux

// Package drill tests our advice. A cluster of real Kafka has an accident, and an operator repairs it with nothing but
// the commands that the tools print, and the lines of the manual that they point to. In the end, a consumer must read
// every acknowledged record that a surviving disk had, each partition must have a leader, and all voters must be back.
//
// The operator has no Java tools, and waits only where a text says so. A printed line is pasted at once, late or twice,
// or is interrupted first. Copies are throttled. Each partition must end with its old replicas, or its move's target.
//
// The clusters are those of production: three replicas, min.insync.replicas=2, and services that run
// --auto before each start. A seed chooses the shape of the cluster, the accident and the order of the repairs.
//
//	go test -tags interop -count=1 -v ./interop/drill                                           the commonest cluster
//	INTEROP_ALL=1 go test -tags interop -count=1 -v ./interop/drill -run TestDrill -seed=7 -seeds=1    one seed
//
// With -artifacts, the logs of the nodes and the operator's transcript are kept. The variables of package interop
// apply, except INTEROP_KAFKA.
//
// For each drill, the test program runs itself again in new network, mount and PID namespaces. So the machines have the
// names and paths of the manual, a lost one can drop packets, and all processes end with the drill. Namespaces need
// root. Where they cannot be created, the tests are skipped.
package drill

import (
	"fmt"
	"os"
	"testing"

	"kstorage/internal/testing/programs"
	"kstorage/interop/kafkajars"
	"kstorage/interop/namespaces"
)

// The outer process passes these to the one in the namespaces.
var (
	program = os.Getenv("DRILL_PROGRAM") // the path of kstorage
	jars    = os.Getenv("DRILL_JARS")    // the directory with the jars of the drill's release
	scratch = os.Getenv("DRILL_SCRATCH") // a temporary directory
	logs    = os.Getenv("DRILL_LOGS")    // the directory for the logs
)

func inNamespaces() bool { return namespaces.Inside() }

// runInNamespaces runs the test in a process with its own namespaces, and reports that result.
func runInNamespaces(t *testing.T, p plan) {
	namespaces.Require(t)
	t.Parallel()
	dir := t.TempDir()
	kafka, err := kafkajars.Version("../pom.xml", p.release) // the namespaces have no route to Maven's repository
	if err != nil {
		t.Fatal(err)
	}
	kstorage := os.Getenv("INTEROP_KSTORAGE")
	if kstorage == "" {
		kstorage, err = programs.BuildShipped(dir, "kstorage")
	}
	if err != nil {
		t.Fatal(err)
	}

	cmd := namespaces.TestCommand(t, fmt.Sprint("-seed=", p.seed), "-seeds=1")
	cmd.Env = append(cmd.Env,
		"DRILL_PROGRAM="+kstorage, "DRILL_JARS="+kafka, "DRILL_SCRATCH="+dir, "DRILL_LOGS="+t.ArtifactDir())
	namespaces.RequirePass(t, cmd)
}
