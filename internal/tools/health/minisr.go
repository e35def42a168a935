package health

import (
	"fmt"
	"slices"

	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/metadata"
)

// This file judges what eligible leader replicas (KIP-966) do to min.insync.replicas. When the feature is enabled, the
// active controller deletes the dynamic values of single brokers. If there is no dynamic value for all brokers, the
// controller also sets one from its own file, and that overrides the brokers' files.

// EnablesELR reports whether l enables eligible leader replicas.
func (v *View) EnablesELR(l features.Level) bool {
	return l.Name == metadata.EligibleReplicasFeature && l.Level > 0 && v.Level(l.Name).Level == 0
}

// NeedsLeadersFile reports whether the feature would take its value from a file that the view lacks.
func (v *View) NeedsLeadersFile() bool {
	isDisabled := v.Level(metadata.EligibleReplicasFeature).Level == 0
	return isDisabled && !v.hidesControllers() && !v.minISRChange().nextKnown
}

// SetMinISRCommand returns the command that sets the dynamic min.insync.replicas for all brokers.
func SetMinISRCommand(cluster shell.Target, value string) shell.Command {
	return shell.Program("kafka-configs.sh", cluster...).With("--alter",
		"--entity-type", "brokers", "--entity-default", "--add-config", "min.insync.replicas="+value)
}

// minISRChange is what the feature would do to the min.insync.replicas of the brokers.
type minISRChange struct {
	next      int  // the value that all brokers will have
	nextKnown bool // otherwise next is Kafka's default, which is the lowest value
	isShared  bool // the operator has set next for all brokers
	isHidden  bool // not even the dynamic values are known

	present                 []int // of the brokers whose value is known
	falling, rising, unseen []int32
}

func (v *View) minISRChange() (c minISRChange) {
	lacksFeature := func(n *Node) bool {
		return !n.maySupport(features.Level{Name: metadata.EligibleReplicasFeature, Level: 1})
	}
	if v.Watch != nil && slices.ContainsFunc(v.members(), lacksFeature) { // the leader will refuse the level
		return minISRChange{nextKnown: true}
	}
	shared, sharedKnown := v.DefaultMinISR.Get()
	if !sharedKnown {
		return minISRChange{isHidden: true}
	}
	c = minISRChange{next: shared, nextKnown: true, isShared: shared != NotSet}
	if !c.isShared {
		file, fileKnown := v.leader().File.Get()
		c.next = max(file.MinISR, 1)
		c.nextKnown = fileKnown
	}
	for _, n := range v.sortedNodes() {
		if !n.storesTopics() {
			continue
		}
		present, known := v.minISR(n, NotSet).Get()
		switch {
		case !known:
			c.unseen = append(c.unseen, n.ID)
			continue
		case present > c.next:
			c.falling = append(c.falling, n.ID)
		case present < c.next:
			c.rising = append(c.rising, n.ID)
		}
		c.present = append(c.present, present)
	}
	return c
}

// harm completes a sentence whose subject is the feature. It returns "" if no value may fall, and none is seen to rise.
func (c minISRChange) harm() string {
	switch {
	case c.isHidden:
		return "may weaken acks=all: it replaces the min.insync.replicas of the brokers, which is not known"
	case c.falling != nil && c.nextKnown:
		return fmt.Sprintf("weakens acks=all: min.insync.replicas of %s falls from %d to %d",
			problem.Named("broker", c.falling), slices.Max(c.present), c.next)
	case c.falling != nil:
		return fmt.Sprintf("may weaken acks=all: it replaces min.insync.replicas=%d of %s by the controller's value, "+
			"which this command cannot see", slices.Max(c.present), problem.Named("broker", c.falling))
	case c.rising != nil:
		return fmt.Sprintf("can make writes with acks=all fail during a restart: min.insync.replicas of %s rises "+
			"from %d to %d", problem.Named("broker", c.rising), slices.Min(c.present), c.next)
	case c.unseen != nil:
		return fmt.Sprintf("may weaken acks=all: it replaces the min.insync.replicas of %s, which is not known",
			problem.Named("broker", c.unseen))
	}
	return ""
}

// minISRObstacle is Obstacle for the feature. A value for all brokers is the consent of an operator who names it.
func (v *View) minISRObstacle(l features.Level) string {
	c := v.minISRChange()
	needsConsent := len(c.falling)+len(c.rising) > 0 && !c.isShared
	if c.harm() == "" || (v.Request == ByName && !needsConsent) {
		return ""
	}
	enable := v.Connection.Kfeatures("upgrade", "--feature", l.String())
	if c.isShared {
		return fmt.Sprintf("it %s; to give each broker the cluster's value, run: %v", c.harm(), enable)
	}
	value, which := "N", "choose one value N, and set it"
	if c.isUniform() {
		value, which = fmt.Sprint(c.present[0]), "set the present value"
	}
	return fmt.Sprintf("it %s; %sto enable the feature, first %s for all brokers: %v, then run: %v",
		c.harm(), v.otherRoute(c), which, SetMinISRCommand(v.KafkaConnection, value), enable)
}

// isUniform reports whether all brokers are known to have the same value.
func (c minISRChange) isUniform() bool {
	return c.unseen == nil && c.present != nil && slices.Min(c.present) == slices.Max(c.present)
}

// otherRoute returns the advice for seeing the values that this client could not see, or "". Its command is plan,
// because upgrade --feature would go ahead if that route were blind too.
func (v *View) otherRoute(c minISRChange) string {
	isUp := func(id int32) bool { return v.Watch.IsUp(id) }
	switch {
	case c.unseen != nil && !slices.ContainsFunc(c.unseen, isUp):
		return fmt.Sprintf("once %s up, run: %v; or, ", namedAre("broker", c.unseen), v.Connection.Kfeatures("plan"))
	case c.nextKnown && c.unseen == nil:
		return ""
	case v.ThroughController:
		address := "BROKER"
		if c.unseen != nil {
			address, _ = v.Nodes[c.unseen[slices.IndexFunc(c.unseen, isUp)]].BrokerAddress.Get()
		}
		broker := shell.Target{"--bootstrap-server", address, "--command-config", "CLIENT.properties"}
		return fmt.Sprintf("to check that through a broker, run: %v; or, ", broker.Kfeatures("plan"))
	}
	return v.IfControllersServe(fmt.Sprintf("to check that with the file of a controller, run: %v; or, ",
		shell.FileOfAnyNode().Kfeatures("plan")))
}
