package remote

import (
	"context"
	"fmt"
	"net"
	"time"

	"kstorage/internal/base/nss"
	"kstorage/internal/base/problem"
	"kstorage/internal/config/addressing"
	"kstorage/internal/kraft/wire"
)

// Member is a node at an address that its cluster has named. On this machine, that address may lead to another cluster:
// a cluster behind a tunnel often advertises localhost:9093, and so does a local one. So a command sends its requests
// for a Member through Client.As, which first sees the cluster's id on the same connection.
type Member struct {
	ID        int32
	Address   string // as the cluster advertises it
	ClusterID string // "": the cluster has none yet, so nothing is checked
	NamedBy   string // the address, or the directory, from which the command has Address and ClusterID

	Leads         bool // the cluster names it as the active controller
	MayBeAtTunnel bool // NamedBy is another address, which may lead to this very node, as a tunnel does
	MayFetch      bool // the user has the CLUSTER_ACTION permission, and perhaps no other
	MustShowID    bool // another node of the cluster may respond at Address

	IsAtTunnel bool // Locate has found the node at NamedBy
}

// Route returns the address to which the requests for the member go.
func (m Member) Route() string {
	if m.IsAtTunnel {
		return m.NamedBy
	}
	return m.Address
}

// OnThisMachine returns a local address of the member, if err says that its host is this machine's name, which only
// nss-myhostname resolves. Kafka resolves that name, but a static program cannot.
func (m Member) OnThisMachine(err error) (address string, is bool) {
	gap := nss.Find(err)
	if gap == nil || !gap.LeadsHere() || !addressing.IsLoopback(m.NamedBy) {
		return "", false
	}
	host, _, _ := net.SplitHostPort(m.NamedBy)
	_, port, _ := net.SplitHostPort(m.Address)
	address = net.JoinHostPort(host, port)
	return address, address != m.Address
}

// headStart is how long Locate waits for the advertised address alone. A firewall may drop the packets to it.
const headStart = time.Second

// Locate returns the member with a route at which it responds. to returns the client of an address. The error is that
// of the advertised address.
//
// A leader shows its node id with DescribeQuorum, so it keeps the connection on which it was asked. Any other node
// shows it only by refusing to describe the settings of other nodes, which Kafka logs. So that is the second choice.
func Locate(ctx context.Context, m Member, to func(address string) *Client) (Member, error) {
	check := func(ctx context.Context, m Member) error {
		_, err := to(m.Route()).As(&m).checkMember(ctx)
		return err
	}
	if !m.MayBeAtTunnel {
		err := check(ctx, m)
		if local, isOwn := m.OnThisMachine(err); isOwn {
			m.Address = local
			err = check(ctx, m)
		}
		return m, err
	}
	atTunnel := m
	atTunnel.IsAtTunnel = true
	if m.Leads {
		if check(ctx, atTunnel) == nil {
			return atTunnel, nil
		}
		return m, check(ctx, m)
	}

	var advertisedErr error
	advertisedCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended, end := context.WithCancel(context.Background())
	go func() {
		defer end()
		advertisedErr = check(advertisedCtx, m)
	}()
	isSlow := wire.Sleep(ended, headStart)
	if !isSlow && advertisedErr == nil {
		return m, nil
	}
	if check(ctx, atTunnel) == nil {
		cancel()
		<-ended.Done()
		return atTunnel, nil
	}
	<-ended.Done()
	return m, advertisedErr
}

// AddressError says that this machine does not reach a leader at its address.
type AddressError struct{ Text string }

func (e *AddressError) Error() string { return e.Text }

// LocalhostLeader explains why a leader cannot be reached, if it advertises localhost and the controller that names it
// was asked at another address. Otherwise it returns nil. The addresses are host:port. The caller sets What.
func LocalhostLeader(leaderID int32, advertised, askedAt string) *problem.Problem {
	if !addressing.IsLocalhost(advertised) || addressing.IsLocalhost(askedAt) {
		return nil
	}
	cause := &AddressError{fmt.Sprintf("node %d leads, but advertises %s, where this machine does not reach it",
		leaderID, advertised)}
	return &problem.Problem{
		Where: cause.Text,
		Fix: addressing.BrokersFirst(fmt.Sprintf("in advertised.listeners of node %d, give the controller listener "+
			"a host that other machines reach, and restart the node", leaderID)),
		Err: cause,
	}
}
