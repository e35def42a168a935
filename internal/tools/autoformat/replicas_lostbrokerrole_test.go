package autoformat

import "testing"

func TestNodeWithReplicasLosesTheBrokerRole(t *testing.T) {
	const warns = `nothing\nprocess.roles lacks broker, but node 1 still has replicas, which stay offline: a-0, b-0\. `
	b := newUsedBroker(t, "broker,controller")
	b.set("process.roles=controller", "listeners=C://n1:9093")
	b.expect(b.options(), warns+".*kstorage unregister --bootstrap-controller n1:9093 --broker-only 1$")

	b.set("log.dirs=$/m")
	b.expect(b.options(), warns)

	b.assign("a", b.ids[0], 2)
	b.assign("b", b.ids[0], 2)
	b.expect(b.options(), "nothing$")
}

func TestAdviceOnASecuredListenerUsesTheNodesFile(t *testing.T) {
	n := newMachine(t, "controller", "listener.security.protocol.map=C:SSL").node()
	matches(t, n.controllerAt("n2:9093").Kstorage("status").String(), ".* n2:9093 --config F$")
	var r Result
	n.adviseOnVote(&r, nil, nil, "n2:9093")
	const add = `.* \(the empty value of --bootstrap-controller is intended\): ` +
		"kstorage quorum --bootstrap-controller '' add-controller --config F --timeout 5m"
	matches(t, r.Notes[0], add+"$")
	n.adviseOnVote(&r, dynamicVoters(1), nil, "n2:9093")
	matches(t, n.warnings[0], add+" --replace$")
}
