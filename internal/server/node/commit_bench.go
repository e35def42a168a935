//go:build bench

package node

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/record"
)

// CommitFunc makes the active controller write a record, and waits until the record is committed and loaded, as a
// response does. It fails if the node is not the active controller.
type CommitFunc func(context.Context, record.Record) error

// RunForCommits is Run for the benchmarks, with clients inside the process instead of on the network. It calls load on
// a new goroutine once the node is open.
func RunForCommits(ctx context.Context, o Options, load func(CommitFunc)) error {
	n := newNode(o)
	defer n.close()
	if err := n.open(); err != nil {
		return withFix(err)
	}
	go load(n.commit)
	return withFix(n.run(ctx))
}

func (n *node) commit(ctx context.Context, r record.Record) error {
	responses := make(chan kmsg.Response, 1)
	m := n.metadataLoop
	m.Post(func() error { return m.metadata.Commit([]record.Record{r}, func(r kmsg.Response) { responses <- r }) })
	select {
	case a := <-responses:
		if code := a.(*kmsg.BrokerHeartbeatResponse).ErrorCode; code != 0 {
			return errors.New(errorcode.Name(code))
		}
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
