package memnet

import (
	"context"
	"errors"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestLifeOfAnAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const address = "127.0.0.1:9093"
		var n Network
		check := func(step string, err, want error, ends int64) {
			t.Helper()
			if !errors.Is(err, want) || n.OpenEnds() != ends {
				t.Fatalf("%s: %v with %d open ends, want %v with %d", step, err, n.OpenEnds(), want, ends)
			}
		}
		_, err := n.Dial(t.Context(), address)
		check("a dial before Listen", err, syscall.ECONNREFUSED, 0)
		l, err := n.Listen(address)
		check("Listen", err, nil, 0)
		_, err = n.Listen(address)
		check("a second Listen", err, syscall.EADDRINUSE, 0)

		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		_, err = n.Dial(ctx, address)
		check("a dial without Accept", err, context.DeadlineExceeded, 0)
		go l.Accept()
		c, err := n.Dial(t.Context(), address)
		check("a dial", err, nil, 2)
		check("two closes of one end", errors.Join(c.Close(), c.Close()), nil, 1)

		l.Close()
		_, err = n.Dial(t.Context(), address)
		check("a dial after Close", err, syscall.ECONNREFUSED, 1)
		_, err = n.Listen(address)
		check("Listen after Close", err, nil, 1)
	})
}
