package election

import "slices"

// This file works out what the controller does by itself when brokers start, and whose records an election deletes.

// selfElected returns the replicas that the controller may elect without a request, once these brokers have started.
// The brokers that are already starting count too.
//
// A member of the ELR leads if it was shut down cleanly. Otherwise it leaves the ELR when it registers, and an empty
// ELR lets the last known leader win. The metadata does not show which of the two will happen. If the topic allows
// unclean elections, any replica that arrives can win.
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
		winsUncleanly := p.AllowsUnclean.IsYes() && arrives(r)
		winsAsTrusted := slices.Contains(trusted, r.Broker) && (r.Running || arrives(r))
		if winsUncleanly || winsAsTrusted {
			winners = append(winners, r)
		}
	}
	return winners
}

// badWinners returns those of selfElected that are known to be a bad choice: a log that was read to be worse than
// another one, or a replica that is declared lost and has shown no record, while another one may have some.
func (d Decision) badWinners(started []int32) []Replica {
	return slices.DeleteFunc(d.selfElected(started), func(r Replica) bool {
		isWorse := !r.Log.IsUnknown() && !d.hasBestLog(r.Broker)
		mayBeEmpty := slices.Contains(d.declared, r.Broker) && !r.hasRecords()
		return !(isWorse || mayBeEmpty) || !d.mayCostRecords(r)
	})
}

// uncomparedLeaders returns the last leaders among selfElected, if another replica may have records.
func (d Decision) uncomparedLeaders(started []int32) []int32 {
	winners := slices.DeleteFunc(d.selfElected(started), func(r Replica) bool { return !d.mayCostRecords(r) })
	return common(brokersOf(winners), d.seen.lastLeaders())
}

// mayCostRecords reports whether a winner may lack records of a replica that is not lost.
func (d Decision) mayCostRecords(winner Replica) bool {
	return slices.ContainsFunc(d.seen.Replicas, func(other Replica) bool {
		isLost := slices.Contains(d.BrokersIn(DeclaredLost), other.Broker)
		return other.Broker != winner.Broker && !isLost && !d.includes(winner, other)
	})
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
func (d Decision) awaited() []int32 { return slices.Concat(d.BrokersIn(Down), d.BrokersIn(Failed)) }

// harmedBy returns the decisions in which the start of these brokers may let one of them win with a bad log.
func (p Plan) harmedBy(started ...int32) Plan {
	return p.waiting().where(func(d Decision) bool { return len(common(brokersOf(d.badWinners(started)), started)) > 0 })
}

// ifStarting returns the plan for the case that a broker is starting on each combined node that fetches.
func (p Plan) ifStarting() (assumed Plan) {
	for _, d := range p {
		partition := d.seen
		partition.Replicas = slices.Clone(d.seen.Replicas)
		for i := range partition.Replicas {
			partition.Replicas[i].IsController = false
		}
		assumed = append(assumed, decide(partition, Lost{brokers: d.declared}))
	}
	return assumed
}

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

// prematureStarts returns the members of the ELR that should wait while another replica is down. Their start may let
// the last known leader win, and only a plan that has read the other log can prevent that.
func (d Decision) prematureStarts() []int32 {
	eligible := without(d.seen.ELR.IDs(), d.seen.lastLeaders())
	if len(without(d.Brokers, eligible)) == 0 {
		return nil
	}
	return common(d.Brokers, eligible)
}

// behindLastLeader returns the brokers that an unclean election would choose if they started before the last leader.
func (d Decision) behindLastLeader() []int32 {
	last := common(d.seen.lastLeaders(), d.Brokers)
	if len(last) == 0 || len(d.BrokersIn(Running)) > 0 {
		return nil
	}
	return without(d.Brokers, last)
}
