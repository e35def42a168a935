package health

import (
	"fmt"
	"time"
)

// fencingTime is how long the registration of a dead process may stay unfenced: the default of
// broker.session.timeout.ms, and some time for the controller to act.
const fencingTime = 12 * time.Second

// Restarts decides from successive views whether a broker is in service only by the registration of its previous
// process. It matters if no broker responds to the client, because a closed port may then also be a firewall. Only time
// shows the difference: the controller fences an old registration when its session expires.
type Restarts struct {
	Timeout time.Duration // of the command

	since map[int32]time.Time // when each broker was first seen unfenced behind a closed port
}

// Pending returns why a broker may not be in service yet, or "". now is the time of the view.
func (r *Restarts) Pending(v *View, now time.Time) (why string) {
	before := r.since
	r.since = map[int32]time.Time{}
	for _, n := range v.sortedNodes() {
		isUnconfirmed := n.storesTopics() && n.Unfenced.IsYes() && n.Responds.IsUnknown()
		if !isUnconfirmed || !n.PortClosed {
			continue
		}
		since, seen := before[n.ID]
		if !seen {
			since = now
		}
		r.since[n.ID] = since
		// Wait at most half the timeout for a port that may never open to this client.
		if why == "" && now.Sub(since) < min(fencingTime, r.Timeout/2) {
			why = fmt.Sprintf("broker %d refuses connections, and may still be starting", n.ID)
		}
	}
	return why
}
