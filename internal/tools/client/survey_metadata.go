package client

import (
	"context"
	"fmt"
	"time"

	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// progressAfter is the time after which a read of the metadata shows its progress.
const progressAfter = time.Second

// ProgressText formats a report of a remote.Progress for a terminal.
func ProgressText(part string, done, total int64) string {
	return fmt.Sprintf("Fetching the %s: %d%%", part, 100*done/total)
}

// readMetadata continues the client's reader up to the high watermark of q. It returns the node from which it has read.
func (c *Cluster) readMetadata(ctx context.Context, q *health.Quorum) (Node, error) {
	if c.reader.ClusterID != q.ClusterID { // also if the addresses are of several clusters
		c.reader = remote.LogReader{ClusterID: q.ClusterID}
	}
	start := time.Now()
	isShown := false
	leader, err := c.MetadataLog().catchUp(ctx, &c.reader, q, func(part string, done, total int64) {
		if c.options.OnProgress != nil && time.Since(start) >= progressAfter {
			c.options.OnProgress(ProgressText(part, done, total))
			isShown = true
		}
	})
	if isShown {
		c.options.OnProgress("")
	}
	return leader, err
}

// readLog reads the metadata log, if the survey needs it. A lasting error leaves the view incomplete.
func (s *surveyor) readLog(ctx context.Context, q *health.Quorum) error {
	if !s.cluster.options.Controllers || !s.Registrations || s.logErr != nil {
		return nil
	}
	start := time.Now()
	_, err := s.cluster.readMetadata(ctx, q)
	switch {
	case err == nil:
		s.readTime += time.Since(start)
	case s.retries(err) || remote.Expired(ctx):
		return err
	default:
		s.logErr = err
		s.cluster.reader = remote.LogReader{}
	}
	return nil
}

// checkReadTime returns a slowReadError if the time is up, and the current attempt has spent most of it on the log.
func (s *surveyor) checkReadTime() error {
	if s.cluster.Remaining() > 0 || s.readTime <= s.cluster.options.Settings.Timeout/2 {
		return nil
	}
	const text = "the client has read all of the metadata in %v, which left too little time to check the nodes"
	return slowReadError{text: fmt.Sprintf(text, s.readTime.Round(10*time.Millisecond))}
}
