package health

import (
	"slices"

	"kstorage/features"
)

// PlanAtLeast plans upgrade --latest --at-least. If PlanLatest would leave metadata.version below the minimum, the
// result raises nothing, and has the blockers of the oldest release that is high enough.
func (v *View) PlanAtLeast(minimum features.MetadataVersion, targets []*Target) *Plan {
	if plan := v.planForUnsupportedServer(); plan != nil {
		plan.FallsShort = true
		return plan
	}
	required := metadataLevel(minimum)
	latest := v.PlanLatest(targets)
	if !v.Raises(required) || LevelOf(latest.Levels, required.Name).Includes(required) {
		latest.Awaited = "" // a release that the user does not require is not worth a wait
		return latest
	}
	plan := v.newPlan(&Target{})
	plan.FallsShort = true
	for _, t := range slices.Backward(targets) {
		if !t.Version.Includes(minimum) {
			continue
		}
		plan.Blockers = append(plan.Blockers, v.blockers(t)...)
		if len(plan.Blockers) == 0 {
			plan.Blockers = append(plan.Blockers, v.refusal(t))
		}
		plan.Awaited = v.awaited([]*Target{t})
		break
	}
	return plan
}
