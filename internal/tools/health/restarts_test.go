package health

import (
	"testing"
	"time"

	"kstorage/internal/base/evidence"
)

func TestBrokerThatWasSeenFencedNeedsNoWait(t *testing.T) {
	for _, wasFenced := range []bool{false, true} {
		v := cluster{voters: ids(1, 2, 3), brokers: ids(4)}.view()
		n := v.Node(4)
		n.PortClosed = true
		n.Unfenced = evidence.Is(!wasFenced)
		var r Restarts
		r.Pending(v, time.Unix(0, 0))
		n.Unfenced = evidence.Yes()
		if why := r.Pending(v, time.Unix(1, 0)); (why == "") != wasFenced {
			t.Errorf("fenced before: %t, pending: %q", wasFenced, why)
		}
	}
}
