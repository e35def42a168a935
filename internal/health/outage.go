package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"kstorage/internal/problem"
)

// Cause is why no leader responds.
type Cause string

// The causes.
const (
	AllSilent        Cause = "allSilent"        // all addresses are silent
	ControllersDown  Cause = "controllersDown"  // some are silent
	MajorityLost     Cause = "majorityLost"     // the controllers that have their disks can never be a majority
	ControllersEmpty Cause = "controllersEmpty" // too many are empty, but the cluster may be new, or have other voters
	NoElection       Cause = "noElection"       // enough controllers run
	LeaderUnusable   Cause = "leaderUnusable"   // a node leads, or may lead, but does not describe the quorum
)

// Outage is the verdict on a cluster in which no leader responds.
type Outage struct {
	Cause Cause  `json:"cause"`
	What  string `json:"what"`
	Fix   string `json:"fix"` // one line for each possibility
}

const (
	recoveryPage = "docs/disaster-recovery.md"
	fixMounts    = "if their volumes are only unmounted, mount them, and restart these nodes"
)

func (c *Census) judge() *Outage {
	leader := slices.IndexFunc(c.Contacts, func(contact Contact) bool { return contact.Leads.IsYes() })
	silent := c.with(Silent)
	empty := c.with(Empty)
	switch {
	case leader >= 0:
		return &Outage{LeaderUnusable, fmt.Sprintf("%v leads, but does not serve this client", c.Contacts[leader]),
			"check its log, and that this machine reaches its address in advertised.listeners"}
	case len(silent) == len(c.Contacts):
		return &Outage{AllSilent, "no controller responds",
			"start the controllers, or check the addresses and the settings for TLS and SASL"}
	case len(silent) > 0: // a silent node may have its disk, and any node may be a voter
		return c.controllersDown(silent)
	case c.provesLoss():
		return c.majorityLost()
	case len(empty) == len(c.Contacts):
		return allEmpty(empty)
	case !isMajority(len(c.Contacts)-len(empty), len(c.Contacts)):
		return c.tooManyEmpty(empty)
	case c.mayHaveLeader():
		return &Outage{LeaderUnusable, "a controller does not report whether it leads", "check the logs of the controllers"}
	}
	return &Outage{NoElection, "the controllers that run elect no leader",
		"check their logs, and that they reach each other\n" +
			"if the quorum has other voters, start them, and add their addresses to --bootstrap-controller"}
}

func (c *Census) mayHaveLeader() bool {
	return slices.ContainsFunc(c.with(Running), func(contact Contact) bool { return !contact.Leads.IsNo() })
}

// provesLoss reports whether too few disks are left for a majority. No contact is silent.
//
// The registrations stand in for the voter set. They show that the cluster is not new, and they have every voter,
// because a controller registers when it starts. They may also have observers. But if the running controllers were a
// majority of the real voters, they would have elected a leader.
func (c *Census) provesLoss() bool {
	registered, known := c.Registered.Get()
	if !known || c.mayHaveLeader() || c.hasSeveralClusters() {
		return false
	}
	for _, contact := range c.Contacts {
		leader, named := contact.NamedLeader.Get()
		if named && !slices.Contains(registered, leader) { // the registrations are older than the voter set
			return false
		}
	}
	return !isMajority(len(registered)-len(c.lost()), len(registered))
}

func (c *Census) hasSeveralClusters() bool {
	ids := map[string]bool{}
	for _, contact := range c.Contacts {
		if id, known := contact.ClusterID.Get(); known {
			ids[id] = true
		}
	}
	return len(ids) > 1
}

// lost returns the registered controllers that are empty at all of their addresses.
func (c *Census) lost() (ids []int32) {
	registered, _ := c.Registered.Get()
	for _, id := range registered {
		own := slices.DeleteFunc(c.sorted(), func(contact Contact) bool { return numberOf(contact.NodeID) != id })
		hasDisk := slices.ContainsFunc(own, func(contact Contact) bool { return contact.Presence != Empty })
		if len(own) > 0 && !hasDisk {
			ids = append(ids, id)
		}
	}
	return ids
}

func (c *Census) majorityLost() *Outage {
	registered, _ := c.Registered.Get()
	lost := c.lost()
	what := "a majority has lost its disks"
	if !isMajority(len(lost), len(registered)) {
		what = "too few disks are left for a majority"
	}
	what += fmt.Sprintf(": of %s, %s empty", problem.Counted(len(registered), "controller"), nodesAre(lost))
	return &Outage{MajorityLost, what, fixMounts + "\notherwise " + c.fixRecover()}
}

func nodesAre(ids []int32) string {
	if len(ids) == 1 {
		return fmt.Sprintf("node %d is", ids[0])
	}
	return fmt.Sprintf("the nodes %v are", ids)
}

// fixRecover names the running controller with the highest epoch, which most likely has the newest log.
func (c *Census) fixRecover() string {
	running := c.with(Running)
	if len(running) == 0 {
		return "see " + recoveryPage
	}
	newest := slices.MaxFunc(running, func(a, b Contact) int { return cmp.Compare(numberOf(a.Epoch), numberOf(b.Epoch)) })
	return fmt.Sprintf("stop the controllers that run, and on %v, print a plan: "+
		"kstorage recover --config server.properties\nsee %s, or for containers docs/containers.md", newest, recoveryPage)
}

func (c *Census) controllersDown(silent []Contact) *Outage {
	o := &Outage{
		Cause: ControllersDown,
		What:  fmt.Sprintf("no leader responds, and %s silent", counted(silent, c.Contacts)),
		Fix:   "start " + names(silent) + ", or check the network; then run: kstorage status --wait",
	}
	running := c.with(Running)
	switch {
	case isMajority(len(running), len(c.Contacts)):
		o.Fix += "\nthe others may be enough for an election: check their logs, and that they reach each other"
	case len(running) == 0:
		o.Fix += "\nthe initial voters of a new cluster wait for each other; " +
			"if the cluster had data, and all disks are lost for good, see " + recoveryPage
	default:
		o.Fix += "\nonly if too many disks are lost for good, " + c.fixRecover()
	}
	return o
}

func allEmpty(empty []Contact) *Outage {
	return &Outage{ControllersEmpty, "every controller that was asked is empty",
		"a new cluster starts when all initial voters run; the log of " + empty[0].String() + " says what it waits for\n" +
			"if the cluster had data, check the mounts and its other controllers, or see " + recoveryPage}
}

// tooManyEmpty is for controllers that do not prove a loss. One that has restarted without a leader does not load its
// metadata, and so looks like the first node of a new cluster.
func (c *Census) tooManyEmpty(empty []Contact) *Outage {
	return &Outage{ControllersEmpty, fmt.Sprintf("no leader responds, and %s empty", counted(empty, c.Contacts)),
		strings.Join([]string{
			fixMounts,
			"if the quorum has other voters, start them",
			"if the cluster is new, the log of " + empty[0].String() + " says what it waits for",
			"otherwise " + c.fixRecover(),
		}, "\n")}
}

// counted begins a sentence about some of the contacts.
func counted(some, all []Contact) string {
	verb := "are"
	if len(some) == 1 {
		verb = "is"
	}
	return fmt.Sprintf("%d of %d addresses %s", len(some), len(all), verb)
}

func names(contacts []Contact) string {
	var all []string
	for _, c := range contacts {
		all = append(all, c.String())
	}
	return strings.Join(all, ", ")
}
