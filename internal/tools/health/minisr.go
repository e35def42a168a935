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
// active controller deletes the dynamic values of single brokers. If the cluster has no dynamic value for all brokers,
// the controller also sets one from its own file, and that overrides the brokers' files. So an upgrade first stores the
// value that the brokers share. It does so even for 1, because the controller's file may have another value.

// eligibleReplicas is the lowest level that enables the feature.
var eligibleReplicas = features.Level{Name: metadata.EligibleReplicasFeature, Level: 1}

// EnablesELR reports whether l enables eligible leader replicas.
func (v *View) EnablesELR(l features.Level) bool {
	return l.Name == eligibleReplicas.Name && l.Level > 0 && v.Level(l.Name).Level == 0
}

// HasNodeWithoutELR reports whether a node is known to lack the feature. The view then does not judge
// min.insync.replicas, because the leader refuses the level, and its reason is the better one.
func (v *View) HasNodeWithoutELR() bool {
	lacksFeature := func(n *Node) bool { return !n.maySupport(eligibleReplicas) }
	return v.Watch != nil && slices.ContainsFunc(v.members(), lacksFeature)
}

// MayEnableELR reports whether the feature is disabled, and no node is known to lack it.
func (v *View) MayEnableELR() bool { return v.EnablesELR(eligibleReplicas) && !v.HasNodeWithoutELR() }

// MinISRToStore returns the value that the cluster must get before the feature is enabled, or NotSet. There is one only
// if the cluster is known to have none, and all Kafka brokers are known to have the same.
func (v *View) MinISRToStore() int {
	m := v.minimums()
	if !v.MayEnableELR() || m.ofCluster != NotSet || !m.staysTheSame() || m.present == nil {
		return NotSet
	}
	return m.present[0]
}

// minimums is what the view shows of min.insync.replicas.
type minimums struct {
	ofCluster int // NotSet also if it is not known
	// isComplete is set if ofCluster is known, and the view lists all registered brokers.
	isComplete bool

	present []int   // the values that apply now, of the brokers whose value is known
	others  []int32 // the brokers whose value is not ofCluster or, without that, not the first of present
	unseen  []int32 // the brokers whose value is not known
}

func (v *View) minimums() minimums {
	ofCluster, known := v.DefaultMinISR.Get()
	m := minimums{ofCluster: ofCluster, isComplete: known && v.HasFencedBrokers.IsYes()}
	common := ofCluster
	for _, n := range v.sortedNodes() {
		if !n.storesTopics() {
			continue
		}
		present, known := v.minISR(n, NotSet).Get()
		if !known {
			m.unseen = append(m.unseen, n.ID)
			continue
		}
		m.present = append(m.present, present)
		if common == NotSet {
			common = present
		}
		if present != common {
			m.others = append(m.others, n.ID)
		}
	}
	return m
}

// staysTheSame reports whether each broker is known to keep its value, once the cluster has MinISRToStore.
func (m minimums) staysTheSame() bool { return m.isComplete && m.others == nil && m.unseen == nil }

// harm completes a sentence whose subject is the feature. It is for minimums that may not stay the same.
func (m minimums) harm() string {
	brokers := "the brokers"
	if m.isComplete && m.unseen != nil {
		brokers = problem.Named("broker", m.unseen)
	}
	switch {
	case m.others != nil && m.ofCluster != NotSet:
		return fmt.Sprintf("replaces the min.insync.replicas of %s by the cluster-wide default, %d",
			problem.Named("broker", m.others), m.ofCluster)
	case m.others != nil:
		return fmt.Sprintf("needs one min.insync.replicas for all brokers, but their values range from %d to %d",
			slices.Min(m.present), slices.Max(m.present))
	case m.ofCluster != NotSet:
		return fmt.Sprintf("replaces any dynamic min.insync.replicas of %s by the cluster-wide default, %d",
			brokers, m.ofCluster)
	}
	return fmt.Sprintf("may weaken acks=all: it replaces the min.insync.replicas of %s, which is not known", brokers)
}

// minISRWarnings is for a level without an obstacle, which may still change a value if the operator has named it.
func (v *View) minISRWarnings(l features.Level) []string {
	m := v.minimums()
	if v.HasNodeWithoutELR() || m.staysTheSame() {
		return nil
	}
	return []string{fmt.Sprintf("%v %s", l, m.harm())}
}

// minISRObstacle is Obstacle for the feature. The cluster's value is the consent of an operator who names the level.
func (v *View) minISRObstacle(l features.Level) string {
	m := v.minimums()
	hasConsent := v.Request == ByName && m.ofCluster != NotSet
	enable := v.enableCommand(l)
	switch {
	case v.HasNodeWithoutELR(), hasConsent:
		return ""
	case v.StoreRefusal != nil && v.MinISRToStore() != NotSet:
		return v.StoreObstacle(l, *v.StoreRefusal)
	case m.staysTheSame():
		return ""
	case m.ofCluster != NotSet:
		return "it " + m.harm() + advice("to give each broker the cluster-wide default, run", enable)
	}
	setValue := SetMinISRCommand(v.KafkaConnection, "N")
	if m.others != nil {
		return "it " + m.harm() + advice("choose the value N, and run", setValue, enable)
	}
	why := "it " + m.harm() + v.adviceToSeeBrokers(l, m)
	if v.DefaultMinISR.IsUnknown() { // setValue could replace a value that the cluster has
		return why
	}
	return why + advice("or choose one value N for all brokers, and run", setValue, enable)
}

// adviceToSeeBrokers returns the way to a command that can read the value of each broker. That command is safe at any
// time, because it is refused while a value is still unknown.
func (v *View) adviceToSeeBrokers(l features.Level, m minimums) string {
	enable := v.enableCommand(l)
	if v.Watch == nil { // the survey has failed, and a warning says why
		return advice("to try again, run", enable)
	}
	up := slices.DeleteFunc(slices.Clone(m.unseen), func(id int32) bool { return !v.Watch.IsUp(id) })
	down := slices.DeleteFunc(slices.Clone(m.unseen), v.Watch.IsUp)
	condition := ""
	if len(down) > 0 {
		condition = "once " + namedAre("broker", down) + " up, "
	}
	onlyMissesStopped := m.isComplete && len(up) == 0
	switch {
	case onlyMissesStopped:
		return advice(condition+"run", enable)
	case v.ThroughController && (!v.ConfigsDenied || !m.isComplete):
		// The brokers may have another login than the controllers, so the file has a name of its own. The address is
		// that of a broker's first listener, which may be the one between brokers.
		broker := shell.Target{"--bootstrap-server", v.anyBrokerAddress(up), "--command-config", "BROKER-LOGIN.properties"}
		return advice(condition+"ask a broker at any of its listeners, with the client settings for that listener",
			broker.Kfeatures("upgrade", "--feature", l.String()))
	case v.ConfigsDenied:
		const instruction = "run this as a user with the DESCRIBE_CONFIGS and ALTER_CONFIGS permissions on the cluster"
		return advice(condition+instruction, enable)
	}
	return advice(condition+"run this on a machine that reaches all brokers", enable)
}

// anyBrokerAddress returns the address of one of these brokers, or a placeholder.
func (v *View) anyBrokerAddress(ids []int32) string {
	for _, id := range ids {
		if address, known := v.Nodes[id].BrokerAddress.Get(); known {
			return address
		}
	}
	return "BROKER"
}

// StoreRefusal is why the cluster does not take the value of MinISRToStore.
type StoreRefusal struct {
	Reason string
	Denied bool // the user lacks a permission
}

// StoreObstacle is Obstacle for the feature after a refusal.
func (v *View) StoreObstacle(l features.Level, r StoreRefusal) string {
	value := fmt.Sprint(v.MinISRToStore())
	needs := fmt.Sprintf("it needs the brokers' min.insync.replicas=%s as the cluster-wide default, ", value)
	if r.Denied {
		return needs + "which this user may not store" +
			advice("run this as a user with the ALTER_CONFIGS permission on the cluster", v.enableCommand(l))
	}
	return needs + "which the cluster refuses: " + r.Reason +
		advice("once the cluster accepts that value, run", v.enableCommand(l))
}

// OutdatedObstacle is Obstacle for the feature if the cluster no longer is as the view shows it.
func (v *View) OutdatedObstacle(change string) string {
	return change + advice("to see what the feature would do now, run", v.Connection.Kfeatures("plan"))
}

// StorePreview returns what a plan says if an upgrade to these levels would store a value.
func (v *View) StorePreview(levels []features.Level) []string {
	if !slices.ContainsFunc(levels, v.EnablesELR) || v.MinISRToStore() == NotSet {
		return nil
	}
	return []string{StoreText(v.MinISRToStore(), true)}
}

// StoreText says that an upgrade has stored a value. A preview is a plan or a dry run.
func StoreText(value int, isPreview bool) string {
	verb := "is now"
	if isPreview {
		verb = "would be"
	}
	return fmt.Sprintf("for eligible leader replicas, the brokers' min.insync.replicas=%d %s stored as the "+
		"cluster-wide dynamic default, which overrides their server.properties", value, verb)
}

func (v *View) enableCommand(l features.Level) shell.Command {
	return v.Connection.Kfeatures("upgrade", "--feature", l.String())
}

// SetMinISRCommand returns the command that sets the dynamic min.insync.replicas for all brokers.
func SetMinISRCommand(cluster shell.Target, value string) shell.Command {
	return shell.Program("kafka-configs.sh", cluster...).With("--alter",
		"--entity-type", "brokers", "--entity-default", "--add-config", "min.insync.replicas="+value)
}
