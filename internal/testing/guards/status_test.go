package guards

import (
	"context"
	"slices"
	"strings"
	"time"

	"kstorage/internal/tools/client"
	"kstorage/internal/tools/health"
)

const (
	statusTimeout     = 12 * time.Second
	healthyStatusTime = 4 * time.Second
)

// asker is a question of package client.
type asker interface {
	Ask(context.Context, *client.Cluster) (client.Verdict, error)
}

// bootstrap is the addresses that status is given.
type bootstrap struct {
	controllers bool
	addresses   []string
}

// bootstrapFor returns all addresses of the kind that a question asks for.
func (w *world) bootstrapFor(q question) bootstrap {
	b := bootstrap{controllers: !q.throughBroker}
	port := controllerPort
	if q.throughBroker {
		port = brokerPort
	}
	for _, n := range w.nodesWhere(func(n *node) bool { return !n.extra }) {
		switch {
		case q.throughBroker && !n.broker, !q.throughBroker && !n.controller:
		case n.id == q.node: // a script on a node asks that node first
			b.addresses = slices.Insert(b.addresses, 0, n.address(port))
		default:
			b.addresses = append(b.addresses, n.address(port))
		}
	}
	return b
}

// bootstrapOf returns the addresses in a printed command. A node's file names all controllers.
func (w *world) bootstrapOf(c commandLine) bootstrap {
	switch {
	case c.has("--bootstrap-server"):
		return bootstrap{addresses: strings.Split(c.value("--bootstrap-server"), ",")}
	case c.has("--bootstrap-controller"):
		return bootstrap{controllers: true, addresses: strings.Split(c.value("--bootstrap-controller"), ",")}
	}
	return w.bootstrapFor(question{})
}

func (w *world) ask(q question, command asker) (verdict client.Verdict, text string) {
	switch {
	case q.firewall && q.throughBroker:
		w.network.closedPort = controllerPort
	case q.firewall:
		w.network.closedPort = brokerPort
	}
	return w.askAt(w.bootstrapFor(q), statusTimeout, command)
}

// askAt runs status on the operator's machine. It returns all that a no has printed.
func (w *world) askAt(b bootstrap, timeout time.Duration, command asker) (verdict client.Verdict, text string) {
	options := client.Options{
		Bootstrap: b.addresses, Controllers: b.controllers, Settings: client.DefaultSettings(), Program: "kstorage",
		Dial: w.dialer(nil), OnWait: func(string) {},
	}
	options.Settings.Timeout = timeout
	var err error
	w.outside(func() {
		cluster := client.NewCluster(options)
		defer cluster.Close()
		verdict, err = command.Ask(w.ctx, cluster)
	})
	lines := append(slices.Clone(verdict.Warnings), textOf(err))
	if verdict.Stop != nil {
		lines = append(lines, verdict.Stop.Reason)
	} else if verdict.Status != nil {
		lines = append(lines, verdict.Status.Reason)
	}
	text = strings.Join(lines, "\n")
	w.logf("%+v says %t: %s", command, verdict.Good, text)
	if verdict.Status != nil && len(b.addresses) >= w.voters {
		w.checkCensus(verdict.Status)
	}
	return verdict, text
}

// askCanStop asks until it gets a yes, and then stops the node.
func (w *world) askCanStop(q question, healthy bool) {
	command := client.StopQuestion{NodeID: q.node}
	repaired := healthy
	for range maxFixes {
		start := time.Now()
		verdict, text := w.ask(q, command)
		if took := time.Since(start); healthy && !q.firewall && took > healthyStatusTime {
			w.fail("a healthy cluster gets its verdict after %v", took)
		}
		if verdict.Good {
			w.count("status --can-stop: yes")
			w.stopAsAllowed(w.node(q.node), command, q)
			return
		}
		w.count("status --can-stop: no")
		switch {
		case w.ended:
			return
		case strings.Contains(text, "--allow-downtime") && !command.AllowDowntime:
			command.AllowDowntime = true
		case strings.Contains(text, "--min-insync-replicas") && command.MinISR == 0:
			command.MinISR = w.minISRInFile(w.strictBroker) // the highest
			if w.minISRFrom == forBrokers {
				command.MinISR = max(command.MinISR, w.minISR)
			}
		case strings.Contains(text, "permission") && w.grantPermissions(nil):
		case repaired:
			w.fail("a healthy cluster gets no yes: %s", text)
			return
		default:
			w.grantPermissions(nil)
			w.network.closedPort = 0
			w.repair()
			repaired = true
		}
	}
}

// stopAsAllowed stops a node after a yes, and checks what is left.
func (w *world) stopAsAllowed(n *node, command client.StopQuestion, q question) {
	if n.power != running {
		return
	}
	inService := false
	if b := w.committed.last().image.Broker(n.id); b != nil {
		inService = !b.Fenced
	}
	if !n.isCurrent() && !inService { // it is down already, and the yes has promised nothing else
		return
	}
	startingUnseen := w.reachesNoBroker(q) && slices.ContainsFunc(w.nodes, (*node).isStarting)
	// No follower lags behind a leader that does not serve yet. For its partitions, the lag is an accident after the yes.
	lagsLater := map[string]bool{}
	for p := range w.committedPartitions() {
		lagsLater[p.name] = w.followersLag && n.isStarting() && p.Leader == n.id
	}
	w.stopNode(n, true)
	w.pass(settleTime)
	w.changeMetadata()
	if !w.commits() {
		w.quorumLost(n, command.AllowDowntime && w.voters <= 2, q)
		return
	}
	image := w.committed.last().image
	for p := range w.partitionsOf(image) {
		others := p.Replicas.Len() - 1
		if !inService || others == 0 || !p.Replicas.Contains(n.id) {
			continue
		}
		got := w.inSync(p)
		want := min(w.minimum(image, p), others)
		switch {
		case got >= want, lagsLater[p.name]:
		case startingUnseen:
			w.endWith(untriedBrokers)
		default:
			w.fail("without %v, %s has %d working replicas in sync, not %d: leader %d, ISR %v",
				n, p.name, got, want, p.Leader, p.ISR.IDs())
		}
	}
}

func (w *world) commits() bool {
	return slices.ContainsFunc(w.leaderships(), (*leadership).hasCommittedAll)
}

func (w *world) quorumLost(stopped *node, allowed bool, q question) {
	anyDeaf := slices.ContainsFunc(w.nodes, func(n *node) bool { return n.deaf })
	deafAndUnseen := slices.ContainsFunc(w.nodes, func(n *node) bool { return n.deaf && n.nameFails })
	switch {
	case allowed:
	case deafAndUnseen && q.kind == askHealth:
		w.excuse(voterOutOfReach)
	case anyDeaf && w.reachesNoVoter(q):
		w.excuse(untriedVoters)
	default:
		w.fail("without %v, the quorum commits nothing", stopped)
	}
}

// askHealth asks status --partitions. After a yes, the leader fails. At the end, more controllers fail.
func (w *world) askHealth(q question, healthy bool) {
	defer w.askInOutage()
	for _, twin := range w.nodesWhere(func(n *node) bool { return n.extra }) {
		w.formatByHand(twin)
		w.startNode(twin)
	}
	w.pass(2 * tickTime)
	command := client.HealthQuestion{Requirements: health.Requirements{Partitions: true}}
	verdict, text := w.ask(q, command)
	if !verdict.Good {
		w.count("status: no")
		if healthy {
			w.fail("a healthy cluster gets no yes: %s", text)
		}
		return
	}
	w.count("status: yes")
	w.checkHealthy(q)
	if leaders := w.leaderships(); len(leaders) == 1 && w.voters >= 3 {
		w.stopNode(leaders[0].node, false)
		w.pass(checkQuorumMillis*time.Millisecond + 2*tickTime)
		if !w.commits() {
			w.quorumLost(leaders[0].node, false, q)
		}
	}
}

// reachesNoVoter ignores which voters run, because the search stops one after a yes.
func (w *world) reachesNoVoter(q question) bool {
	responds := func(n *node) bool { return !n.deaf && !n.nameFails }
	return q.throughBroker && (q.firewall || !slices.ContainsFunc(w.controllers(), responds))
}

func (w *world) reachesNoBroker(q question) bool {
	hidden := q.firewall && !q.throughBroker
	return hidden || !slices.ContainsFunc(w.nodes, func(n *node) bool { return n.serves })
}

// isStarting reports whether a broker runs, but does not serve yet.
func (n *node) isStarting() bool { return n.broker && n.power == running && !n.serves }

func (w *world) checkHealthy(q question) {
	for _, n := range w.nodes {
		// A broker of Kafka 3.9 does not list fenced brokers. The verdict then says that it covers those with replicas.
		covered := n.controller || !w.kafka39 || w.committed.last().image.Replicas(n.id) > 0
		switch {
		case n.extra && n.controller && w.static:
			w.endWith(staticTwin)
		case n.extra && n.isCurrent() && w.hasLiveTwin(n):
			w.fail("status is healthy, but two machines have the id %d", n.id)
		case covered && !n.isCurrent() && !w.hasLiveTwin(n):
			w.fail("status is healthy, but %v does not get the metadata", n)
		}
	}
	for p := range w.committedPartitions() {
		isStarting := func(id int32) bool { return !w.node(id).serves }
		isOutOfReach := func(id int32) bool { return w.node(id).power == dead && w.hasLiveTwin(w.node(id)) }
		isStartingUnseen := func(id int32) bool { return isStarting(id) && w.node(id).nameFails }
		isImpersonated := func(id int32) bool { return w.node(id).stale && w.hasLiveTwin(w.node(id)) }
		switch {
		case w.inSync(p) == p.Replicas.Len():
		case slices.ContainsFunc(p.ISR.IDs(), isStartingUnseen):
			w.endWith(unresolvedBroker)
		case slices.ContainsFunc(p.ISR.IDs(), isOutOfReach):
			w.endWith(brokerOutOfReach)
		case w.reachesNoBroker(q) && slices.ContainsFunc(p.ISR.IDs(), isStarting):
			w.endWith(untriedBrokers)
		case w.reachesNoBroker(q) && slices.ContainsFunc(p.ISR.IDs(), isImpersonated):
			w.endWith(brokerTwin)
		default:
			w.fail("status is healthy, but %s has %d working replicas in sync", p.name, w.inSync(p))
		}
	}
}
