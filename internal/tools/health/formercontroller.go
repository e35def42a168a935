package health

import (
	"fmt"

	"kstorage/features"
	"kstorage/internal/base/shell"
)

// A former controller is a combined node that has become a broker. Its registration as a controller stays, with the
// feature levels of the release that it ran then. The fetches of the broker make that controller seem to be up.

// mayBeFormerController reports whether only its registration as a controller can keep an observer from these levels.
func (v *View) mayBeFormerController(n *Node, levels []features.Level) bool {
	broker := Node{File: n.File}
	ranges, known := n.BrokerRanges.Get()
	broker.Support(ranges)
	_, brokerIsTooOld := broker.firstUnsupported(levels)
	return known && !brokerIsTooOld && n.Controller.IsYes() && v.Watch.IsUp(n.ID) && !v.Votes(n.ID)
}

func (v *View) leaderUnregistersControllers() bool {
	return v.leader().isKstorage() || v.metadataVersion().SupportsControllerUnregistration()
}

// UnregisterFormerController returns the line of a fix. Its command never removes a voter or a broker.
func UnregisterFormerController(connection shell.Target, id int32) string {
	return fmt.Sprintf("if node %d is now only a broker, remove its registration as a controller: %v",
		id, connection.Kstorage("quorum", "remove-controller", "--controller-id", fmt.Sprint(id), "--unregister"))
}

func (v *View) formerControllerFix(n *Node) string {
	if v.leaderUnregistersControllers() {
		return UnregisterFormerController(v.Connection, n.ID)
	}
	return fmt.Sprintf("if node %d is now only a broker, leave that broker running; "+
		"a Kafka leader cannot unregister its controller below metadata.version 4.4-IV2\n"+
		"on its machine, with a new directory, %s", n.ID, UnregisterWayOut)
}
