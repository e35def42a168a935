package election

import (
	"fmt"
	"slices"

	"kstorage/internal/base/problem"
)

// checkSteps withdraws the declaration of the brokers that are starting, until the operator has looked at their disks.
func (p Plan) checkSteps(in Invocation) []Step {
	if len(p) == 0 {
		return nil
	}
	brokers := problem.Named("broker", p.Brokers())
	text := fmt.Sprintf("Stop %s now, and check %s disks. A broker in --lost-disks is starting, and Kafka may elect it "+
		"for %s, even if it is empty.%s If it has its replicas, run this instead of the other steps.",
		brokers, problem.ForCount(p.Brokers(), "its", "their"), p.counted(), awaitEnd(p.Brokers()))
	return []Step{
		{Text: text + in.Outage.stopWarning(p.Brokers()), Command: in.command(in.Lost.withoutBrokers(p.Brokers()))},
		Step{}.withAlternative("the replicas of "+brokers+" are lost, and only after the stop", in.command(in.Lost)),
	}
}

// stopSteps leaves a stop that can wait until after the elections, which may need that broker.
func (p Plan) stopSteps(in Invocation) []Step {
	stops := p.With(StopBroker, StopFirst)
	if len(p.With(Elect, Reorder)) > 0 {
		stops = stops.where(Decision.isUrgent)
	}
	if len(stops) == 0 {
		return nil
	}
	when := "now"
	if !stops.IsUrgent() {
		when = "first"
	}
	return stops.stopping(in, p, fmt.Sprintf(" %s, or Kafka elects a shorter log for %s.", when, stops.counted()))
}

// stopEarlierSteps names one set of brokers at a time. Another partition may have its best log on one of them.
func (p Plan) stopEarlierSteps(in Invocation) []Step {
	stops := p.With(StopEarlier)
	if len(stops) == 0 {
		return nil
	}
	brokers := slices.MinFunc(stops, func(a, b Decision) int { return len(a.Brokers) - len(b.Brokers) }).Brokers
	served := stops.where(func(d Decision) bool { return slices.Equal(d.Brokers, brokers) })
	return served.stopping(in, p,
		fmt.Sprintf(", because a shorter log comes first in %s whose replicas cannot be reordered.", served.counted()))
}

// stopping returns the step that stops the brokers of the decisions. why ends its first sentence. Its command gives up
// the stopped replicas that the elections do not need. The next plan would otherwise ask to start their brokers again.
// It also carries their other logs of the whole plan.
func (p Plan) stopping(in Invocation, whole Plan, why string) []Step {
	stopped := p.Brokers()
	lost := in.Lost.with(p, func(d Decision) []int32 {
		if len(without(d.bestBrokers(), stopped)) == 0 {
			return d.Brokers
		}
		return common(d.BrokersIn(Running), stopped)
	})
	lost = lost.withReadings(whole, stopped)
	text := "Stop " + problem.Named("broker", stopped) + why + awaitEnd(stopped) +
		" Then run this instead of the other steps. Start each stopped broker again after the election." + onlyThisOutage
	if len(without(p.Survivors(), stopped)) == 0 {
		text += " If the command then reaches no broker, use --bootstrap-controller."
	}
	text += in.Outage.stopWarning(stopped) + lost.roomWarning() + p.divergenceWarning()
	return []Step{{Text: text, Command: in.command(lost)}}
}

// awaitEnd follows each request to stop brokers, because kafka-server-stop.sh returns while they still run.
func awaitEnd(brokers []int32) string {
	return " Wait until the " + problem.ForCount(brokers, "process has", "processes have") + " ended."
}
