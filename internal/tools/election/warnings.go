package election

import "slices"

// StartWarning is for an operator who may start a broker. It names no broker or partition, because the logs that could
// narrow it cannot be read before the start.
const StartWarning = "after a crash, a lost disk or an unclean election, the start of a broker can delete records on " +
	"any replica, even of a partition with a leader. So first copy all replicas of that broker's partitions: " +
	"see docs/offline-partitions.md"

// Warnings returns what the operator must know besides the steps, also if no partition is offline.
func (p Plan) Warnings(o *Outage, lost Lost) (warnings []string) {
	for _, finding := range o.FailedLeaders {
		warnings = append(warnings, finding+", so more partitions may go offline: run this command again in a few "+
			"seconds, and stop that broker if this warning remains")
	}
	hasOwnSteps := len(p.With(StartEmpty)) < len(p)
	if len(o.FailedLeaders) > 0 && o.MayNeverFence && !hasOwnSteps {
		warnings = append(warnings, "while all brokers are stopped, Kafka 3.9 may not fence any of them. Only if the "+
			"active controller runs that release, and no broker has run for a minute: save the replicas, "+
			"start only one broker that has its disks, and run this command again")
	}
	if o.Unchecked != "" {
		warnings = append(warnings, "the brokers could not be checked within the timeout, so partitions may still go "+
			"offline: "+o.Unchecked)
	}
	awaitsRepair := slices.ContainsFunc(p, func(d Decision) bool { return len(d.BrokersIn(Failed)) > 0 })
	if len(o.Starting) > 0 || len(without(o.Down, lost.brokers)) > 0 || awaitsRepair {
		warnings = append(warnings, StartWarning)
	}
	return append(warnings, p.uncleanWarnings(o)...)
}
