package health

import (
	"fmt"

	"kstorage/internal/base/problem"
)

// CopiedAddress describes a broker that no client reaches. Each of its known addresses is also that of another unfenced
// broker, and another broker responds there.
type CopiedAddress struct {
	Address string  // at which another broker has responded
	Brokers []int32 // the other brokers that advertise it
}

const fixCopiedAddress = "correct its advertised.listeners, and restart it"

// describe completes "broker N ...".
func (c *CopiedAddress) describe() string {
	return fmt.Sprintf("shares the address %s with %s, and does not respond there",
		c.Address, problem.Named("broker", c.Brokers))
}

// outOfServiceBeside is outOfService while another node stops. If that node has a copied address, its restart is the
// repair, and other such brokers count, because they still follow. Otherwise two of them would block each other.
func (v *View) outOfServiceBeside(n *Node, stopping int32) string {
	if v.copiedAddress(stopping) == nil {
		return v.outOfService(n)
	}
	asFollower := *n
	asFollower.Copied = nil
	return v.outOfService(&asFollower)
}

// cutOffLeaders returns the brokers that neither clients nor followers reach, if the stopping node is one of them. The
// partitions that they lead are unavailable already, and their ISRs shrink until the repair. A client of a broker
// cannot know that, because it sees only one listener.
func (v *View) cutOffLeaders(stopping int32) map[int32]bool {
	if !v.ThroughController || v.copiedAddress(stopping) == nil {
		return nil
	}
	brokers := map[int32]bool{}
	for id, n := range v.Nodes {
		brokers[id] = n.Copied != nil
	}
	return brokers
}

func (v *View) copiedAddress(id int32) *CopiedAddress {
	if n := v.Nodes[id]; n != nil {
		return n.Copied
	}
	return nil
}

// ownCopiedAddress tells a client of a broker that waiting may not bring the replicas of the stopping node in sync.
func (v *View) ownCopiedAddress(stopping int32) []string {
	c := v.copiedAddress(stopping)
	if c == nil || v.ThroughController {
		return nil
	}
	return []string{fmt.Sprintf("this node %s, so its followers may never catch up: %s%s", c.describe(), fixCopiedAddress,
		v.IfControllersServe(" when this check passes with --bootstrap-controller"))}
}
