//go:build interop

package interop

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"kstorage/internal/base/shell"
)

// This file has the operator of a powerCut, who starts a broker only when a step says so.

type recoveryStep struct {
	text, command string
	node          *node // the first one that the text names, or else the survivor
}

// recover runs the command on the survivor, and keeps its steps. A repeated run must print the same ones.
func (c *powerCut) recover(options ...string) {
	if c.static {
		c.survivor().write(c.t, staticVoters(c.survivor()))
	}
	run := func() (steps []recoveryStep) {
		r := byKstorage.run(c.t, c.survivor(), "recover", append(options, "--cluster-id", clusterID)...)
		r.require(c.t, 0, "Next steps")
		for _, match := range printedStep.FindAllStringSubmatch(r.stdout, -1) {
			steps = append(steps, recoveryStep{text: match[1], command: match[2], node: c.nodeIn(match[1])})
		}
		return steps
	}
	c.steps = run()
	if again := run(); !slices.Equal(again, c.steps) {
		c.t.Errorf("a repeated run prints\n%v\ninstead of\n%v", again, c.steps)
	}
}

func (c *powerCut) nodeIn(text string) *node {
	match := printedNode.FindStringSubmatch(text)
	if match == nil {
		return c.survivor()
	}
	id, _ := strconv.Atoi(match[1])
	return c.cluster.servers[id].node
}

// followSteps takes all steps that are left, and counts the records.
func (c *powerCut) followSteps() {
	for len(c.steps) > 0 {
		c.takeRecoveryStep(0)
	}
	c.requireRecords(100, 100, 100)
}

func (c *powerCut) takeRecoveryStep(index int) {
	s := c.steps[index]
	c.steps = slices.Delete(c.steps, index, index+1)
	c.t.Logf("step: %s", s.text)
	begins := func(words string) bool { return strings.HasPrefix(s.text, words) }
	switch {
	case strings.Contains(s.text, "restarted during the outage"):
		for _, id := range brokersIn(s.text) {
			if !c.cluster.servers[id].Ended() {
				c.stop(id)
			}
		}
	case begins("Start node"):
		c.startController(s.node)
	case begins("Restart broker"): // only if it runs, and no step has started one yet
	case begins("Unless a broker runs, start only one"):
		c.start(2)
		c.succeed(s.command)
	case begins("Before you start another broker"):
		c.elect(s.command)
	case begins("Start the other brokers"):
		c.start(2, 3, 4)
	case begins("Give node"):
		c.succeed(s.command)
		c.startController(s.node)
	case begins("Go on only when"):
		c.awaitCaughtUp(s)
	case strings.Contains(s.text, "the service is stopped on node 6."):
		killServers(c.cluster.servers[6])
	case strings.Contains(s.text, "set controller.quorum.voters back"):
		stopServers(c.t, c.cluster.servers[s.node.id])
		c.startController(s.node.write(c.t, c.quorum))
	case begins("Wait "), begins("On the machine of"):
		c.succeed(s.command)
	default:
		c.t.Fatalf("the operator does not understand this step: %s", s.text)
	}
}

// run pastes a command into a shell, with the files of the nodes for their placeholders.
func (c *powerCut) run(command string) result {
	for _, n := range c.cluster.controllers {
		command = strings.ReplaceAll(command, fmt.Sprintf("NODE%d.properties", n.id), shell.Quote(n.config))
	}
	r := runCommand(c.t, "sh", c.survivor().dir(), nil, "-c", `kstorage() { "$0" "$@"; }; `+command, lab.kstorage)
	c.t.Logf("%s\n%s%s", command, r.stderr, r.stdout)
	return r
}

func (c *powerCut) succeed(command string) {
	if c.run(command).exit != 0 {
		c.t.Fatalf("the advice fails: %s", command)
	}
}

func (c *powerCut) awaitCaughtUp(s recoveryStep) {
	caughtUp := regexp.MustCompile(fmt.Sprintf(`(?m)^%d +\S+ +up +0 `, s.node.id))
	eventually(c.t, s.text, func() error {
		if r := c.run(s.command); !caughtUp.MatchString(r.stdout) {
			return fmt.Errorf("%s", r)
		}
		return nil
	})
}

// elect takes the first step of each plan until each partition has a leader. Then it starts the held brokers.
func (c *powerCut) elect(command string) {
	const maxRuns = 10
	for range maxRuns {
		r := c.run(command)
		if r.exit == 0 {
			for _, n := range slices.Clone(c.held) {
				c.startBroker(n)
			}
			return
		}
		if strings.Contains(r.stdout, "No partition is offline yet") { // the operator waits for the fencing
			continue
		}
		step := printedFirstStep.FindStringSubmatch(r.stdout)
		if step == nil {
			c.t.Fatal("elect has failed without a step")
		}
		c.takeElectionStep(step[1])
		command = cmp.Or(step[2], command)
	}
	c.t.Fatal("the steps of elect lead in a circle")
}

func (c *powerCut) takeElectionStep(text string) {
	switch {
	case strings.HasPrefix(text, "Start broker"): // one at a time
		c.startBroker(c.broker(brokersIn(text)[0]))
	case strings.Contains(text, "stop only the broker role"):
		id := brokersIn(text)[0]
		c.stop(id)
		c.startWithoutBroker(c.broker(id))
	default:
		c.takeStep(text)
	}
}

// startBroker takes the steps of a lost voter before their turn, and gives a held node its broker role back.
func (c *powerCut) startBroker(n *node) {
	isItsStep := func(s recoveryStep) bool { return s.node == n && n != c.survivor() }
	for slices.ContainsFunc(c.steps, isItsStep) {
		c.takeRecoveryStep(slices.IndexFunc(c.steps, isItsStep))
	}
	if i := slices.Index(c.held, n); i >= 0 {
		c.held = slices.Delete(c.held, i, i+1)
		c.stop(n.id)
		n.write(c.t, c.quorum)
	}
	c.start(n.id)
}

func (c *powerCut) startController(n *node) {
	if c.cluster.servers[n.id].Ended() {
		c.cluster.start(c.t, c.cluster.engine, n)
	}
}

// startWithoutBroker follows "Run a combined node without its broker" in docs/offline-partitions.md.
func (c *powerCut) startWithoutBroker(n *node) {
	changeSettings(c.t, n, "process.roles=controller listeners=CONTROLLER://"+n.controllerAddress())
	c.held = append(c.held, n)
	c.startController(n)
}
