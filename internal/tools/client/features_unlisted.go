package client

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/health"
)

// listingCheck compares the controllers that a node lists with the voters, in each attempt of a wait. The leader of a
// dynamic quorum accepts most levels without the registration of a voter, so no refusal shows that one is missing.
//
// It needs Options.Controllers. That implies 3.7-IV0 or newer, where controllers register.
type listingCheck struct {
	cluster  *Cluster
	unlisted health.UnlistedVoters
}

func newListingCheck(c *Cluster) *listingCheck {
	// A cluster with a voter that is never listed must also pass with a short timeout.
	limit := min(voterReportTime, c.options.Settings.Timeout/2)
	return &listingCheck{cluster: c, unlisted: health.UnlistedVoters{RegistrationTime: limit}}
}

// unlistedError names the voters that may still be listed.
type unlistedError string

func (e unlistedError) Error() string { return string(e) }

// check returns an error while n may still come to list a voter. The warnings are about the voters that it will not
// list, or that the user may not see.
func (l *listingCheck) check(ctx context.Context, n Node) (warnings []string, err error) {
	q, err := l.cluster.Quorum().askCommitted(ctx)
	switch {
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		return []string{"cannot check that each voter is listed as a controller: " +
			"give the user of this client the DESCRIBE permission on the cluster"}, nil
	case errors.Is(err, wire.ErrUnsupported): // a server without DescribeQuorum has no voters
		return nil, nil
	case err != nil:
		return nil, err
	}
	var listed []int32
	for _, m := range n.members() {
		listed = append(listed, m.ID)
	}
	overdue, expected := l.unlisted.Add(q, listed)
	if expected != nil {
		return nil, pendingError{unlistedError(reasons(expected))}
	}
	for _, id := range overdue {
		warnings = append(warnings, fmt.Sprintf("voter %d has caught up, but is not listed as a controller, so the "+
			"command could not ask it; it lacks this listener, or may need a restart to register (KAFKA-20247)", id))
	}
	return warnings, nil
}
