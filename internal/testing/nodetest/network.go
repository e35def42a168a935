package nodetest

import (
	"fmt"
	"testing"

	"kstorage/internal/testing/memnet"
)

// Network has fakes in memory, for tests on testing/synctest.
type Network struct {
	memnet.Network
	fakes int
}

// StartFake gives n an address in the network until the end of the test.
func (w *Network) StartFake(t testing.TB, n *Fake) *Fake {
	t.Helper()
	w.fakes++
	listener, err := w.Listen(fmt.Sprint("127.0.0.1:", 19090+w.fakes))
	must(t, err)
	n.serveOn(t, listener)
	return n
}
