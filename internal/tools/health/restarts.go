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
	since     map[int32]time.Time // when each broker was first seen unfenced behind a closed port
	wasFenced map[int32]bool      // only a running process gets a broker unfenced again
}

// Pending returns why a broker may not be in service yet, or "". now is the time of the view.
func (r *Restarts) Pending(v *View, now time.Time) (why string) {
	if r.wasFenced == nil {
		r.wasFenced = map[int32]bool{}
	}
	before := r.since
	r.since = map[int32]time.Time{}
	for _, n := range v.sortedNodes() {
		if n.IsFenced() {
			r.wasFenced[n.ID] = true
		}
		isUnconfirmed := n.storesTopics() && n.Unfenced.IsYes() && n.Responds.IsUnknown()
		if !isUnconfirmed || !n.PortClosed || r.wasFenced[n.ID] {
			continue
		}
		since, seen := before[n.ID]
		if !seen {
			since = now
		}
		r.since[n.ID] = since
		if why == "" && now.Sub(since) < fencingTime {
			why = fmt.Sprintf("broker %d refuses connections, and may still be starting "+
				"(behind a firewall, the wait needs a --timeout of 20s or more)", n.ID)
		}
	}
	return why
}
