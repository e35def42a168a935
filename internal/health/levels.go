package health

import (
	"fmt"
	"slices"

	"kstorage/features"
	"kstorage/internal/metadata"
)

// Raises reports whether l is above the present level of its feature.
func (v *View) Raises(l features.Level) bool {
	present := v.Level(l.Name)
	if l.Name == features.MetadataVersionName && !v.metadataVersion().Known() {
		return l.Level > present.Level // it is older or newer than all that have a name here
	}
	return !present.Includes(l)
}

// oneWay reports whether a cluster cannot return from l to its present level.
func (v *View) oneWay(l features.Level) bool {
	if !v.Raises(l) || l.Name != features.MetadataVersionName {
		return v.Raises(l) && l.Name == features.KRaftVersionName
	}
	return slices.ContainsFunc(features.Versions(), func(step features.MetadataVersion) bool {
		return step.DidMetadataChange() && step != features.KIP1262 && // the cluster id can be dropped again
			features.MetadataVersion(l.Level).Includes(step) && v.Raises(metadataLevel(step))
	})
}

func metadataLevel(v features.MetadataVersion) features.Level {
	return features.Level{Name: features.MetadataVersionName, Level: int16(v)}
}

// Consequences returns what an operator must know before an upgrade to these levels: what cannot be undone, and what
// weakens acks=all. v needs only its Levels, unless EnablesELR.
func Consequences(v *View, levels []features.Level) (warnings []string) {
	for _, l := range levels {
		switch {
		case v.EnablesELR(l):
			if loss := v.minISRLoss(); loss != nil {
				warnings = append(warnings, fmt.Sprintf("%v %s; to prevent that, first %s", l, loss.what, loss.fix))
			}
		case !v.oneWay(l) || v.StaysStatic(l) != "":
		case l.Name == features.KRaftVersionName:
			warnings = append(warnings, fmt.Sprintf("%v cannot be undone: it makes the static quorum dynamic", l))
		default:
			warnings = append(warnings, fmt.Sprintf("%v cannot be undone: the metadata format has changed since %v",
				l, v.metadataVersion()))
		}
	}
	return warnings
}

// EnablesELR reports whether l enables eligible leader replicas (KIP-966).
func (v *View) EnablesELR(l features.Level) bool {
	return l.Name == metadata.EligibleReplicasFeature && l.Level > 0 && v.Level(l.Name).Level == 0
}

type minISRLoss struct{ what, fix string }

// minISRLoss returns nil if it is known that enabling eligible leader replicas lowers no broker's min.insync.replicas.
// The active controller then deletes the dynamic values of single brokers. Unless there is a dynamic value for all
// brokers, it also sets one from its own file, which overrides theirs.
func (v *View) minISRLoss() *minISRLoss {
	const fix = "set it for all brokers: kafka-configs.sh --bootstrap-server BROKER --alter --entity-type brokers " +
		"--entity-default --add-config min.insync.replicas="
	described := func(n *Node) bool { return n.Broker && n.File != nil }
	if !v.Complete && !slices.ContainsFunc(v.sortedNodes(), described) {
		return &minISRLoss{"may weaken acks=all: it replaces the min.insync.replicas of the brokers, which is not known",
			fix + "N"}
	}
	next, known := v.DefaultMinISR, true
	if next == 0 {
		if next, known = 1, v.leader().File != nil; known {
			next = v.leader().File.MinISR
		}
	}
	var highest int
	var falling, unseen []int32
	for _, n := range v.sortedNodes() {
		if !n.storesTopics() {
			continue
		}
		present := v.minISR(n, 0)
		if highest = max(highest, present); present == 0 {
			unseen = append(unseen, n.ID)
		} else if present > next {
			falling = append(falling, n.ID)
		}
	}
	switch {
	case falling != nil && known:
		return &minISRLoss{fmt.Sprintf("weakens acks=all: min.insync.replicas of brokers %v falls from %d to %d",
			falling, highest, next), fix + fmt.Sprint(highest)}
	case falling != nil:
		return &minISRLoss{fmt.Sprintf("may weaken acks=all: it replaces min.insync.replicas=%d of brokers %v by the "+
			"controller's value, which is 1 by default", highest, falling), fix + fmt.Sprint(highest)}
	case unseen != nil:
		return &minISRLoss{fmt.Sprintf("may weaken acks=all: it replaces the min.insync.replicas of brokers %v, "+
			"which is not known", unseen), fix + "N"}
	}
	return nil
}

// upgradesQuorum is the first metadata.version of a release whose leader can make a static quorum dynamic. Older ones
// accept the request, and change only the level that they report.
const upgradesQuorum features.MetadataVersion = 27 // 4.1-IV1

// LeaderNeeded says which leader can raise kraft.version.
const LeaderNeeded = "the active controller must run Kafka 4.1 or newer, or kstorage"

// MakesDynamic reports whether l makes a static quorum dynamic.
func (v *View) MakesDynamic(l features.Level) bool {
	return l == features.Level{Name: features.KRaftVersionName, Level: 1} && v.Raises(l)
}

// StaysStatic returns why the leader would accept l but leave the quorum static, or "".
func (v *View) StaysStatic(l features.Level) string {
	if !v.MakesDynamic(l) || v.Watch == nil || v.leader().Newest == 0 || v.leader().Newest >= upgradesQuorum {
		return ""
	}
	return fmt.Sprintf("node %d leads with Kafka %s, which cannot make a static quorum dynamic",
		v.leader().ID, v.leader().release())
}

// release returns the newest release whose metadata.version the node supports; "": not known.
func (n *Node) release() string {
	if n.Newest == 0 {
		return ""
	}
	for _, r := range releases() {
		if r <= n.Newest {
			return r.Release()
		}
	}
	return "3.2 or older"
}

// releases returns the highest stable metadata.version of each Kafka release, the newest first.
func releases() (all []features.MetadataVersion) {
	for _, v := range slices.Backward(features.Versions()) {
		if v.Production() && v != features.KIP1262 && (all == nil || all[len(all)-1].Release() != v.Release()) {
			all = append(all, v)
		}
	}
	return all
}
