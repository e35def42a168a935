package autoformat

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/security"
	"kstorage/internal/tools/remote"
	"kstorage/metaprops"
)

// A broker forwards the deletion of a topic, and the active controller decides by its own file. So a protection that
// only the broker's file has does not protect any topic. The operator sees nothing of that, because the broker still
// refuses reads and writes.

// protection is a line of a configuration that keeps clients from deleting topics.
type protection struct {
	key, value string
	open       string // the value with which a controller allows any deletion
}

var (
	noDeletion = protection{"delete.topic.enable", "false", "true"}

	// A plugin's authorizer may be made to run only on brokers.
	standardAuthorizer = protection{
		"authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "",
	}
)

// isIn ignores case, as Kafka does for a boolean. With a class in another case, the broker would not start.
func (p protection) isIn(conf *config.Config) bool {
	value, _, _ := conf.Plugin(p.key)
	return strings.EqualFold(value, p.value)
}

// protectionGap compares the protections of an empty broker with the leader's.
type protectionGap struct {
	keys    []string                     // of the broker's protections
	lacking evidence.Value[[]protection] // those that the leader is seen to lack; unknown after a lost request
}

// askProtections sends a request only for an empty broker whose file has a protection.
func (n *joiningNode) askProtections(ctx context.Context, leader remote.Member) protectionGap {
	var own []protection
	var keys []string
	for _, p := range []protection{standardAuthorizer, noDeletion} {
		if p.isIn(n.Config) {
			own = append(own, p)
			keys = append(keys, p.key)
		}
	}
	isEmpty := len(n.dirs.In(metaprops.Formatted)) == 0
	if !n.Config.IsBroker || !isEmpty || own == nil {
		return protectionGap{}
	}
	c := n.connectTo(leader)
	defer c.Close()
	values, err := askSettings(ctx, c, leader.ID, keys...)
	if err != nil && !hidesSettings(err) {
		return protectionGap{keys, evidence.Missing[[]protection]("%s", failureAt("the leader", err))}
	}
	lacking := slices.DeleteFunc(own, func(p protection) bool {
		value, isShown := values[p.key]
		return !isShown || !strings.EqualFold(value, p.open)
	})
	return protectionGap{keys, evidence.Of(lacking)}
}

// hidesSettings reports whether the leader will never show its settings to this node. A broker does not need the
// DESCRIBE_CONFIGS permission, and a leader that refuses for want of it has an authorizer.
func hidesSettings(err error) bool {
	f := remote.Classify(err)
	return f.Final && (f.Cause == remote.Refused || f.Cause == remote.Unsupported)
}

// judgeProtections holds back a broker whose protections the leader lacks, while no topic depends on that broker.
func (n *joiningNode) judgeProtections(view clusterView) *problem.Problem {
	gap := view.protections
	if gap.keys == nil || !n.precedesTopics(view) {
		return nil
	}
	lacking, known := gap.lacking.Get()
	if !known {
		return &problem.Problem{
			What:  "the leader to show its " + strings.Join(gap.keys, " and "),
			Where: gap.lacking.Reason(),
		}
	}
	if len(lacking) == 0 {
		return nil
	}
	var keys []string
	for _, p := range lacking {
		keys = append(keys, p.key)
	}
	fix := n.fixProtections(lacking)
	switch {
	case !slices.Contains(lacking, standardAuthorizer):
		fix = append(fix, "to allow deletions instead, remove the setting from this broker, and run the command again")
	case !n.needsCredentials():
		fix = append(fix, "the controller listener has no authentication yet: set it up in this broker's file too, "+
			"and run the command again")
	}
	return &problem.Problem{
		What:  "the controllers to get " + strings.Join(keys, " and "),
		Where: n.describeGap(lacking),
		Fix:   strings.Join(fix, "\n"),
	}
}

func (n *joiningNode) warnOfProtections(view clusterView) {
	gap := view.protections
	lacking, known := gap.lacking.Get()
	if gap.keys != nil && !known {
		n.warn("cannot see whether the controllers have this broker's %s too: %s",
			strings.Join(gap.keys, " and "), gap.lacking.Reason())
	}
	if len(lacking) > 0 {
		n.warn("%s; %s", n.describeGap(lacking), strings.Join(n.fixProtections(lacking), "; "))
	}
}

func (n *joiningNode) describeGap(lacking []protection) string {
	var lines []string
	for _, p := range lacking {
		lines = append(lines, fmt.Sprintf("%s (%s)", p.key, n.Config.Source(p.key)))
	}
	return "the active controller decides whether a client may delete a topic, and it lacks this broker's " +
		strings.Join(lines, " and ")
}

// fixProtections returns the steps on the controllers. An authorizer without super users would lock the nodes out.
func (n *joiningNode) fixProtections(lacking []protection) (steps []string) {
	for _, p := range lacking {
		steps = append(steps, "on all controllers, set "+p.key+"="+p.value)
	}
	if slices.Contains(lacking, standardAuthorizer) {
		steps = append(steps, "on all controllers, list the user of each node and "+
			"administrator in super.users (docs/security.md)",
			security.AnonymousCaveat)
	}
	return append(steps, "then restart the controllers, one at a time")
}
