package apis

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/responsesize"
	"kstorage/internal/kraft/wire"
)

// repeatingChanges are the APIs that change the metadata, and whose responses can repeat stored data.
var repeatingChanges = []kmsg.Key{
	kmsg.CreateTopics, kmsg.DeleteACLs, kmsg.IncrementalAlterConfigs, kmsg.ElectLeaders, kmsg.AlterPartitionAssignments,
}

// respond is dispatch, and then waits for the turn to encode the large result of a change. That result shares most of
// its text with the metadata until it is encoded.
func (c *Controller) respond(ctx context.Context, r *wire.Request, forwarded bool) kmsg.Response {
	response := c.dispatch(ctx, r, forwarded)
	if response == nil || r.Builder == nil || !slices.Contains(repeatingChanges, kmsg.Key(r.Body.Key())) {
		return response
	}
	var size responsesize.Counter
	size.Add(response)
	if size.Large() && !r.Builder.Await(size.Bytes()) {
		return nil
	}
	return response
}

// postponed reports whether a handler that only reads must stop, because its response has become large and it lacks
// the turn or the room. The handler is then called again.
func (c *client) postponed(size *responsesize.Counter) bool {
	return size.Large() && c.builder != nil && !c.builder.Try(size.Bytes())
}
