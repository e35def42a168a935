package election

import (
	"fmt"
	"slices"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/problem"
)

// This file keeps the records in remote storage. A leader deletes each remote segment whose epochs its own log lacks,
// so an empty leader deletes all of them. As long as none is elected, the operator can rebuild the partition from them.

// TieredKey is the setting with which a topic has segments in remote storage.
const TieredKey = "remote.storage.enable"

const rebuildSteps = `"If a tiered partition has lost all replicas" in docs/tiered-storage.md`

// maxTieredNames is far above shownNames, because the operator must act on each of these partitions.
const maxTieredNames = 2000

// hasOnlyEmptyLogs reports whether no running replica has ever had a record, although a lost one may have. A log whose
// local records have expired ends above offset 0, and has kept its epochs.
func (d Decision) hasOnlyEmptyLogs() bool {
	best, _, _ := d.seen.contest()
	log, isRead := best.Log.Get()
	return isRead && log.EndOffset == 0 && len(d.BrokersIn(DeclaredLost)) > 0
}

// lostTieredWinners returns the brokers that are starting, and that the controller may elect although their tiered
// replica is declared lost. That costs the remote segments, even if no other replica has a record to lose.
func (d Decision) lostTieredWinners() []int32 {
	if !d.seen.IsTiered.IsYes() {
		return nil
	}
	lostStarts := common(d.BrokersIn(Starting), d.declared)
	return common(brokersOf(d.selfElected(nil)), lostStarts)
}

func (p Plan) whereTiered(holds func(evidence.Fact) bool) Plan {
	return p.where(func(d Decision) bool { return holds(d.seen.IsTiered) })
}

func (p Plan) tieredNames() string { return problem.Abbreviate(namesOf(p.keys()), maxTieredNames) }

// The functions below return sentences for a step. Each begins with a blank, and is "" if it does not apply.

// rebuildAdvice is for partitions that have lost all replicas.
func (p Plan) rebuildAdvice() (advice string) {
	if tiered := p.whereTiered(evidence.Fact.IsYes); len(tiered) > 0 {
		advice = fmt.Sprintf(" An empty leader would delete all remote segments of %s. To keep them, first follow %s.",
			tiered.tieredNames(), rebuildSteps)
	}
	if len(p.whereTiered(evidence.Fact.IsUnknown)) > 0 {
		advice += " If a partition has tiered storage, rebuild it as in " + rebuildSteps +
			", or Kafka deletes its remote segments."
	}
	return advice
}

// emptyLeaderWarning is for an election. It goes ahead without the setting, because DESCRIBE_CONFIGS is optional, and
// most topics are not tiered.
func (p Plan) emptyLeaderWarning() string {
	atStake := p.whereTiered(evidence.Fact.IsUnknown).where(Decision.hasOnlyEmptyLogs)
	if len(atStake) == 0 {
		return ""
	}
	return fmt.Sprintf(" Only empty logs are left of %s, and %s could not be read (%s). "+
		"If one of these partitions is tiered, its new leader deletes all its remote segments. "+
		"To keep them, first follow %s.",
		atStake.tieredNames(), TieredKey, atStake[0].seen.IsTiered.Reason(), rebuildSteps)
}

// rebuildFirstWarning is for the start of brokers that have lost only some replicas. That step comes before the one
// with rebuildAdvice, and Kafka may elect such a broker as soon as it runs.
func (p Plan) rebuildFirstWarning(started []int32) string {
	exposed := p.With(StartEmpty).whereTiered(evidence.Fact.IsYes).where(func(d Decision) bool {
		return slices.ContainsFunc(d.selfElected(started), func(r Replica) bool { return !r.Running })
	})
	if len(exposed) == 0 {
		return ""
	}
	return fmt.Sprintf(" Before that start, see the last step, or Kafka may delete the remote segments of %s.",
		abbreviate(exposed.keys()))
}
