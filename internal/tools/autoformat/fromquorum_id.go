package autoformat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/features"
	"kstorage/internal/base/parallel"
	"kstorage/internal/base/problem"
	"kstorage/internal/tools/remote"
)

// disagreementTimeout is how long the other controllers have to respond after the first one. A frozen controller must
// not hold up new nodes.
const disagreementTimeout = 2 * time.Second

// identity is what a controller reports about its cluster, or why it does not.
type identity struct {
	address   string
	clusterID string
	level     features.MetadataVersion
	err       error
	warnings  []string // about the settings with which the controller was asked
}

// identify asks the controllers until one knows the cluster id. All that respond must agree. Unlike --auto, it needs no
// leader.
func (q Quorum) identify(ctx context.Context, timeout time.Duration) (identity, error) {
	connect, warnings, err := q.connector()
	if err != nil {
		return identity{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	waiter := newWaiter(q.Waits)
	for {
		all := askIdentities(ctx, connect, q.addresses())
		found := slices.DeleteFunc(slices.Clone(all), func(id identity) bool { return id.err != nil })
		if len(found) > 0 {
			found[0].warnings = warnings
			return found[0], checkOneCluster(found)
		}
		if err := q.hopeless(all); err != nil {
			return identity{}, err
		}
		if !waiter.wait(ctx, q.waitsForID(all)) {
			return identity{}, noIDWithin(timeout, waiter.reason)
		}
	}
}

// askIdentities asks each address once, all at the same time. It makes new connections, because a name may resolve to
// several controllers.
func askIdentities(ctx context.Context, connect connector, addresses []string) []identity {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return parallel.Map(addresses, func(address string) identity {
		c := connect(address)
		defer c.Close()
		id := identity{address: address}
		id.clusterID, id.err = askClusterID(ctx, c)
		if id.err == nil {
			id.level, id.err = askLevel(ctx, c)
		}
		if id.err == nil {
			time.AfterFunc(disagreementTimeout, cancel)
		}
		return id
	})
}

func checkOneCluster(found []identity) error {
	first := found[0]
	for _, other := range found {
		if other.clusterID != first.clusterID {
			return &problem.Problem{
				What: "the controllers belong to different clusters",
				Where: fmt.Sprintf("%s has the cluster id %s, %s has %s",
					first.address, first.clusterID, other.address, other.clusterID),
				Fix: "list the controllers of one cluster in controller.quorum.bootstrap.servers or controller.quorum.voters",
			}
		}
	}
	return nil
}

// hopeless returns the first failure that no wait ends, or nil.
func (q Quorum) hopeless(all []identity) error {
	for _, id := range all {
		// A controller that starts may not have loaded its SCRAM users, or its ACLs.
		mayBeLoading := errors.Is(id.err, kerr.SaslAuthenticationFailed) || errors.Is(id.err, kerr.UnknownServerError)
		isFinal := remote.Classify(id.err).Final && !mayBeLoading
		if isFinal || errors.Is(id.err, errOldLevel) || errors.Is(id.err, errNotController) {
			p := explain(q.Config, id.address, id.err)
			p.What = "cannot get the cluster id"
			return p
		}
	}
	return nil
}

// fixNoID is for a failure that may have any cause. A listener with SASL only closes the connection of a node without.
const fixNoID = "check that the controllers run and have a leader, " +
	"and this node's TLS and SASL settings for the controller listener"

// waitsForID describes a round without an id, as Options.Waits needs it.
func (q Quorum) waitsForID(all []identity) *problem.Problem {
	var states, fixes []string
	var failures []error
	for _, id := range all {
		p := explain(q.Config, id.address, id.err)
		states = append(states, p.Where)
		fixes = append(fixes, cmp.Or(p.Fix, fixNoID))
		failures = append(failures, remote.Classify(id.err))
	}
	slices.Sort(fixes)
	return &problem.Problem{
		What:  "the cluster id",
		Where: strings.Join(states, "; "),
		Fix:   strings.Join(slices.Compact(fixes), "\n"),
		Err:   errors.Join(failures...),
	}
}

func noIDWithin(timeout time.Duration, waits *problem.Problem) error {
	return &problem.Problem{
		What:  fmt.Sprintf("cannot get the cluster id within %v", timeout),
		Where: waits.Where,
		Fix:   waits.Fix + "\nto wait longer, pass --timeout",
		Err:   errors.Join(context.DeadlineExceeded, waits.Err),
	}
}
