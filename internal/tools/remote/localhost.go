package remote

import (
	"fmt"

	"kstorage/internal/base/problem"
	"kstorage/internal/tools/health"
)

// AddressError says that this machine does not reach a leader at its address.
type AddressError struct{ Text string }

func (e *AddressError) Error() string { return e.Text }

// LocalhostLeader explains why a leader cannot be reached, if it advertises localhost and the controller that names it
// was asked at another address. Otherwise it returns nil. The addresses are host:port. The caller sets What.
func LocalhostLeader(leaderID int32, advertised, askedAt string) *problem.Problem {
	if !health.IsLocalhost(advertised) || health.IsLocalhost(askedAt) {
		return nil
	}
	cause := &AddressError{fmt.Sprintf("node %d leads, but advertises %s, where this machine does not reach it",
		leaderID, advertised)}
	return &problem.Problem{
		Where: cause.Text,
		Fix: fmt.Sprintf("in advertised.listeners of node %d, give the controller listener a host that other machines "+
			"reach, and restart the node", leaderID),
		Err: cause,
	}
}
