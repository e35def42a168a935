package autoformat

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"kstorage/internal/autoformat/rendezvous"
	"kstorage/internal/problem"
)

func (n *node) fixNoLeader() string {
	if n.lostData {
		return "start the other controllers\n" + fixLostData
	}
	return "start the other controllers; if a majority has lost its disks, see docs/disaster-recovery.md"
}

// waitsFor returns what the node waits for, as Options.Waits needs it.
func (m *host) waitsFor(step rendezvous.Step) *problem.Problem {
	if step.Action == rendezvous.Join && m.obstacle != nil {
		return m.obstacle
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	own := m.machine.Status()
	var awaited, states, fixes []string
	clusters, formatted := map[string]bool{}, false
	for _, address := range m.peers() {
		r, responded := m.reports[address]
		if !responded {
			r.err = context.DeadlineExceeded
		}
		state := "is empty"
		switch {
		case r.err != nil:
			p := explain(r.err)
			state, fixes = p.Where, append(fixes, p.Fix)
		case r.HasLeader:
			state, clusters[r.ClusterID] = "is in the cluster "+r.ClusterID, true
		case r.Kind == rendezvous.Running:
			state = "runs without a leader"
		case r.Formatted:
			state = "is formatted, but does not run"
		}
		formatted = formatted || r.Formatted || r.Kind == rendezvous.Running
		states = append(states, address+" "+state)
		if r.Kind == rendezvous.Silent || r.ClusterID != own.ClusterID || r.Formatted != own.Formatted {
			awaited = append(awaited, address)
		}
	}
	p := &problem.Problem{What: "a leader", Where: strings.Join(states, "; ")}
	fix := "start the controllers first: a node can only join a running quorum"
	switch {
	case own.Formatted:
		p.What, fix = "the other initial voters to finish", ""
	case len(clusters) > 0 && m.required != "" && !clusters[m.required]:
		p.What = "a leader of the cluster " + m.required
		fix = "list the controllers of that cluster; to join another one, a node needs empty directories and no id"
	case len(clusters) > 1:
		p.What = "controllers of one cluster"
		fix = "list only one cluster in controller.quorum.bootstrap.servers or controller.quorum.voters"
	case m.lostData:
		p.What, fix = "a leader, because this broker has lost replicas", m.fixNoLeader()
	case formatted:
		fix = m.fixNoLeader() + "\nonly if the cluster has never had a leader, empty the directories of all controllers"
	case m.Config.IsController && m.self == "" && m.required == "":
		fix += "\nif this node is an initial voter, put its entry of the list into advertised.listeners"
	case m.bootstraps():
		p.What = "the initial voters " + cmp.Or(strings.Join(awaited, ", "), "to agree")
		fix = "run the same command on all initial voters at the same time: a silent one may have the cluster's data"
	}
	if m.joinOnly != "" {
		p.What += "; this node only joins, because " + m.joinOnly
	}
	slices.Sort(fixes)
	p.Fix = strings.TrimSpace(strings.Join(append(slices.Compact(fixes), fix), "\n"))
	return p
}

func (n *node) timedOut(waits *problem.Problem) error {
	return &problem.Problem{
		What:  fmt.Sprintf("node %d is not formatted after %v: it waits for %s", n.Config.NodeID, n.Timeout, waits.What),
		Where: waits.Where,
		Fix:   strings.TrimSpace(waits.Fix + "\nto wait longer, pass --timeout"),
		Err:   context.DeadlineExceeded,
	}
}

func (n *node) disagreement(d rendezvous.Disagreement) error {
	return &problem.Problem{
		What:  "the initial voters disagree on " + d.Setting,
		Where: fmt.Sprintf("this node has %s; %s has %s", d.Own, d.Address, d.Theirs),
		Fix:   "give all initial voters the same options and list, each with its own node.id and address, and run them again",
	}
}
