//go:build interop

package interop

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// manySnapshots has settings that make a controller write a record every 50 ms, and each node two snapshots a second.
// With more records, a broker on a busy machine would never catch up.
var manySnapshots = []string{"metadata.max.idle.interval.ms=50", "metadata.log.max.record.bytes.between.snapshots=600"}

// snapshots returns the paths of the snapshots of n, in ascending order, without the zero checkpoint.
func snapshots(t *testing.T, n *node) []string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(n.metadataDir(), "*.checkpoint"))
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(paths, func(p string) bool {
		return strings.HasPrefix(filepath.Base(p), "00000000000000000000-")
	})
}

// waitSnapshots waits until n has count more snapshots than now.
func waitSnapshots(t *testing.T, n *node, count int) {
	t.Helper()
	old := ""
	if paths := snapshots(t, n); len(paths) > 0 {
		old = slices.Max(paths)
	}
	eventually(t, fmt.Sprintf("%d snapshots of node %d", count, n.id), func() error {
		paths := snapshots(t, n)
		if newer := slices.DeleteFunc(slices.Clone(paths), func(p string) bool { return p <= old }); len(newer) < count {
			return fmt.Errorf("%q", paths)
		}
		return nil
	})
}

// waitSnapshotOfAll waits until n has a snapshot of everything that the leader's log has now.
func waitSnapshotOfAll(t *testing.T, n *node, controllers ...*node) {
	t.Helper()
	q := waitQuorum(t, "a leader", controllers, anyLeader)
	leader, _ := q.replica(q.leader)
	eventually(t, fmt.Sprintf("a snapshot of node %d up to offset %d", n.id, leader.end), func() error {
		paths := snapshots(t, n)
		if len(paths) == 0 {
			return errors.New("there is none")
		}
		digits, _, _ := strings.Cut(filepath.Base(slices.Max(paths)), "-")
		end, err := strconv.ParseInt(digits, 10, 64)
		if err == nil && end < leader.end {
			err = fmt.Errorf("it ends at %d", end)
		}
		return err
	})
}

// TestKafkaReadsStarted reads the logs and snapshots of kstorage nodes with DumpLogSegments, at each level: the logs
// while the nodes run, and all files after the nodes were killed.
func TestKafkaReadsStarted(t *testing.T) {
	t.Parallel()
	for _, level := range levels {
		t.Run(level, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			controller := newNode(t, dir, 1, "controller", []string{"d1"}, manySnapshots...)
			broker := newNode(t, dir, 2, "broker", []string{"d1", "d2"}, manySnapshots...).plaintext()
			observer := newNode(t, dir, 3, "controller", []string{"d1"}, manySnapshots...)
			quorum := bootstrapServers(controller)
			byKstorage.format(t, controller.write(t, quorum), slices.Concat([]string{"-r", level, "-s"}, scram)...)
			byKstorage.format(t, broker.write(t, quorum), "-r", level)
			byKstorage.format(t, observer.write(t, quorum), "-r", level, "-N")
			nodes := []*node{controller, broker, observer}
			servers := startAll(t, ofKstorage, controller, broker)
			stopInOrder(t, promptStopTimeout, servers[1]) // this writes records, too
			waitSnapshots(t, controller, 1)
			servers = append(servers, startAll(t, ofKstorage, observer)...)
			if len(snapshots(t, observer)) == 0 {
				t.Error("the observer should have fetched a snapshot")
			}
			for _, n := range []*node{controller, observer} {
				waitSnapshots(t, n, 2)
				segments, err := filepath.Glob(filepath.Join(n.metadataDir(), "*.log"))
				if err != nil || len(segments) == 0 {
					t.Fatalf("segments %q, %v", segments, err)
				}
				kafkaDump(t, segments[len(segments)-1]) // while the node writes to it
			}
			killServers(servers...)

			checkInfo(t, nodes...)
			types := map[string]int{}
			for _, n := range nodes {
				maps.Copy(types, checkDumps(t, n))
			}
			want := []string{
				"LeaderChange v0", "KRaftVersion v0", "KRaftVoters v0", "SnapshotHeader v0", "SnapshotFooter v0",
				"FEATURE_LEVEL_RECORD v0", "NO_OP_RECORD v0", "USER_SCRAM_CREDENTIAL_RECORD v0",
				"REGISTER_CONTROLLER_RECORD v0", "BROKER_REGISTRATION_CHANGE_RECORD v0",
			}
			if level == "4.4-IV2" {
				want = append(want, "REGISTER_BROKER_RECORD v4", "BROKER_REGISTRATION_CHANGE_RECORD v3")
			}
			for _, kind := range want {
				if types[kind] == 0 {
					t.Errorf("no %s was written, only %v", kind, types)
				}
			}
		})
	}
}
