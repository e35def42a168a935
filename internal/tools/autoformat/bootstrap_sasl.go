package autoformat

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/internal/base/kafkaid"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
	"kstorage/internal/tools/remote"
)

const mechanismKey = "sasl.mechanism.controller.protocol"

// meeting says how the initial voters authenticate each other while they agree on a new cluster. Kafka does not run yet
// then, so they need an alternative to a SASL mechanism that only Kafka can serve, such as GSSAPI. It is the zero value
// for a node that needs no alternative.
type meeting struct {
	unserved    string           // that mechanism
	alternative *security.Client // for another enabled one; nil: there is none
	obstacle    string           // why the node can only join, or ""
	wayOut      string           // how to bootstrap in spite of the obstacle
}

// planMeeting reads the settings of the controller listener.
func (n *node) planMeeting() (meeting, error) {
	name := n.Config.ControllerListener()
	protocol := n.Config.Protocols[name]
	settings := n.Config.TrackSecurity(name)
	m := meeting{unserved: security.Unserved(protocol, mechanismKey, settings.Lookup)}
	if m.unserved == "" || !n.Config.IsController || n.self == "" {
		return meeting{}, nil
	}
	if len(n.peers()) == 0 {
		return m, nil
	}
	users, err := n.scramUsers()
	if err != nil {
		return meeting{}, err
	}
	alternative := security.ReadAlternative(protocol, mechanismKey, settings.Lookup, users)
	if alternative != nil && settings.Check() == nil {
		m.alternative = alternative
		return m, nil
	}
	m.obstacle = fmt.Sprintf("empty controllers cannot talk to each other on the listener %s: "+
		"only Kafka serves %s", name, m.unserved)
	m.wayOut, err = n.manualBootstrap()
	return m, err
}

// manualBootstrap returns the steps that create a cluster without a meeting.
func (n *node) manualBootstrap() (string, error) {
	// Each run draws another id, so that a disk which is lost later cannot get an empty log under the old one.
	id, err := kafkaid.New(n.Format.Random)
	if err != nil {
		return "", err
	}
	command := n.Config.Arguments.Kstorage("format", "--cluster-id", kafkaid.String(id))
	step := "stop this command on all controllers, and run on each, with this same id: "
	if !n.Format.StaticVoters {
		command = command.With("--standalone")
		step = "stop this command on one controller, and run only there, before you start it: "
	}
	if n.Format.Release != 0 {
		command = command.With("--release-version", n.Format.Release.String())
	}
	for _, level := range n.Format.Features {
		command = command.With("--feature", level.String())
	}
	if n.Format.Server != nil {
		command = command.With("--kafka-version", n.Format.Server.String())
	}
	lines := []string{"only for a new cluster, " + step + command.String()}
	if len(n.Scram) > 0 {
		lines = append(lines, "add your --add-scram options to that command")
	}
	lines = append(lines, "or enable PLAIN or SCRAM on that listener too, with a user for the nodes, "+
		"and keep sasl.mechanism.controller.protocol: see docs/security.md")
	return strings.Join(lines, "\n"), nil
}

// servesSubset reports whether the listener leaves out the mechanisms that only Kafka serves. That is of no use if
// the nodes can authenticate with none of the rest.
func (m meeting) servesSubset() bool { return m.unserved == "" || m.alternative != nil }

// unheardCalls returns why the listener misses the calls of running nodes, nil if it does not.
func (m meeting) unheardCalls() error {
	if m.unserved == "" {
		return nil
	}
	return fmt.Errorf("they use %s, which only Kafka serves", m.unserved)
}

// secure connects with the node's own settings, and with the alternative if a peer lacks that mechanism. A running
// controller thus sees the principal that has the node's ACLs.
func (m meeting) secure(own *security.Client) remote.SecureFunc {
	if m.alternative == nil {
		return remote.SecuredBy(own)
	}
	return func(self wire.Self, dial wire.DialFunc) wire.DialFunc {
		first := wire.Secure(own, self, dial)
		second := wire.Secure(m.alternative, self, dial)
		return func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := first(ctx, address)
			if lacksMechanism(err) {
				return second(ctx, address)
			}
			return conn, err
		}
	}
}

func lacksMechanism(err error) bool {
	refused, isAuth := errors.AsType[*wire.AuthError](err)
	return isAuth && refused.Code == kerr.UnsupportedSaslMechanism.Code
}

// offersBootstrap reports whether the meeting is all that keeps the node from a bootstrap, and no peer seems to run.
// A peer that gets as far as TLS or SASL runs, and a bootstrap beside it would make a second cluster.
func (m meeting) offersBootstrap(joinOnly string, peers []string, reports map[string]report) bool {
	for _, address := range peers {
		err := reports[address].err
		if err == nil || errors.As(err, new(*wire.AuthError)) || errors.Is(err, wire.ErrHandshake) {
			return false
		}
	}
	return m.obstacle != "" && joinOnly == m.obstacle
}
