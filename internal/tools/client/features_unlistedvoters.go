package client

import (
	"fmt"

	"kstorage/internal/tools/health"
)

// checkListed compares the controllers that a node lists with the voters. The leader of a dynamic quorum accepts most
// levels without the registration of a voter, so no refusal shows that one is missing. It returns a behindError while a
// voter may still come to be listed. The warnings are about the voters that will not be listed.
//
// It needs Options.Controllers. That implies 3.7-IV0 or newer, where controllers register.
func (w *levelWait) checkListed(q *health.Quorum, listed []Node) (warnings []string, err error) {
	var ids []int32
	for _, n := range listed {
		ids = append(ids, n.ID)
	}
	overdue, expected := w.unlisted.Add(q, ids)
	if expected != nil {
		return nil, pendingError{behindError{error: expected}}
	}
	for _, id := range overdue {
		warnings = append(warnings, fmt.Sprintf("voter %d has caught up, but is not listed as a controller, so the "+
			"command could not ask it; it lacks this listener, or may need a restart to register (KAFKA-20247)", id))
	}
	return warnings, nil
}
