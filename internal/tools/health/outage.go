package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
)

// Cause is why no leader responds.
type Cause string

// The causes.
const (
	AllSilent        Cause = "allSilent"        // all addresses are silent
	ControllersDown  Cause = "controllersDown"  // some addresses are silent
	MajorityLost     Cause = "majorityLost"     // the controllers that have their disks can never be a majority
	ControllersEmpty Cause = "controllersEmpty" // too many are empty, but the cluster may be new or have other voters
	NoElection       Cause = "noElection"       // enough controllers run, but none leads
	LeaderUnusable   Cause = "leaderUnusable"   // a node leads, or may lead, but does not describe the quorum
)

// Outage is the verdict on a cluster in which no leader responds.
type Outage struct {
	Cause Cause  `json:"cause"`
	What  string `json:"what"`
	Fix   string `json:"fix"` // one line for each possibility

	// MayHaveWrongAddresses is set if the addresses in the metadata log may be the cause: see FixAddressesInLog.
	MayHaveWrongAddresses bool `json:"-"`
}

const (
	recoveryPage = "docs/disaster-recovery.md"
	fixMounts    = "if their volumes are only unmounted, mount them, and restart these nodes"
)

// judge names the cause of the outage. The first case that applies decides.
func (c *Census) judge() *Outage {
	for _, contact := range c.Contacts {
		if contact.Leads.IsYes() {
			return &Outage{
				Cause: LeaderUnusable,
				What:  fmt.Sprintf("%v leads, but does not describe the quorum to this client", contact),
				Fix:   "check its log, and that this machine reaches its address in advertised.listeners",
			}
		}
	}
	silent := c.with(Silent)
	empty := c.with(Empty)
	majorityHasDisks := isMajority(len(c.Contacts)-len(empty), len(c.Contacts))
	switch {
	case len(silent) == len(c.Contacts):
		return &Outage{
			Cause: AllSilent,
			What:  "no controller responds",
			Fix:   "start the controllers, or check the addresses and the settings for TLS and SASL",
		}
	case len(silent) > 0: // this proves no loss, because a silent node may be a voter that has its disk
		return c.controllersDown(silent)
	case c.provesLoss():
		return c.majorityLost()
	case len(empty) == len(c.Contacts):
		return allEmpty(empty)
	case !majorityHasDisks:
		return c.tooManyEmpty(empty)
	case c.mayHaveLeader():
		return &Outage{
			Cause: LeaderUnusable,
			What:  "a controller does not report whether it is the leader",
			Fix:   "check the logs of the controllers",
		}
	}
	return &Outage{
		Cause: NoElection,
		What:  "the running controllers have not elected a leader",
		Fix: "check their logs, and that they reach each other\n" +
			"if the quorum has other voters, start them, and add their addresses to --bootstrap-controller",
	}
}

// mayHaveLeader reports whether a running controller has not denied that it leads.
func (c *Census) mayHaveLeader() bool {
	return slices.ContainsFunc(c.with(Running), func(contact Contact) bool { return !contact.Leads.IsNo() })
}

// provesLoss reports whether too few disks are left for a majority. The caller has checked that no contact is silent.
//
// Only a leader reports the voter set, so the registered controllers stand in for it. They show that the cluster is not
// new. They include every voter, because a controller registers when it starts. They may also include observers, but
// that gives no false proof: if the running controllers were a majority of the voters, they would have a leader.
func (c *Census) provesLoss() bool {
	registered, known := c.Registered.Get()
	if !known || c.mayHaveLeader() || c.hasSeveralClusters() {
		return false
	}
	for _, contact := range c.Contacts {
		leader, named := contact.NamedLeader.Get()
		registrationsOutdated := named && !slices.Contains(registered, leader)
		if registrationsOutdated {
			return false
		}
	}
	withDisks := len(registered) - len(c.lost())
	return !isMajority(withDisks, len(registered))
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
		own := c.ofNode(id)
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
		what = "too few controllers still have their disks to form a majority"
	}
	what += fmt.Sprintf(": of %s, %s empty", problem.Counted(len(registered), "controller"), namedAre("node", lost))
	return &Outage{Cause: MajorityLost, What: what, Fix: fixMounts + "\notherwise " + c.fixRecover()}
}

// namedAre begins a sentence about ids, such as "node 2 is" or "the nodes 2,3 are".
func namedAre(noun string, ids []int32) string {
	if len(ids) == 1 {
		return problem.Named(noun, ids) + " is"
	}
	return "the " + problem.Named(noun, ids) + " are"
}

// listAll is a sentence that lists all ids of a kind, such as "the only voter is 1" or "the voters are 1,2".
func listAll(noun string, ids []int32) string {
	if len(ids) == 1 {
		return fmt.Sprintf("the only %s is %d", noun, ids[0])
	}
	return fmt.Sprintf("the %ss are %s", noun, problem.IDs(ids))
}

// fixRecover names the running controller with the highest epoch, which most likely has the newest log.
func (c *Census) fixRecover() string {
	running := c.with(Running)
	if len(running) == 0 {
		return "see " + recoveryPage
	}
	byEpoch := func(a, b Contact) int { return cmp.Compare(numberOf(a.Epoch), numberOf(b.Epoch)) }
	newest := slices.MaxFunc(running, byEpoch)
	return fmt.Sprintf("stop the running controllers, and on %v, print a recovery plan with its server.properties: %v\n"+
		"see %s, or for containers docs/docker.md or docs/kubernetes.md",
		newest, shell.FileOfAnyNode().Kstorage("recover"), recoveryPage)
}

func (c *Census) controllersDown(silent []Contact) *Outage {
	o := &Outage{
		Cause: ControllersDown,
		What:  fmt.Sprintf("no leader responds, and no controller responds at %s", c.someAddresses(silent)),
		Fix:   c.fixSilent() + "; then run: " + c.Connection.Kstorage("status", "--wait").AfterStart().String(),
	}
	running := c.with(Running)
	switch {
	case isMajority(len(running), len(c.Contacts)):
		o.Fix += "\nthe running controllers may be a majority already: check their logs, and that they reach each other"
	case len(running) == 0:
		o.Fix += "\nthe initial voters of a new cluster wait for each other; " +
			"if the cluster had data, and all disks are lost for good, see " + recoveryPage
	default:
		o.Fix += "\nonly if no majority can start because disks are lost for good, " + c.fixRecover()
	}
	return o
}

// fixSilent returns the steps for the silent nodes. A start comes first, because SCRAM can fail without a leader.
func (c *Census) fixSilent() string {
	var fixes []string
	if stopped := slices.DeleteFunc(c.with(Silent), func(s Contact) bool { return s.Rejected }); len(stopped) > 0 {
		fixes = append(fixes, "start "+names(stopped)+", or check the network")
	}
	if rejected := slices.DeleteFunc(c.with(Silent), func(s Contact) bool { return !s.Rejected }); len(rejected) > 0 {
		fixes = append(fixes, "TLS or SASL fails between this command and "+names(rejected)+
			": check the certificates, trust stores and credentials on both sides")
	}
	return strings.Join(fixes, "\n")
}

func allEmpty(empty []Contact) *Outage {
	return &Outage{
		Cause: ControllersEmpty,
		What:  "every controller that this command has asked has an empty metadata directory",
		Fix: "a new cluster starts when all initial voters run; " + whereToSeeTheWait(empty) + "\n" +
			"if the cluster had data, check the mounts and its other controllers, or see " + recoveryPage,
	}
}

// tooManyEmpty is the verdict if too many controllers are empty, but provesLoss does not hold. A controller that has
// restarted without a leader does not load its metadata, and so looks like the first node of a new cluster.
func (c *Census) tooManyEmpty(empty []Contact) *Outage {
	fixes := []string{
		fixMounts,
		"if the quorum has other voters, start them",
		"if the cluster is new, " + whereToSeeTheWait(empty),
		"otherwise " + c.fixRecover(),
	}
	return &Outage{
		Cause: ControllersEmpty,
		What:  fmt.Sprintf("no leader responds, and a node with an empty disk waits at %s", c.someAddresses(empty)),
		Fix:   strings.Join(fixes, "\n"),
	}
}

func whereToSeeTheWait(empty []Contact) string {
	return fmt.Sprintf("the output of %v says what that node waits for", empty[0])
}

// someAddresses counts some of the contacts, as in "2 of 3 addresses".
func (c *Census) someAddresses(some []Contact) string {
	return fmt.Sprintf("%d of %d addresses", len(some), len(c.Contacts))
}

func names(contacts []Contact) string {
	var all []string
	for _, c := range contacts {
		all = append(all, c.String())
	}
	return strings.Join(all, ", ")
}
