package health

import (
	"fmt"
	"slices"

	"kstorage/internal/base/problem"
)

// This file judges brokers that advertise the same address, as they do after a copy of advertised.listeners.
//
//	the client has found out               health                 --can-stop
//	which broker responds there            the copies are absent  does not count on them, but lets them stop
//	nothing, for example because of SASL   they all count as one  refuses for every broker

// SharedAddress is an address that several unfenced brokers advertise, and on which the clients of one of them depend.
type SharedAddress struct {
	Address string
	Brokers []int32 // all that advertise it, in order
	// Copies are those of them that no client reaches, because another broker responds there. It is empty if the client
	// could not check that. Any of the brokers may then be the one that responds.
	Copies []int32
}

const (
	fixCopiedAddress = "correct its advertised.listeners, and restart it"
	// onlyIfSoleReason keeps a restart despite a refusal from overruling a voter or a replica that is still catching up.
	onlyIfSoleReason = "only if all other nodes are up, and the shared address is the only reason for the refusal"
	seeCopiedAddress = `see "Restart a broker with a copied address" in docs/upgrade.md`
)

func (a *SharedAddress) isUnchecked() bool { return a != nil && len(a.Copies) == 0 }

// hasCopiedAddress reports whether another broker is known to respond in place of this one. n may be nil.
func (n *Node) hasCopiedAddress() bool { return n != nil && n.Shared != nil && !n.Shared.isUnchecked() }

// NameBrokers is problem.Named for a list that may have hundreds of brokers.
func NameBrokers(ids []int32) string {
	const shown = 10
	if len(ids) <= shown {
		return problem.Named("broker", ids)
	}
	return fmt.Sprintf("%s and %d more", problem.Named("broker", ids[:shown]), len(ids)-shown)
}

// describe returns the one sentence about all brokers at the address.
func (a *SharedAddress) describe() string {
	owners := slices.DeleteFunc(slices.Clone(a.Brokers), func(id int32) bool { return slices.Contains(a.Copies, id) })
	switch {
	case a.isUnchecked():
		return fmt.Sprintf("%s share the address %s, so clients reach at most one of them", NameBrokers(a.Brokers), a.Address)
	case len(owners) == 0:
		return fmt.Sprintf("%s share the address %s, and another broker responds there", NameBrokers(a.Brokers), a.Address)
	}
	return fmt.Sprintf("%s %s the address %s with %s, and %s not respond there", NameBrokers(a.Copies),
		problem.ForCount(a.Copies, "shares", "share"), a.Address, NameBrokers(owners),
		problem.ForCount(a.Copies, "does", "do"))
}

func (a *SharedAddress) fix() string {
	if a.isUnchecked() {
		return "find each broker whose advertised.listeners is a copy, correct that setting, and restart that broker"
	}
	return problem.ForCount(a.Copies, fixCopiedAddress,
		"correct their advertised.listeners, and restart them one at a time")
}

// fault is the sentence for a verdict on the health.
func (a *SharedAddress) fault() string { return fmt.Sprintf("%s (%s)", a.describe(), a.fix()) }

// addressObstacle is the sentence for a verdict on a stop.
func (v *View) addressObstacle(a *SharedAddress) string {
	if !a.isUnchecked() {
		return fmt.Sprintf("%s, so %s cannot take over partitions: %s",
			a.describe(), problem.ForCount(a.Copies, "it", "they"), a.fix())
	}
	tryFirst := ""
	if !v.ThroughController { // a user of the controllers may have the permission that this one lacks
		tryFirst = v.IfControllersServe("first run this check with --bootstrap-controller, which may find the copy; " +
			"if it does not, ")
	}
	return fmt.Sprintf("%s: %s%s although this check refuses, because that is the repair (one broker at a time, and "+
		"%s; the partitions that it leads may be offline meanwhile; %s)",
		a.describe(), tryFirst, a.fix(), onlyIfSoleReason, seeCopiedAddress)
}

// addressToBlame returns the shared address of a running broker, or nil. Its sentence replaces the one about that
// broker, because a response or a silence at the address may be that of another broker.
func (v *View) addressToBlame(n *Node) *SharedAddress {
	isRunning := v.Watch.IsUp(n.ID) && !n.ShuttingDown.IsYes()
	if !isRunning {
		return nil
	}
	return n.Shared
}

// withoutRepeats keeps the first of equal sentences. All brokers at a shared address have the same one.
func withoutRepeats(sentences []string) (distinct []string) {
	for _, sentence := range sentences {
		if !slices.Contains(distinct, sentence) {
			distinct = append(distinct, sentence)
		}
	}
	return distinct
}

// uncheckedAddressObstacles refuses the stop of every broker while it is not known which broker responds at a shared
// address. The stopping broker may be the only one that clients reach, or may hand its partitions to a copy.
func (v *View) uncheckedAddressObstacles(stopping int32) (obstacles []string) {
	if n := v.Nodes[stopping]; n == nil || !n.storesTopics() {
		return nil
	}
	for _, n := range v.sortedNodes() {
		if n.Shared.isUnchecked() {
			obstacles = append(obstacles, v.addressObstacle(n.Shared))
		}
	}
	return obstacles
}

// outOfServiceBeside is outOfService while another node stops. If that node has a copied address, its restart is the
// repair, and other such brokers count, because they still follow. Otherwise two of them would block each other.
func (v *View) outOfServiceBeside(n *Node, stopping int32) string {
	if !v.Nodes[stopping].hasCopiedAddress() {
		return v.outOfService(n)
	}
	asFollower := *n
	asFollower.Shared = nil
	return v.outOfService(&asFollower)
}

// cutOffLeaders returns the brokers with a copied address, if the stopping node is one of them. Neither followers nor
// clients on other machines reach them, so the ISRs of the partitions that they lead shrink until the repair. A client
// of a broker cannot know that, because it sees only one listener.
func (v *View) cutOffLeaders(stopping int32) map[int32]bool {
	if !v.ThroughController || !v.Nodes[stopping].hasCopiedAddress() {
		return nil
	}
	brokers := map[int32]bool{}
	for id, n := range v.Nodes {
		brokers[id] = n.hasCopiedAddress()
	}
	return brokers
}

// ownCopiedAddress tells a client of a broker that waiting may not bring the replicas of the stopping node in sync.
// A controller shows all listeners, and so may allow the stop. It does not if the node has another listener of its own,
// or if the brokers refuse a client of the controllers. So the advice also needs a way out without any check.
func (v *View) ownCopiedAddress(stopping int32) []string {
	n := v.Nodes[stopping]
	if !n.hasCopiedAddress() || v.ThroughController {
		return nil
	}
	return []string{fmt.Sprintf("this node shares the address %s, and does not respond there, so its followers may "+
		"never catch up: %s when this check passes%s; if no check passes, restart it anyway, but %s "+
		"(the partitions that it leads are offline meanwhile; %s)",
		n.Shared.Address, fixCopiedAddress, v.IfControllersServe(" with --bootstrap-controller"),
		onlyIfSoleReason, seeCopiedAddress)}
}
