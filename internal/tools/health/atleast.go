package health

import (
	"slices"

	"kstorage/features"
)

// AtLeast plans upgrade --latest --at-least. If the plan of Latest would leave metadata.version below the minimum, the
// result raises nothing, and has the blockers of the oldest release that is high enough.
func (p Planner) AtLeast(minimum features.MetadataVersion, targets []*Target) *Plan {
	if plan := p.planForUnsupportedServer(); plan != nil {
		plan.FallsShort = true
		return plan
	}
	required := metadataLevel(minimum)
	latest := p.Latest(targets)
	if !p.Raises(required) || LevelOf(latest.Levels, required.Name).Includes(required) {
		latest.Awaited = "" // a release that the user does not require is not worth a wait
		return latest
	}
	plan := p.newPlan(&Target{})
	plan.FallsShort = true
	for _, t := range slices.Backward(targets) {
		if !t.Version.Includes(minimum) {
			continue
		}
		plan.Blockers = append(plan.Blockers, p.blockers(t)...)
		if len(plan.Blockers) == 0 {
			plan.Blockers = append(plan.Blockers, p.refusal(t))
		}
		plan.Awaited = p.awaited([]*Target{t})
		break
	}
	return plan
}
