package joining

import (
	"cmp"
	"context"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kstorage/features"
	"kstorage/internal/testing/netfault"
	"kstorage/internal/testing/shipped"
	"kstorage/internal/testing/tier"
	"kstorage/internal/tools/autoformat"
)

const onFollowersMachine = "advertised left/a right list, on a follower's machine"

// attemptSteps returns more than the number of connections and requests up to the end of the first attempt to join.
func (c setUp) attemptSteps() int {
	if c.waits == forAnyNode { // a twin also watches the quorum
		return 90
	}
	return 40
}

func TestOneFaultDoesNotDecideAJoin(t *testing.T) {
	tier.Long(t)
	voter := shipped.Controller.With(threeServers).Without("advertised.listeners")
	dynamic := []shipped.File{voter, voter, voter}
	for name, c := range map[string]setUp{
		"a healthy static quorum":             setUps()["three voters/healthy"],
		"no node at the leader's address":     setUps()["advertised left/entries only"],
		"the same, but the broker has a list": setUps()["advertised left/a right list"],
		"a follower at the leader's address":  setUps()[onFollowersMachine],

		"a new controller": {voters: dynamic, broker: voter.With("node.id=4")},
		"a new controller on [::]": {voters: dynamic,
			broker: voter.With("node.id=4", "listeners=CONTROLLER://[::]:9093", threeServers+",localhost:9093")},
		"a twin of a voter": {voters: dynamic, broker: voter.With("node.id=2"),
			message: "the other node 2 to stop", waits: forAnyNode},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &site{t: t}
				s.startVoters(c.voters)
				c.machine = cmp.Or(c.machine, "kafka4")
				netfault.Sweep(c.attemptSteps(), func(fault string, wrap netfault.Wrap) {
					text, joined := s.auto(c, func(o *autoformat.Options) {
						o.Format.Server = features.NewestRelease()
						o.Dial = wrap(t.Context(), o.Dial)
						o.Timeout = 10 * time.Second
					})
					if joined != (c.waits == forNone) || !strings.Contains(text, c.message) {
						t.Errorf("%s: joined is %t, with %q; want %q", fault, joined, text, c.message)
					}
				})
			})
		})
	}
}

// During the wait, a stall fails all connections of one attempt. A firewall fails those of the next attempt too.
func TestStallDoesNotHideAFollower(t *testing.T) {
	for stall, joins := range map[time.Duration]bool{5 * time.Second: false, time.Hour: true} {
		synctest.Test(t, func(t *testing.T) {
			c := setUps()[onFollowersMachine]
			s := &site{t: t}
			s.startVoters(c.voters)
			begin := time.Now().Add(time.Second)
			text, joined := s.auto(c, func(o *autoformat.Options) {
				o.Format.Server = features.NewestRelease()
				o.Dial = func(ctx context.Context, address string) (net.Conn, error) {
					if address == "localhost:9093" && time.Now().After(begin) && time.Since(begin) < stall {
						address = blackHole + ":9093"
					}
					return s.dialFrom(c.machine)(ctx, address)
				}
			})
			if joined != joins {
				t.Errorf("after a stall of %v, joined is %t, want %t: %s", stall, joined, joins, text)
			}
			if !joined && !strings.Contains(text, c.message) {
				t.Errorf("after a stall of %v, got %q, want %q", stall, text, c.message)
			}
		})
	}
}
