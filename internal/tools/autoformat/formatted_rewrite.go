package autoformat

import (
	"cmp"
	"context"
	"time"

	"kstorage/features"
	"kstorage/internal/base/parallel"
	"kstorage/internal/tools/rendezvous"
)

// levelCheckTimeout bounds the look at a cluster that has probably never started.
const levelCheckTimeout = 3 * time.Second

// chooseRewrite sets the release for which a formatted node may be rewritten. Package format has the conditions that
// the files show. If the rewrite cannot help, a release that is only a guess is ignored.
func (n *formattedNode) chooseRewrite(ctx context.Context) error {
	server := cmp.Or(n.Format.Server, n.Installed.Guess())
	if n.Kstorage || server == nil {
		return nil
	}
	n.rewriteFor = server
	err := n.checkRewrite(ctx)
	if err == nil || n.Format.Server != nil {
		return err
	}
	n.rewriteFor = nil
	n.ignoreJar(err)
	return nil
}

// checkRewrite refuses a rewrite after which the server would stop at the first record that it fetches. An unknown
// level allows it, because a cluster whose servers have all stopped reports none, and a needless rewrite does no harm.
func (n *formattedNode) checkRewrite(ctx context.Context) error {
	plan, err := n.preview()
	if err != nil || len(plan.Rewritten) == 0 {
		return err
	}
	level := n.clusterLevel(ctx, plan.ClusterID)
	if !level.Known() || !isTooNew(level, n.rewriteFor, n.Format.Unstable) {
		return nil
	}
	p := tooNew(level, n.rewriteFor)
	p.AddFix("only if the cluster has no data, empty the directories of all its nodes, and format them again")
	return p
}

// clusterLevel asks each peer once for the metadata.version of a cluster. It returns 0 if none reports a known level.
func (n *formattedNode) clusterLevel(ctx context.Context, clusterID string) features.MetadataVersion {
	connect, err := n.connector()
	if err != nil {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, levelCheckTimeout)
	defer cancel()
	levels := parallel.Map(n.peers(), func(address string) features.MetadataVersion {
		c := connect(address)
		defer c.Close()
		r := ask(ctx, c, address, rendezvous.Status{}, clusterID)
		if !r.HasLeader || r.ClusterID != clusterID {
			return 0
		}
		if level, _ := askLevel(ctx, c); level.Known() {
			return level
		}
		return 0
	})
	return cmp.Or(levels...)
}
