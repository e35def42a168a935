package apis

import (
	"context"
	"net/netip"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/controller"
)

// lookupTimeout is for all host names of a request together. It lets a resolver try its second server.
const lookupTimeout = 10 * time.Second

// resolveHosts looks up the host names that a request has in place of addresses.
//
// Unlike Kafka, which does that in the active controller: a slow DNS server holds up only this request.
func (c *Controller) resolveHosts(ctx context.Context, q *kmsg.AlterClientQuotasRequest) kmsg.Request {
	if c.LookupHost == nil {
		return q
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	resolvable := map[string]bool{}
	for _, entry := range q.Entries {
		for _, e := range entry.Entity {
			if e.Type != "ip" || e.Name == nil || ctx.Err() != nil {
				continue
			}
			if _, err := netip.ParseAddr(*e.Name); err != nil {
				_, err = c.LookupHost(ctx, *e.Name)
				resolvable[*e.Name] = err == nil
			}
		}
	}
	if len(resolvable) == 0 {
		return q
	}
	return &controller.HostQuotas{AlterClientQuotasRequest: q, Resolvable: resolvable}
}
