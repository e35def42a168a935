package election

import "slices"

// This file works out what the controller does by itself when brokers start, and whose records an election deletes.

// selfElected returns the replicas that the controller may elect without a request, once these brokers have started.
// The brokers that are already starting count too.
//
// A member of the ELR leads if it was shut down cleanly. Otherwise it leaves the ELR when it registers, and an empty
// ELR lets the last known leader win. The metadata does not show which of the two will happen.
func (d Decision) selfElected(started []int32) (winners []Replica) {
	p := d.seen
	arrives := func(r Replica) bool { return !r.Running && (r.isStarting() || slices.Contains(started, r.Broker)) }
	if !slices.ContainsFunc(p.Replicas, arrives) {
		return nil
	}
	staysEligible := func(r Replica) bool { return p.ELR.Contains(r.Broker) && !arrives(r) }
	trusted := p.ISR.IDs()
	if p.ISR.Len() == 0 {
		trusted = p.ELR.IDs()
		if p.LastKnownELR.Len() == 1 && !slices.ContainsFunc(p.Replicas, staysEligible) {
			trusted = append(trusted, p.LastKnownELR.At(0))
		}
	}
	for _, r := range p.Replicas {
		if slices.Contains(trusted, r.Broker) && (r.Running || arrives(r)) {
			winners = append(winners, r)
		}
	}
	return winners
}

// badWinners returns those of selfElected that are known to be a bad choice: a log that was read to be worse than
// another one, or a replica that is declared lost and has shown no record.
func (d Decision) badWinners(started []int32) []Replica {
	return slices.DeleteFunc(d.selfElected(started), func(r Replica) bool {
		isWorse := !r.Log.IsUnknown() && !d.hasBestLog(r.Broker)
		mayBeEmpty := slices.Contains(d.declared, r.Broker) && !r.hasRecords()
		return len(d.losersTo(r)) == 0 || !(isWorse || mayBeEmpty)
	})
}

// losersTo returns the brokers that may have records which a winner lacks. They delete them when they follow it.
func (d Decision) losersTo(winner Replica) (losers []int32) {
	for i, r := range d.seen.Replicas {
		if r.Broker != winner.Broker && d.Replicas[i].State != DeclaredLost && !d.includes(winner, r) {
			losers = append(losers, r.Broker)
		}
	}
	return losers
}

// includes reports whether a winner is known to have each record of another replica that has not expired.
func (d Decision) includes(winner, other Replica) bool {
	won, isWinnerRead := winner.Log.Get()
	log, isOtherRead := other.Log.Get()
	switch {
	case isOtherRead && !other.hasRecords():
		return true
	case !isWinnerRead, !isOtherRead, log.EndOffset > won.EndOffset:
		return false
	case !winner.hasRecords(), log.LastEpoch == won.LastEpoch:
		return true
	}
	return other.IsPrefix.IsYes() && d.hasBestLog(winner.Broker)
}

// diverged returns the running brokers that may have records which the best log lacks, in order.
func (d Decision) diverged() (brokers []int32) {
	running := d.seen.running()
	for _, r := range running {
		if !d.includes(bestOf(running), r) {
			brokers = append(brokers, r.Broker)
		}
	}
	return sorted(brokers)
}

// awaited returns the brokers that the operator must start or repair before the logs can be compared.
func (d Decision) awaited() []int32 { return slices.Concat(d.brokersIn(Down), d.brokersIn(Failed)) }

// harmfulStarts returns those of the brokers whose start may let a bad winner lead. It assumes that the elections of
// the plan have taken place, because their step comes first.
func (p Plan) harmfulStarts(brokers []int32) []int32 {
	return p.waiting().collect(func(d Decision) (harmful []int32) {
		for _, winner := range d.badWinners(brokers) {
			if slices.Contains(brokers, winner.Broker) {
				harmful = append(harmful, winner.Broker)
			} else {
				harmful = append(harmful, common(d.seen.ELR.IDs(), brokers)...)
			}
		}
		return harmful
	})
}

// prematureStarts returns the members of an ELR whose start may let the last known leader win, while other replicas are
// down. If those start first, the next plan can compare that leader's log.
func (p Plan) prematureStarts() []int32 {
	return p.With(StartBroker).collect(func(d Decision) []int32 {
		eligible := d.seen.ELR.IDs()
		mayWinUncleanly := len(without(brokersOf(d.selfElected(d.Brokers)), eligible)) > 0
		if !mayWinUncleanly || len(without(d.Brokers, eligible)) == 0 {
			return nil
		}
		return common(d.Brokers, eligible)
	})
}

// spareBestLogs replaces each stop of a last known leader that would take the best log of another partition away. That
// partition would then wait for the stopped broker, and two such partitions would wait for each other.
func (p Plan) spareBestLogs() {
	stopped := p.With(StopBroker, StopFirst).Brokers()
	needed := p.waiting().collect(func(d Decision) []int32 {
		if d.logsDiffer() && len(without(d.bestBrokers(), stopped)) == 0 {
			return d.bestBrokers()
		}
		return nil
	})
	for i, d := range p {
		if d.Action != StopFirst || len(common(d.Brokers, needed)) == 0 || !d.logsDiffer() {
			continue
		}
		switch starting := d.brokersIn(Starting); {
		case d.isUrgent(): // only the stop leaves time to copy files
		case len(starting) > 0:
			p[i] = d.needs(Wait, starting)
		default:
			p[i] = d.needs(ElectFirst, d.awaited())
		}
	}
}
