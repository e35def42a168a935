package lostreplicas

import (
	"fmt"
	"slices"
	"strings"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
)

// endangeredReplicas returns the lost replicas that the broker could lead. It would then make the other replicas
// truncate their logs.
func (g *Guard) endangeredReplicas(image *metadata.Image) (endangered []replica) {
	for _, r := range missingReplicas(image, g.Config.NodeID, g.dirs.partitions()) {
		if g.isEndangered(image, r) {
			endangered = append(endangered, r)
		}
	}
	return endangered
}

func (g *Guard) isEndangered(image *metadata.Image, r replica) bool {
	isUnclean := func() bool { return !electsUncleanly(image, r.topic, g.Config).IsNo() }
	return couldLead(&r.Partition, g.Config.NodeID, isUnclean)
}

// judgeReplicas returns what a broker must wait for, or nil.
func (g *Guard) judgeReplicas(view Cluster) *problem.Problem {
	salvage := g.judgeSalvage(view.Image)
	endangered := g.endangeredReplicas(view.Image)
	oldSession := g.judgeOldSession(view, endangered)
	waitsToWrite := oldSession != nil && g.WriteTopicIDs // the salvage could offer the option that this run already has
	switch {
	case salvage != nil && !waitsToWrite:
		return salvage
	case oldSession != nil:
		return oldSession
	case endangered == nil:
		return nil
	}
	return &problem.Problem{
		What: fmt.Sprintf("other leaders: the empty broker %d could lead partitions and truncate their other replicas",
			g.Config.NodeID),
		Where: abbreviate(endangered),
		Fix:   g.doubtAbout(view.Image, endangered) + g.fixEndangered(view, endangered),
	}
}

// judgeOldSession returns an obstacle if a broker with endangered replicas is not fenced yet.
func (g *Guard) judgeOldSession(view Cluster, endangered []replica) *problem.Problem {
	id := g.Config.NodeID
	if b := view.Image.Broker(id); endangered == nil || b == nil || b.Fenced {
		return nil
	}
	fix := "if that takes longer than broker.session.timeout.ms, check that the quorum commits: " +
		view.Controller.Kstorage("status").String()
	if !view.IDInUse.IsNo() {
		fix += fmt.Sprintf("\nif the quorum is healthy, another broker has node.id %d", id)
	}
	return &problem.Problem{
		What:  fmt.Sprintf("the old session of broker %d to expire", id),
		Where: "the controller still counts its lost replicas as in sync: " + abbreviate(endangered),
		Fix:   fix,
	}
}

// isEligibleWithoutData reports whether the controller takes a replica that the broker has lost for complete.
func isEligibleWithoutData(image *metadata.Image, broker int32, kept map[string]bool) bool {
	isEligible := func(r replica) bool { return r.ELR.Contains(broker) }
	return slices.ContainsFunc(missingReplicas(image, broker, kept), isEligible)
}

// couldLead reports whether a broker could become the leader of a partition with other replicas before it has copied
// their data.
func couldLead(p *metadata.Partition, broker int32, unclean func() bool) bool {
	switch {
	case p.Replicas.Len() < 2 || !p.Replicas.Contains(broker):
		return false
	case p.NeverLed():
		return false // a restored partition has never had a leader, so no replica has data
	case p.ISR.Contains(broker):
		return true // even beside others: if they fail before the broker is fenced, it stays as the last one
	case p.Leader != metadata.NoLeader:
		return false
	}
	// The last known leader is elected when no eligible replica is left, and a crash makes a replica ineligible.
	onlyEligible := p.ELR.Contains(broker) && p.ELR.Len() == 1
	return p.LastKnownELR.Contains(broker) || onlyEligible || unclean()
}

// electsUncleanly reports whether any replica of a topic may lead. The controller's file is not in the metadata, so the
// node's own stands for it.
func electsUncleanly(image *metadata.Image, topic string, conf *config.Config) evidence.Fact {
	const key = "unclean.leader.election.enable"
	if value, ok := image.Config(config.OfTopic, topic, key); ok {
		return evidence.Is(strings.EqualFold(value, "true"))
	}
	settings := image.NodeConfig(conf.NodeID, conf)
	fileDecides := settings.Own[key] == "" && settings.All[key] == ""
	if reason := conf.Unknown(key); reason != "" && fileDecides {
		return evidence.Unknown("%s", reason)
	}
	return evidence.Is(strings.EqualFold(settings.TopicDefault(key), "true"))
}

// doubtAbout returns a line of advice if one of the replicas is endangered only by an unknown setting, or "".
func (g *Guard) doubtAbout(image *metadata.Image, endangered []replica) string {
	for _, r := range endangered {
		leadsCleanly := couldLead(&r.Partition, g.Config.NodeID, func() bool { return false })
		if unclean := electsUncleanly(image, r.topic, g.Config); unclean.IsUnknown() && !leadsCleanly {
			return "kstorage cannot see whether unclean leader elections are on. If they are off, " +
				"set this to false: " + unclean.Reason() + "\n"
		}
	}
	return ""
}
