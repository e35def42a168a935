package recovery

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/record"
	"kstorage/internal/testing/crashdisk"
)

// A fenced broker with an empty log permits the recovery. But FetchSnapshot has no position, so its sender may have
// records that the copies lack.
func TestBrokerThatOnlyFetchesASnapshotIsNotEmpty(t *testing.T) {
	d := crashdisk.New()
	h := bootstrapped(t).records(&record.RegisterBroker{BrokerID: 5, Fenced: true})
	first := callOf(kmsg.FetchSnapshot, 5)
	second := first
	second.after = steadyTime
	o := optionsOf(1)
	o.Heard = hearingOf(append(steadily(4, 1, h.next), first, second))
	_, err := plan(t, d, o, h.store(d, 1))
	wantRefusal(t, err, "node 5 has not reported where its metadata log ends")
}
