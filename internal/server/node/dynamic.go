package node

import (
	"context"
	"maps"
	"slices"
	"time"

	"kstorage/internal/kraft/wire"
)

// dynamicPause keeps a busy node from waking followDynamic at each commit.
const dynamicPause = 100 * time.Millisecond

// followDynamic applies the dynamic settings that protect a node: its stores, and its limits for connections. It calls
// applied after the first time, and runs until ctx ends. Its error refuses the start.
//
// It begins when the node has caught up, as Kafka's controller does. What is on the disk may be outdated, and differ
// between the voters, which would then not trust each other. With their files, they can always elect a leader again.
func (n *node) followDynamic(ctx context.Context, applied func()) error {
	v := n.views.Load()
	for !v.Loaded {
		select {
		case <-ctx.Done():
			return nil
		case <-v.Replaced():
			v = n.views.Load()
		}
	}
	settings := v.Image.NodeConfig(n.Config.NodeID, n.Config)
	if err := checkDynamicTrust(n.Config, acceptedSettings(settings)); err != nil {
		return err
	}
	stores, limits := newDynamicStores(n), newDynamicLimits(n, settings)
	stores.apply(settings)
	limits.apply(ctx, settings)
	applied()
	for wire.Sleep(ctx, dynamicPause) {
		select {
		case <-ctx.Done():
		case <-stores.again:
			stores.apply(settings)
		case <-limits.again:
			limits.apply(ctx, settings)
		case <-v.Replaced():
			v = n.views.Load()
			next := v.Image.NodeConfig(n.Config.NodeID, n.Config)
			if !maps.Equal(next.Own, settings.Own) || !maps.Equal(next.All, settings.All) {
				settings = next
				stores.apply(settings)
				limits.apply(ctx, settings)
			}
		}
	}
	return nil
}

// standingWarnings are the lines about faults that the last check has found. Each is logged once while its fault lasts.
type standingWarnings []string

// replace takes the lines of another check, and returns the new ones.
func (w *standingWarnings) replace(lines []string) (added []string) {
	for _, line := range lines {
		if !slices.Contains(*w, line) {
			added = append(added, line)
		}
	}
	*w = lines
	return added
}
