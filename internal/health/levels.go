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
	if !v.Raises(l) {
		return false
	}
	if l.Name != features.MetadataVersionName {
		return l.Name == features.KRaftVersionName
	}
	return slices.ContainsFunc(features.Versions(), func(step features.MetadataVersion) bool {
		isPassed := features.MetadataVersion(l.Level).Includes(step) && v.Raises(metadataLevel(step))
		return isPassed && step.DidMetadataChange() && step != features.KIP1262 // the cluster id can be dropped again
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
	next, sharedKnown := v.DefaultMinISR.Get()
	if !sharedKnown {
		return &minISRLoss{"may weaken acks=all: it replaces the min.insync.replicas of the brokers, which is not known",
			fix + "N"}
	}
	nextKnown := true
	if next == NotSet {
		var file Settings
		file, nextKnown = v.leader().File.Get()
		next = max(file.MinISR, 1) // at worst, it is Kafka's default
	}
	var highest int
	var falling, unseen []int32
	for _, n := range v.sortedNodes() {
		if !n.storesTopics() {
			continue
		}
		present, known := v.minISR(n, NotSet).Get()
		if !known {
			unseen = append(unseen, n.ID)
			continue
		}
		highest = max(highest, present)
		if present > next {
			falling = append(falling, n.ID)
		}
	}
	switch {
	case falling != nil && nextKnown:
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
	if !v.MakesDynamic(l) || v.Watch == nil {
		return ""
	}
	// An unknown release passes, because the client checks the voters after the request.
	if newest, known := v.leader().newestStable(); !known || newest >= upgradesQuorum {
		return ""
	}
	return fmt.Sprintf("node %d leads with Kafka %s, which cannot make a static quorum dynamic",
		v.leader().ID, v.leader().release())
}

// newestStable returns the highest metadata.version of the node's own release. With unstable levels enabled, a node
// also claims levels of the next release, which it has implemented only in part.
func (n *Node) newestStable() (version features.MetadataVersion, known bool) {
	claimed, known := n.Newest.Get()
	if file, _ := n.File.Get(); !file.UnstableLevels {
		return claimed, known
	}
	return stableBelow(claimed), known
}

// stableBelow returns the highest stable metadata.version of the release whose highest unstable one is claimed. It
// returns claimed if there is no such release.
func stableBelow(claimed features.MetadataVersion) features.MetadataVersion {
	for _, stable := range releases() {
		if release, err := features.ParseRelease(stable.Release()); err == nil && release.DefaultVersion(true) == claimed {
			return stable
		}
	}
	return claimed
}

// MayClaimUnstable reports whether only the file of a node shows if an upgrade to its highest level is stable.
func (v *View) MayClaimUnstable(n *Node) bool {
	claimed, known := n.Newest.Get()
	return known && v.Raises(metadataLevel(claimed)) && stableBelow(claimed) != claimed
}

// release returns the newest release whose metadata.version the node supports, or "" if that is not known.
func (n *Node) release() string {
	newest, known := n.newestStable()
	if !known {
		return ""
	}
	for _, r := range releases() {
		if r <= newest {
			return r.Release()
		}
	}
	return "3.2 or older"
}

// releases returns the highest stable metadata.version of each Kafka release, the newest first.
func releases() (all []features.MetadataVersion) {
	for _, v := range slices.Backward(features.Versions()) {
		isListed := len(all) > 0 && all[len(all)-1].Release() == v.Release()
		if v.Production() && v != features.KIP1262 && !isListed {
			all = append(all, v)
		}
	}
	return all
}
