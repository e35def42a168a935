//go:build bench && linux

package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"kstorage/checkpoint"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
)

// With Kafka's defaults, an idle cluster writes a no-op every half second and a snapshot every hour. Retention keeps
// them for a week, and then deletes the first segment, which has the records of the bootstrap.
const (
	noOpInterval    = 500 * time.Millisecond
	noOpsPerHour    = int64(time.Hour / noOpInterval)
	noOpsOfOldLog   = 7*24*noOpsPerHour - noOpsPerHour/2 // the newest snapshot is half an hour old
	maxCostOfOldLog = 1.3                                // times the cost with the first segment

	// withFirstSegment guards against costs that only a log without its first segment has. So it has a goal, and its
	// samples are logged, but no table shows it.
	withFirstSegment system = "kstorage, first segment kept"
)

var (
	firstSegmentRival = rival{withFirstSegment, 1 / maxCostOfOldLog}
	restartRounds     = []rounds{{ours, 15}, {kafka, 3}, {withFirstSegment, 15}} // they take turns
)

// measureRestart measures the time from the start of an old standalone controller to its first commit.
func measureRestart(l *lab) ([]*figure, error) {
	f := &figure{name: "restart with a week of log", unit: "ms", rivals: []rival{{kafka, 20}, firstSegmentRival}}
	controllers := map[system]*node{}
	for _, r := range restartRounds {
		nodes, err := l.newOldCluster(r.system, 1)
		if err != nil {
			return nil, err
		}
		defer removeAll(nodes)
		controllers[r.system] = nodes[0]
	}
	return []*figure{f}, f.measureCold(restartRounds, func(s system) (time.Duration, error) {
		n := controllers[s]
		took, err := n.startUntil(n.commit)
		if err != nil {
			return 0, err
		}
		if end, _, err := n.committed(); err != nil || int64(end) < oldLogLength() {
			return 0, errors.Join(err, fmt.Errorf("%s has a log that ends at offset %d", s, end))
		}
		n.Signal(syscall.SIGTERM)
		_, err = n.End()
		return took, err
	})
}

func oldLogLength() int64 { return sized(noOpsOfOldLog, 3*noOpsPerHour/2) }

// startOldContest starts quorums that have a week of log, for fleets.
func (l *lab) startOldContest() (contest, error) {
	create := func(s system, voters int) ([]*node, error) {
		nodes, err := l.newOldCluster(s, voters)
		for _, n := range nodes {
			err = errors.Join(err, n.Configure(fleetSettings(s)...))
		}
		return nodes, err
	}
	return startContest(create, ours, withFirstSegment, kafkaNow)
}

// newOldCluster is newCluster for controllers that have a week of log. Only withFirstSegment still has its beginning.
func (l *lab) newOldCluster(s system, count int) ([]*node, error) {
	nodes, err := l.newCluster(s, count)
	if err != nil {
		return nil, err
	}
	if err := l.bootstrapAndStop(nodes); err != nil {
		return nil, err
	}
	dir := nodes[0].logDir()
	if err := appendIdleWeek(dir); err != nil {
		return nil, err
	}
	if s != withFirstSegment {
		err = errors.Join(os.Remove(filepath.Join(dir, segmentName)), os.Remove(filepath.Join(dir, checkpoint.ZeroName)))
	}
	for _, n := range nodes[1:] {
		err = errors.Join(err, os.RemoveAll(n.logDir()), os.CopyFS(n.logDir(), os.DirFS(dir)))
	}
	syscall.Sync() // the nodes must not wait for these writes
	return nodes, err
}

func (n *node) logDir() string { return filepath.Join(n.Path("data"), checkpoint.MetadataDir) }

// bootstrapAndStop lets kstorage write the first segment, whichever system the nodes run later.
func (l *lab) bootstrapAndStop(nodes []*node) error {
	for _, n := range nodes {
		if err := n.Start(l.kstorage); err != nil {
			return err
		}
		defer n.Kill()
	}
	return nodes[0].untilActive()
}

// appendIdleWeek adds a second segment to the log in dir, and its snapshots.
func appendIdleWeek(dir string) error {
	first, err := readFirstSegment(dir)
	if err != nil {
		return err
	}
	header, err := readZeroHeader(dir)
	if err != nil {
		return err
	}
	noOp, err := (&record.NoOp{}).AppendValue(nil)
	if err != nil {
		return err
	}
	now := time.Now().UnixMilli()
	timestamp := func(i int64) int64 { return now - (oldLogLength()-i)*noOpInterval.Milliseconds() }

	header.LeaderEpoch = first.epoch
	for i := int64(0); i < oldLogLength(); i += noOpsPerHour {
		header.AppendTime = timestamp(i)
		header.LastContainedLogTime = timestamp(i - 1)
		id := snapshot.ID{EndOffset: first.end + i, Epoch: first.epoch}
		err := writeFile(filepath.Join(dir, id.String()), func(w io.Writer) error {
			return snapshot.Write(w, header, func(out *snapshot.Writer) error { return out.Append(first.records...) })
		})
		if err != nil {
			return err
		}
	}
	return writeFile(filepath.Join(dir, fmt.Sprintf("%020d.log", first.end)), func(w io.Writer) error {
		var batch []byte
		for i := range oldLogLength() {
			h := record.BatchHeader{BaseOffset: first.end + i, LeaderEpoch: first.epoch, Timestamp: timestamp(i)}
			batch = record.AppendBatch(batch[:0], h, record.Entry{Value: noOp})
			if _, err := w.Write(batch); err != nil {
				return err
			}
		}
		return nil
	})
}
