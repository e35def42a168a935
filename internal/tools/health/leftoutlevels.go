package health

import (
	"fmt"
	"slices"

	"kstorage/features"
	"kstorage/internal/base/shell"
)

// UpgradeRequest says how the user has asked for the levels of an upgrade.
type UpgradeRequest int

// The ways to ask for levels.
const (
	// WithRelease is --release-version or --latest. A level is left out unless it is known to be safe.
	WithRelease UpgradeRequest = iota
	// ByName is --feature. kraft.version is refused only for what the command sees to be at stake. Eligible leader
	// replicas may also replace the value of a broker by the one that the operator has given the cluster.
	ByName
)

// LeftOut is a level of a release that an upgrade does not raise.
type LeftOut struct {
	features.Level
	Reason string `json:"reason"` // one line, which further lines with the way out may follow
}

// Warning returns the text for stderr.
func (l LeftOut) Warning() string { return fmt.Sprintf("%v is left out: %s", l.Level, l.Reason) }

// Obstacle returns why an upgrade must not send a level, with the way out, or "". It decides that for every form of
// upgrade, and for plan.
func (v *View) Obstacle(l features.Level) string {
	switch {
	case v.EnablesELR(l):
		return v.minISRObstacle(l)
	case v.MakesDynamic(l):
		return v.stepObstacle()
	}
	return ""
}

// advice continues an obstacle with a way out. Each command has its own line, so that it is easy to copy.
func advice(instruction string, commands ...shell.Command) string {
	text := "\n" + instruction + ":"
	for _, c := range commands {
		text += fmt.Sprintf("\n  %v", c)
	}
	return text
}

// Previewed returns the levels as a plan or a dry run reports them. A way out may need a metadata.version that only the
// upgrade gives the cluster.
func (v *View) Previewed(leftOut []LeftOut) []LeftOut {
	previewed := slices.Clone(leftOut)
	for i, l := range previewed {
		needed, _ := features.Requirements(l.Level) // a release has only known levels
		if v.EnablesELR(l.Level) && slices.ContainsFunc(needed, v.Raises) {
			previewed[i].Reason += "\nthat works only after the upgrade, because the feature needs a newer metadata.version"
		}
	}
	return previewed
}

// safeLevels separates the levels without an Obstacle from the others.
func (v *View) safeLevels(levels []features.Level) (safe []features.Level, leftOut []LeftOut) {
	for _, l := range levels {
		if why := v.Obstacle(l); why != "" {
			leftOut = append(leftOut, LeftOut{l, why})
		} else {
			safe = append(safe, l)
		}
	}
	return safe, leftOut
}
