package health

import (
	"fmt"
	"slices"

	"kstorage/features"
	"kstorage/internal/metadata"
	"kstorage/internal/problem"
)

// Target is a possible upgrade.
type Target struct {
	Version features.MetadataVersion
	Levels  []features.Level // those of the request, metadata.version first

	// The client fills in the response to a validate-only request.
	Accepted bool
	Refusal  string // "" if it was accepted or not validated
	Failure  string // why the cluster did not decide
}

// ReleaseTarget returns what upgrade --release-version asks for.
func ReleaseTarget(version features.MetadataVersion) *Target {
	off := func(l features.Level) bool { return l.Level == 0 }
	return &Target{Version: version, Levels: slices.DeleteFunc(features.Mapping(version), off)}
}

// LatestTargets returns the releases that upgrade --latest may go to, the newest first. Each raises only the features
// whose default differs from that of the present metadata.version, and leaves out kraft.version, features that an
// operator has disabled, and eligible leader replicas if they may weaken acks=all.
func LatestTargets(v *View) (targets []*Target) {
	for _, version := range releases() {
		if !v.Raises(metadataLevel(version)) {
			break
		}
		t := &Target{Version: version, Levels: []features.Level{metadataLevel(version)}}
		for _, l := range v.newDefaults(version) {
			if !v.EnablesELR(l) || v.minISRLoss() == nil {
				t.Levels = append(t.Levels, l)
			}
		}
		targets = append(targets, t)
	}
	return targets
}

func (v *View) newDefaults(version features.MetadataVersion) (levels []features.Level) {
	for _, f := range features.All() {
		old := f.DefaultLevel(v.metadataVersion())
		l := features.Level{Name: f.Name(), Level: f.DefaultLevel(version)}
		disabled := old > 0 && v.Level(l.Name).Level == 0
		if l.Level > old && v.Raises(l) && !disabled && l.Name != features.KRaftVersionName {
			levels = append(levels, l)
		}
	}
	return levels
}

// Plan is an upgrade with its blockers.
type Plan struct {
	Release  string             `json:"release"` // "": there is nothing to raise
	Nodes    []PlanNode         `json:"nodes"`
	Features []Change           `json:"features"`
	Blockers []*problem.Problem `json:"blockers"` // of the release that was asked for, or else of a newer one

	Levels   []features.Level `json:"-"` // to request; nil: there is nothing to raise, or it is blocked
	Warnings []string         `json:"-"`
}

// PlanNode is a node with the newest release that it supports.
type PlanNode struct {
	NodeID  int32    `json:"nodeId"`
	Roles   []string `json:"roles"`
	Up      bool     `json:"up"`
	Release string   `json:"newestRelease"` // "": not seen
}

// Change is the present and the new level of a feature.
type Change struct {
	Name     string `json:"name"`
	Level    int16  `json:"level"`
	NewLevel int16  `json:"newLevel"`
	OneWay   bool   `json:"oneWay"`
}

// Planner makes plans.
type Planner struct {
	*View
	Connection string // the options with which a command reaches the cluster, for remedies
}

// Release plans upgrade --release-version.
func (p Planner) Release(t *Target) *Plan {
	plan := p.newPlan(t)
	plan.Blockers = append(plan.Blockers, p.blockers(t)...)
	for _, l := range t.Levels {
		if why := p.StaysStatic(l); why != "" {
			plan.block(why, LeaderNeeded+"\nupgrade --latest leaves kraft.version as it is")
		}
		if present := p.Level(l.Name); present != l && !p.Raises(l) {
			plan.block(fmt.Sprintf("%v is above the level of this release, and upgrade does not lower it", present),
				"choose a newer release, or upgrade --latest")
		}
	}
	if len(plan.Blockers) == 0 && !t.Accepted {
		plan.Blockers = append(plan.Blockers, refusal(t))
	}
	if len(plan.Blockers) == 0 && slices.ContainsFunc(t.Levels, p.Raises) {
		plan.Levels = t.Levels
	}
	return plan
}

// Latest plans upgrade --latest. targets are those of LatestTargets.
func (p Planner) Latest(targets []*Target) *Plan {
	chosen := slices.IndexFunc(targets, func(t *Target) bool { return (t.Accepted || t.Failure != "") && p.Supports(t) })
	target := &Target{}
	newer := targets
	if chosen >= 0 {
		target = targets[chosen]
		newer = targets[:chosen]
	}
	plan := p.newPlan(target)
	if target.Failure != "" {
		plan.Blockers = append(plan.Blockers, refusal(target))
	}
	if len(plan.Blockers) == 0 {
		plan.Levels = target.Levels
	}
	for _, l := range p.newDefaults(target.Version) {
		if !slices.Contains(target.Levels, l) {
			loss := p.minISRLoss()
			plan.Warnings = append(plan.Warnings, fmt.Sprintf("%v is left out, because it %s; to enable it, first %s, "+
				"then run: kfeatures %s upgrade --feature %[1]v", l, loss.what, loss.fix, p.Connection))
		}
	}
	p.explainNewer(plan, newer)
	return plan
}

// explainNewer adds why the cluster does not go to one of the newer targets. A release that no node runs needs no
// explanation.
func (p Planner) explainNewer(plan *Plan, newer []*Target) {
	nodes := p.members()
	inReach := slices.IndexFunc(newer, func(t *Target) bool {
		return slices.ContainsFunc(nodes, func(n *Node) bool {
			newest, known := n.newestStable()
			return known && newest >= t.Version
		})
	})
	if inReach >= 0 {
		plan.Blockers = append(plan.Blockers, p.blockers(newer[inReach])...)
	}
	for _, t := range slices.Backward(newer) {
		if p.Supports(t) { // so the refusal has a reason that the view does not show
			plan.Blockers = append(plan.Blockers, refusal(t))
			break
		}
	}
	if newest, known := p.leader().Newest.Get(); known && len(newer) == 0 && newest > features.DefaultVersion(true, true) {
		plan.Warnings = append(plan.Warnings, fmt.Sprintf(
			"the cluster runs a newer release than %s, the last that this program knows", features.LatestKafka.Release()))
	}
}

func refusal(t *Target) *problem.Problem {
	if t.Failure != "" {
		return &problem.Problem{
			What: fmt.Sprintf("the cluster has not validated %v: %s", t.Version, t.Failure),
			Fix:  "a validate-only request needs a leader, and the ALTER permission on the cluster",
		}
	}
	return &problem.Problem{
		What: fmt.Sprintf("the cluster has not accepted %v: %s", t.Version, t.Refusal),
		Fix:  "start or upgrade the node that it names, if any, and try again",
	}
}

func (p *Plan) block(what, fix string) {
	p.Blockers = append(p.Blockers, &problem.Problem{What: what, Fix: fix})
}

// members returns the nodes that must support a level. An observer that is down may have been unregistered.
func (v *View) members() []*Node {
	return slices.DeleteFunc(v.sortedNodes(), func(n *Node) bool {
		hasRole := n.Broker.IsYes() || n.Controller.IsYes() || v.Votes(n.ID)
		mayBeRegistered := !v.HasAllRegistrations.IsYes() && v.Watch.IsUp(n.ID)
		return !hasRole && !mayBeRegistered
	})
}

func (p Planner) newPlan(t *Target) *Plan {
	plan := &Plan{Blockers: []*problem.Problem{}, Warnings: Consequences(p.View, t.Levels)}
	if t.Version != 0 {
		plan.Release = releaseName(t.Version)
	}
	if split := p.Split(); split != nil {
		plan.Blockers = append(plan.Blockers, split)
	}
	for _, n := range p.members() {
		roles := []string{}
		if n.Broker.IsYes() {
			roles = append(roles, "broker")
		}
		if n.Controller.IsYes() || p.Votes(n.ID) {
			roles = append(roles, "controller")
		}
		plan.Nodes = append(plan.Nodes, PlanNode{n.ID, roles, p.Watch.IsUp(n.ID), n.release()})
	}
	for _, l := range slices.Concat(features.Mapping(features.LatestKafka), p.Levels) {
		if slices.ContainsFunc(plan.Features, func(c Change) bool { return c.Name == l.Name }) {
			continue
		}
		present := p.Level(l.Name)
		next := present
		if i := slices.IndexFunc(t.Levels, func(n features.Level) bool { return n.Name == l.Name }); i >= 0 {
			next = t.Levels[i]
		}
		plan.Features = append(plan.Features, Change{l.Name, present.Level, next.Level, p.oneWay(next)})
	}
	if p.needsSnapshotsToGoBack(t) {
		plan.Warnings = append(plan.Warnings, wayBack)
	}
	return plan
}

// wayBack applies to levels that can be lowered again. A node replays its log from its newest snapshot, and stops at
// the record of a level that it does not know, even if a later record lowers the level.
const wayBack = "to return to an older release after this upgrade, lower the levels, and then wait until every node " +
	"has a later snapshot, or the older release fails on the log: see docs/upgrade.md"

// needsSnapshotsToGoBack reports whether a target raises levels, and metadata.version can return from it.
func (v *View) needsSnapshotsToGoBack(t *Target) bool {
	if t.Version == features.KIP1262 { // its downgrade writes the snapshots
		return false
	}
	return slices.ContainsFunc(t.Levels, v.Raises) && !v.oneWay(metadataLevel(t.Version))
}

// releaseName returns what --release-version takes for a version.
func releaseName(v features.MetadataVersion) string {
	if slices.Contains(releases(), v) {
		return v.Release()
	}
	return v.String()
}

// Supports reports whether the view has no node that blocks a target.
func (v *View) Supports(t *Target) bool { return Planner{View: v}.blockers(t) == nil }

// oldestRelease is the metadata.version of Kafka 3.9, the oldest release that the commands are for.
const oldestRelease features.MetadataVersion = 21

// blockers returns a problem for each node that does not support a target, or whose release no request can check.
func (p Planner) blockers(t *Target) (all []*problem.Problem) {
	for _, n := range p.members() {
		unsupported := slices.IndexFunc(t.Levels, func(l features.Level) bool { return !n.maySupport(l) })
		// The leader checks the registrations and itself. It does not check a voter without a registration.
		unchecked := p.Votes(n.ID) && n.ID != p.leader().ID && n.Newest.IsUnknown()
		switch {
		case unsupported >= 0:
			all = append(all, &problem.Problem{
				What: fmt.Sprintf("node %d does not support %v: its newest release is %s",
					n.ID, t.Levels[unsupported], n.release()),
				Fix: p.remedy(n, t.Version),
			})
		case unchecked && p.HasAllRegistrations.IsYes():
			all = append(all, &problem.Problem{
				What: fmt.Sprintf("voter %d has not registered, so its release is not known", n.ID),
				Fix:  fmt.Sprintf("start it, or if it is gone: %s", p.removal(n.ID)),
			})
		case unchecked && p.metadataVersion() < metadata.ControllerRegistration && t.Version > oldestRelease:
			all = append(all, &problem.Problem{
				What: fmt.Sprintf("the release of voter %d is not known: controllers register only from %v on",
					n.ID, metadata.ControllerRegistration),
				Fix: "raise metadata.version to 3.9 first, as upgrade --latest does, and then repeat the command",
			})
		}
	}
	return all
}

// maySupport passes what is unknown, because the leader validates each target against the registrations.
func (n *Node) maySupport(l features.Level) bool {
	if ranges, known := n.Ranges.Get(); known && !features.Supports(ranges, l) {
		return false
	}
	version := features.MetadataVersion(l.Level)
	if l.Name != features.MetadataVersionName || version == features.KIP1262 {
		return true
	}
	newest, known := n.newestStable()
	if !version.Production() { // the operator has asked for an unstable level by name
		newest, known = n.Newest.Get()
	}
	return !known || version <= newest
}

func (p Planner) removal(id int32) string {
	return fmt.Sprintf("kstorage quorum %s remove-controller --controller-id %d", p.Connection, id)
}

func (p Planner) remedy(n *Node, version features.MetadataVersion) string {
	fix := fmt.Sprintf("run it with Kafka %s or newer", version.Release())
	if version == features.KIP1262 || n.isKstorage() {
		fix = "run it with a release of kstorage that supports this level"
	}
	if p.Watch.IsUp(n.ID) {
		return fix
	}
	fix += "\nif it is gone for good: "
	if p.Votes(n.ID) {
		fix += p.removal(n.ID) + " && "
	}
	fix += fmt.Sprintf("kstorage unregister %s %d", p.Connection, n.ID)
	if n.Controller.IsYes() && !p.leader().isKstorage() && !p.metadataVersion().Includes(features.LatestKafka) {
		fix += "\nbut a Kafka leader cannot unregister a controller below 4.4-IV2; instead, " + UnregisterWayOut
	}
	return fix
}
