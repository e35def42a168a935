package joining

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kstorage/features"
	"kstorage/format"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/shipped"
	"kstorage/internal/testing/tier"
	"kstorage/internal/tools/autoformat"
	"kstorage/internal/tools/installed"
)

const (
	listKey      = "controller.quorum.bootstrap.servers"
	oneEntry     = "controller.quorum.voters=1@kafka1:9093"
	oneServer    = listKey + "=kafka1:9093"
	threeEntries = "controller.quorum.voters=1@kafka1:9093,2@kafka2:9093,3@kafka3:9093"
	threeServers = listKey + "=kafka1:9093,kafka2:9093,kafka3:9093"
)

// Parts of the messages.
const (
	unreached  = "node 1 leads, but advertises localhost:9093, where this machine does not reach it"
	atFollower = "node 1 leads, but advertises localhost:9093, where this machine reaches another controller"
	noEntry    = "copy the line controller.quorum.voters"
	shared     = "voters 1,2,3 advertise the same address, localhost:9093"

	brokersFirst = "first make sure that each broker has the voters' hosts and ports in " + listKey
)

// waiting says for which servers --auto waits.
type waiting int

const (
	forNone    waiting = iota
	forNewer           // Kafka 4.2 to 4.4
	forKafka           // each known release of Kafka
	forAnyNode         // also an unknown server, and kstorage; status fails too
)

type setUp struct {
	voters  []shipped.File
	broker  shipped.File
	machine string // of the broker; "": its own
	message string // of the warning or the wait; "": the commands are silent
	waits   waiting
}

func setUps() map[string]setUp {
	broker := shipped.Broker.With("node.id=4")
	entriesOnly := broker.With(threeEntries).Without(listKey)
	lone := shipped.Controller.With(oneEntry).Without(listKey)
	left := shipped.Controller.With(threeEntries).Without(listKey)
	allLeft := []shipped.File{left, left, left}
	right := left.Without("advertised.listeners")
	named := shipped.Controller.With("advertised.listeners=CONTROLLER://kafka1:9093")
	return map[string]setUp{
		"one voter/dynamic, advertised left": {voters: []shipped.File{shipped.Controller}, broker: broker.With(oneServer),
			message: unreached, waits: forAnyNode},
		"one voter/dynamic": {voters: []shipped.File{named}, broker: broker.With(oneServer)},
		"one voter/static, advertised left": {voters: []shipped.File{lone}, broker: broker.With(oneEntry).Without(listKey),
			message: unreached},
		"one voter/static, only its own entry left": {
			voters: []shipped.File{named.With("controller.quorum.voters=1@localhost:9093")},
			broker: broker.With(oneEntry, oneServer)},
		"one voter/static, broker has no entries": {voters: []shipped.File{named.With(oneEntry)},
			broker: broker.With(oneServer), message: noEntry, waits: forKafka},
		"one voter/static, on its machine": {voters: []shipped.File{lone}, broker: broker.With(oneEntry), machine: "kafka1"},

		"three voters/healthy": {voters: []shipped.File{right, right, right}, broker: entriesOnly},
		"three voters/the leader has no entry": {voters: []shipped.File{right, right, right},
			broker: broker.With("controller.quorum.voters=2@kafka2:9093", threeServers), message: noEntry, waits: forKafka},
		"three voters/only the leader has an entry": {voters: []shipped.File{right, right, right},
			broker: broker.With(oneEntry).Without(listKey), message: "controller.quorum.voters of this node lacks voters 2,3"},
		"three voters/only a follower leaves advertised": {voters: []shipped.File{right, left, right}, broker: entriesOnly},
		"three voters/packets dropped": {
			voters: []shipped.File{left.With("advertised.listeners=CONTROLLER://" + blackHole + ":9093"), right, right},
			broker: entriesOnly, message: "advertises firewalled:9093, where this machine does not", waits: forNewer},

		"advertised left/entries only": {voters: allLeft, broker: entriesOnly, message: unreached, waits: forNewer},
		"advertised left/a right list": {voters: allLeft, broker: entriesOnly.With(threeServers), message: unreached},
		"advertised left/a list of followers": {voters: allLeft,
			broker: entriesOnly.With(listKey + "=kafka2:9093,kafka3:9093"), message: unreached, waits: forNewer},
		"advertised left/a right list, on a follower's machine": {voters: allLeft, broker: entriesOnly.With(threeServers),
			machine: "kafka2", message: atFollower, waits: forNewer},
		"advertised left/on the leader's machine": {voters: allLeft, broker: entriesOnly, machine: "kafka1", message: shared},
	}
}

// server is what --auto knows of the node's server.
type server struct {
	name  string
	waits waiting // the first value for which --auto waits
	set   func(*autoformat.Options)
}

func servers() (all []server) {
	for _, r := range features.Releases() {
		waits := forNewer
		if slices.Contains([]string{"3.9", "4.0", "4.1"}, r.String()) {
			waits = forKafka
		}
		all = append(all, server{"Kafka " + r.String(), waits, func(o *autoformat.Options) { o.Format.Server = r }})
	}
	jar := &installed.Kafka{Jar: "kafka-clients.jar", Release: features.NewestRelease()}
	return append(all,
		server{"an installed Kafka", forNewer, func(o *autoformat.Options) { o.Installed = jar }},
		server{"a future Kafka", forAnyNode, func(o *autoformat.Options) {
			o.Installed = jar
			o.Format.NewerServer = &format.NewerServer{Release: "9.0"}
		}},
		server{"an unknown server", forAnyNode, func(*autoformat.Options) {}},
	)
}

func TestVerdicts(t *testing.T) {
	tier.Long(t)
	for name, c := range setUps() {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &site{t: t}
				s.startVoters(c.voters)
				c.machine = cmp.Or(c.machine, "kafka4")
				for _, server := range servers() {
					text, joined := s.auto(c, server.set)
					if joined == (c.waits >= server.waits) {
						t.Errorf("%s: joined is %v: %s", server.name, joined, text)
					}
					c.checkText(t, server.name, text)
				}
				c.checkKstorage(s)
				c.checkStatus(s)
			})
		})
	}
}

// Towards the end of a wait, a slow follower must not count as an unreachable address, with which this broker may join.
func TestWaitHoldsUntilItsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := setUps()[onFollowersMachine]
		s := &site{t: t}
		s.startVoters(c.voters)
		text, joined := s.auto(c, func(o *autoformat.Options) {
			o.Format.Server = features.NewestRelease()
			o.Dial = func(ctx context.Context, address string) (net.Conn, error) {
				if address == "localhost:9093" && !wire.Sleep(ctx, time.Second) {
					return nil, ctx.Err()
				}
				return s.dialFrom(c.machine)(ctx, address)
			}
		})
		if joined {
			t.Errorf("the broker has joined: %s", text)
		}
		c.checkText(t, "--auto", text)
	})
}

// The timeout may end any request of the last attempt. What that request would have shown must not count as absent.
func TestWaitOfFormattedBrokerHoldsUntilItsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := setUps()[onFollowersMachine]
		s := &site{t: t}
		s.startVoters(c.voters)
		for timeout := time.Second; timeout < 16*time.Second; timeout += 500 * time.Millisecond {
			text, joined := s.auto(c, func(o *autoformat.Options) {
				o.Format.Server = features.NewestRelease()
				s.formatWithLostLog(o.Format)
				o.Timeout = timeout
				o.Dial = func(ctx context.Context, address string) (net.Conn, error) {
					if !wire.Sleep(ctx, time.Second) {
						return nil, ctx.Err()
					}
					return s.dialFrom(c.machine)(ctx, address)
				}
			})
			if joined {
				t.Errorf("the broker has joined with a timeout of %v", timeout)
			}
			if timeout >= 10*time.Second { // the first attempt has ended by then
				c.checkText(t, timeout.String(), text)
			}
		}
	})
}

// auto returns the warnings about addresses, or the error.
func (s *site) auto(c setUp, setServer func(*autoformat.Options)) (text string, joined bool) {
	conf, formatOptions := s.configure(c.broker)
	o := autoformat.Options{
		Config:  conf,
		Format:  formatOptions,
		Timeout: 15 * time.Second,
		Waits:   func(*problem.Problem) {},
		Dial:    s.dialFrom(c.machine),
	}
	setServer(&o)
	r, err := autoformat.Run(s.t.Context(), o)
	if p, isProblem := err.(*problem.Problem); isProblem {
		return p.Error() + "\n" + p.Fix, false
	}
	s.must(err)
	return strings.Join(r.Warnings, "\n"), true
}

func (c setUp) checkText(t *testing.T, what, text string) {
	t.Helper()
	if (text == "") != (c.message == "") || !strings.Contains(text, c.message) {
		t.Errorf("%s: got %q, want %q", what, text, c.message)
	}
	before, _, changesVoter := strings.Cut(text, "advertised.listeners")
	if changesVoter && !strings.Contains(before, brokersFirst) {
		t.Errorf("%s: the fix does not begin with the brokers: %s", what, text)
	}
}

// A broker of kstorage tries both of the leader's addresses.
func (c setUp) checkKstorage(s *site) {
	text, joined := s.auto(c, func(o *autoformat.Options) { o.Kstorage = true })
	if joined == (c.waits == forAnyNode) || strings.Contains(text, "fetches the metadata at") {
		s.t.Errorf("kstorage: joined is %v: %s", joined, text)
	}
}

func (c setUp) checkStatus(s *site) {
	conf, _ := s.configure(c.broker)
	verdict := s.status(c.machine, conf)
	if verdict.Good == (c.waits == forAnyNode) {
		s.t.Errorf("status: %+v, %+v", verdict, verdict.Status)
	}
	if verdict.Good && c.message != shared {
		c.checkText(s.t, "status", strings.Join(verdict.Warnings, "\n"))
	}
}
