package node

import (
	"math"
	"testing"
)

func TestClientsLeaveDescriptorsToTheNode(t *testing.T) {
	for all, want := range map[uint64]int{64: 32, 256: 128, 1024: 768, 20_000: 19_744, math.MaxUint64: math.MaxInt32} {
		if got := clientDescriptors(all); got != want {
			t.Errorf("%d of %d are for clients, want %d", got, all, want)
		}
	}
}
