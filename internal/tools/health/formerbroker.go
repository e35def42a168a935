package health

import (
	"cmp"
	"fmt"
	"slices"

	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
)

// A former broker is a combined node that has given up the broker role. Its registration as a broker stays, fenced, and
// with the feature levels of the release that it ran then.

// BrokerOnlyCommand returns the command that unregisters a former broker. connection has the options that connect to
// the cluster.
func BrokerOnlyCommand(connection shell.Target, id int32) string {
	return connection.Kstorage("unregister", "--broker-only", fmt.Sprint(id)).String()
}

func (v *View) isController(n *Node) bool { return n.Controller.IsYes() || v.Votes(n.ID) }

// mayBeFormerBroker reports whether a controller runs, and has a fenced registration as a broker. Unless the node has
// reported its roles, it may also be a combined node that is starting.
func (v *View) mayBeFormerBroker(n *Node) bool {
	return n.IsFenced() && v.isController(n) && v.Watch.IsUp(n.ID) && !n.HasBrokerRole.IsYes()
}

// formerBrokers returns the nodes that may be former brokers, and have no replicas. That leaves out nearly every
// combined node that is only restarting.
func (v *View) formerBrokers() (ids []int32) {
	partitions, known := v.Partitions.Get()
	if !known {
		return nil
	}
	for _, n := range v.sortedNodes() {
		if n.storesTopics() && v.mayBeFormerBroker(n) && replicasOn(partitions, n.ID).Count == 0 {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// formerBrokerFix returns the line of a fix for a node that may be a former broker, and holds back an upgrade.
func (v *View) formerBrokerFix(n *Node) string {
	return fmt.Sprintf("if node %d has given up the broker role, remove its old registration: %s",
		n.ID, BrokerOnlyCommand(v.Connection, n.ID))
}

// brokerOnlyHint returns the first line of a fix for a controller that cannot be unregistered as a whole, or "".
func (v *View) brokerOnlyHint(n *Node) string {
	if n.Broker.IsNo() || !v.isController(n) {
		return ""
	}
	return "if it has only given up the broker role, pass --broker-only\notherwise "
}

// fixWithKafkasTool is the way out if this client cannot confirm what the operator knows.
const fixWithKafkasTool = "if you are sure that its broker does not run and has no replicas, " +
	"use kafka-cluster.sh unregister"

// CanUnregisterBroker returns why the registration of a node as a broker must stay, or nil. The node may be a voter,
// and may be up. The watch must have lasted all of WatchTime, unless the node is up.
func CanUnregisterBroker(v *View, id int32) *problem.Problem {
	n := cmp.Or(v.Nodes[id], &Node{ID: id})
	refuse := func(why, fix string) *problem.Problem {
		return &problem.Problem{Where: why, Fix: fix, Err: ErrInvalidChange}
	}
	if p := v.distrustLeader(); p != nil {
		return refuse(p.What, p.Fix)
	}
	const askController = "ask with --bootstrap-controller, as a user with the CLUSTER_ACTION permission"
	partitions, partitionsKnown := v.Partitions.Get()
	mayRunAsBroker := v.Watch.IsUp(id) && !v.isController(n)
	switch {
	case !partitionsKnown:
		return refuse(v.partitionsUnseen(), fixWithKafkasTool)
	case !n.Broker.IsYes() && (n.Broker.IsNo() || v.HasFencedBrokers.IsYes()):
		return refuse("it is not registered as a broker", v.fixUnknownNode())
	case !n.Broker.IsYes():
		return refuse("this broker does not list fenced brokers", v.IfControllersServe(askController+"\n")+fixWithKafkasTool)
	}
	if replicas := replicasOn(partitions, id); replicas.Count > 0 {
		return refuse("it has replicas of "+replicas.describe("partition"), "reassign these partitions to other brokers")
	}
	switch {
	case n.HasBrokerRole.IsYes():
		return refuse("it runs with the broker role", "take broker out of its process.roles, and restart it")
	case mayRunAsBroker && n.Controller.IsNo():
		return refuse("it is up, and is not a controller", "stop it first")
	case mayRunAsBroker:
		return refuse("it is up, and is not known to be a controller", askController)
	}
	if p := checkPortsClosed(n.BrokerProbes); p != nil {
		return p
	}
	if !n.Unfenced.IsNo() {
		return &problem.Problem{Where: "its broker is not fenced yet", Err: ErrTooEarly}
	}
	return nil
}

// checkPortsClosed returns a problem unless the ports of a broker show that it does not run. A broker opens all its
// listeners together, so one refusal is enough if the other addresses are out of this client's reach.
func checkPortsClosed(probes []Probe) *problem.Problem {
	if i := slices.IndexFunc(probes, Probe.Connected); i >= 0 {
		p := finding(ErrInvalidChange, "its broker accepts connections at %s", probes[i].Address)
		p.Fix = "take broker out of its process.roles, and restart it\n" +
			"another program, such as a proxy, may listen there: " + fixWithKafkasTool
		return p
	}
	if slices.ContainsFunc(probes, func(p Probe) bool { return p.Outcome == Refused }) {
		return nil
	}
	why := "its registration has no address"
	if len(probes) > 0 {
		why = probes[0].Address + ": " + probes[0].Reason
	}
	p := finding(ErrInvalidChange, "the port of its broker is not known to be closed: %s", why)
	p.Fix = "run the command on a machine that reaches this address, such as the node's own\n" + fixWithKafkasTool
	return p
}
