//go:build bench

package node

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/errorcode"
	"kstorage/internal/record"
)

// CommitFunc lets the active controller write a record, and waits until it is committed and loaded, as the answer to a
// request does. It is an error if the node is not the active controller.
type CommitFunc func(context.Context, record.Record) error

// RunForCommits is Run for the benchmarks: clients inside of the process take the place of those that come over the
// network. load gets the function that they call, and is called when the node runs.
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
