package autoformat

import (
	"fmt"
	"slices"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/tools/election"
)

// This file has the advice for a broker that has lost replicas of offline partitions. It never prints an election,
// because the metadata does not show which replica has the best log.

// maxDeclared limits the length of a printed command. A broker that still waits then prints the next partitions.
const maxDeclared = 2000

// fixEndangered returns the ways out for a fenced broker that could lead these replicas, which it has lost.
func (n *joiningNode) fixEndangered(image *metadata.Image, endangered []replica) string {
	const ifLost = "check that the disk is mounted. If it is lost, "
	plan := n.planCommand(image, endangered)
	leader, found := lastLeader(image, endangered, n.Config.NodeID)
	if !found || n.keepsOfflineReplica(image) {
		return ifLost + "follow the steps that this command prints before you start another broker:\n" + plan +
			"\nif no broker runs, start one of the others for that command. Warning: " + election.StartWarning +
			"\nonly if no other replica has the data, give up the records of these partitions: " + n.acceptCommand()
	}
	fix := ifLost + fmt.Sprintf("no election is needed: broker %d, the last known leader, runs, and leads again as soon "+
		"as this broker starts\n", leader)
	if !slices.ContainsFunc(endangered, func(r replica) bool { return r.Replicas.Len() > 2 }) {
		return fix + "run: " + n.acceptCommand()
	}
	// That leader has crashed, or it would still be eligible. So it may have lost records that a third replica has.
	return fix + "first compare the logs: " + plan +
		fmt.Sprintf("\nif that command chooses broker %d for all partitions, skip its steps, and run: ", leader) +
		n.acceptCommand() + "\notherwise follow its steps"
}

// keepsOfflineReplica reports whether the broker may have the best of several logs of an offline partition. A broker
// that accepts a loss leaves that partition's ELR too, which can elect a worse log.
func (n *joiningNode) keepsOfflineReplica(image *metadata.Image) bool {
	kept := n.dirs.partitions()
	return slices.ContainsFunc(replicasOf(image, n.Config.NodeID), func(r replica) bool {
		return r.Leader == metadata.NoLeader && !r.isOnlyOne() && kept[r.name()]
	})
}

// lastLeader returns the broker that the controller elects for all these partitions once the empty broker has
// registered, and so has left their ELRs. It is found only if it runs on the disk that it had as their leader.
func lastLeader(image *metadata.Image, replicas []replica, empty int32) (leader int32, found bool) {
	last := replicas[0].LastKnownELR
	if last.Len() != 1 {
		return metadata.NoLeader, false
	}
	b := image.Broker(last.At(0))
	if b == nil || b.Fenced || b.InControlledShutdown {
		return metadata.NoLeader, false
	}
	for _, r := range replicas {
		isNext := r.ISR.Len() == 0 && r.ELR == metadata.BrokersOf(empty) && r.LastKnownELR == last
		hasReplica := r.Replicas.Contains(b.ID) && b.Online(r.Directory(b.ID))
		if !isNext || !hasReplica {
			return metadata.NoLeader, false
		}
	}
	return b.ID, true
}

// warnOfOfflinePartitions warns a broker that starts without its replicas of offline partitions. The controller does
// not elect it by itself, but an unclean election would.
func (n *joiningNode) warnOfOfflinePartitions(image *metadata.Image) {
	id := n.Config.NodeID
	offline := slices.DeleteFunc(missingReplicas(image, id, n.dirs.partitions()), func(r replica) bool {
		return r.Leader != metadata.NoLeader || r.isOnlyOne() || r.NeverLed()
	})
	if len(offline) == 0 {
		return
	}
	n.warn("broker %d starts without its replicas of offline partitions: %s. An unclean election can "+
		"choose this broker, and the other replicas then truncate their logs. Elect only while this broker is stopped and "+
		"fenced, or with the steps that this command prints: %s", id, abbreviate(offline), n.planCommand(image, offline))
}

// planCommand returns the command that works out the elections. If the broker still has other replicas, the command
// declares only the given ones lost.
func (n *joiningNode) planCommand(image *metadata.Image, missing []replica) string {
	var lost election.Lost
	if len(n.dirs.partitions()) == 0 && n.dirs.failedDisks() == 0 {
		lost.AddBrokers(n.Config.NodeID)
	} else {
		for _, r := range missing[:min(len(missing), maxDeclared)] {
			lost.AddReplica(n.Config.NodeID, r.topic, r.ID)
		}
	}
	return election.PlanCommand(image, n.Config.BrokerListener, lost, nil)
}
