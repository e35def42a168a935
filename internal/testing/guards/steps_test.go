package guards

import (
	"regexp"
	"slices"
	"strings"

	"kstorage/internal/recovery"
)

// printedStep is a step that recover may print, and what the operator then does with the node that it names.
type printedStep struct {
	printed string // a regular expression, for the text and the command
	follow  func(w *world, n *node)
}

var printedSubject = regexp.MustCompile(`node (\d+)`)

func printedSteps() []printedStep {
	return []printedStep{
		{`^If its service .*--accept-lost-replicas$`, func(w *world, n *node) { w.acceptLoss(n) }},
		{`still waits.*--accept-lost-replicas$`, func(w *world, n *node) {
			if n.power == stopped {
				w.acceptLoss(n)
				w.bootNodes(n)
			}
		}},
		{`^Start node \d+, and`, (*world).startRecovered},
		{`^Restart brokers`, func(*world, *node) {}}, // a broker of the model forgets no replica
		{`^Partitions without a leader`, func(w *world, n *node) {
			w.pass(settleTime)
			w.electOtherReplicas(n)
		}},
		{`^Leave node|on its old disk|format --auto`, (*world).bootController},
		{`kstorage format .*--cluster-id`, (*world).formatController},
		{`Go on only when node`, (*world).checkCaughtUp},
		{`add-controller|^Wait for all voters`, func(*world, *node) {}}, // the model does that by itself
		{`set controller\.quorum\.voters back`, func(w *world, n *node) {
			n.list = w.fullList()
			w.restart(n, true)
		}},
	}
}

// followSteps takes the steps that recover has printed. result is nil if there was no recovery.
func (w *world) followSteps(recovered *node, result *recovery.Result) {
	if result == nil {
		return
	}
	for _, step := range result.Steps {
		text := strings.TrimSpace(step.Text + " " + step.Command)
		w.logf("step on node %d: %s", step.NodeID, text)
		known := printedSteps()
		i := slices.IndexFunc(known, func(s printedStep) bool { return regexp.MustCompile(s.printed).MatchString(text) })
		if i < 0 {
			w.fail("the operator does not understand the step %q", text)
		}
		if w.ended {
			return
		}
		subject := append(printedIDs(printedSubject, text), step.NodeID)[0]
		known[i].follow(w, w.node(subject))
		w.pass(4 * tickTime)
	}
	if result.Written && !slices.Equal(recovered.list, w.fullList()) && w.static {
		w.fail("the steps leave %v with the voters %v", recovered, recovered.list)
	}
}

func (w *world) startRecovered(n *node) {
	n.deaf = false
	n.stale = false
	n.stuck = false
	refusals := w.bootNodes(n)
	if refusals != nil && strings.Contains(refusals[0].text, "--accept-lost-replicas") {
		w.acceptLoss(n)
		refusals = w.bootNodes(n)
	}
	if refusals != nil {
		w.fail("the recovered %v does not boot: %s", n, refusals[0].text)
	}
	w.pass(4 * tickTime)
	w.repairNodes()
}

// bootController leaves a refusal to the operator's next round of repairs.
func (w *world) bootController(n *node) {
	if n.power == stopped {
		w.bootNodes(n)
	}
}

func (w *world) formatController(n *node) {
	if n.power == running {
		return
	}
	n.power = stopped // its server may have refused a corrupt log
	n.nameGone = false
	w.mount(n)
	if n.log() == nil || n.metadata().corrupt {
		n.metadata().forgetIdentity()
		n.metadata().log = emptyLog(nil) // format writes a zero checkpoint
	}
	w.formatByHand(n)
	w.bootNodes(n)
}

// checkCaughtUp checks that a controller runs, and has the leader's log.
func (w *world) checkCaughtUp(n *node) {
	if n.leader == nil || n.log() != n.leader.node.log() {
		w.fail("%v does not catch up after its steps", n)
	}
}
