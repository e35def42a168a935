package health

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/base/evidence"
)

// censusOf returns a census with one letter for each node, from node 1: running, empty, silent or formatted. A running
// node is in the epoch of its id.
func censusOf(letters string, registered ...int32) *Census {
	presences := map[rune]Presence{'r': Running, 'e': Empty, 's': Silent, 'f': Starting}
	c := &Census{}
	if registered != nil {
		c.Registered = evidence.Of(registered)
	}
	for i, letter := range letters {
		id := int32(i + 1)
		contact := Contact{Address: fmt.Sprintf("c%d:1", id), Presence: presences[letter], NodeID: evidence.Of(id)}
		if contact.Presence == Running {
			contact.Epoch = evidence.Of(id)
			contact.Leads = evidence.No()
		}
		c.Contacts = append(c.Contacts, contact)
	}
	return c
}

func TestOutage(t *testing.T) {
	withFirst := func(c *Census, change func(*Contact)) *Census {
		change(&c.Contacts[0])
		return c
	}
	twoClusters := censusOf("rreee", 1, 2, 3, 4, 5)
	twoClusters.Contacts[0].ClusterID = evidence.Of("a")
	twoClusters.Contacts[1].ClusterID = evidence.Of("b")
	copiedID := censusOf("reer", 1, 2, 3)
	copiedID.Contacts[3].NodeID = evidence.Of[int32](3)
	for _, test := range []struct {
		name   string
		census *Census
		cause  Cause
		text   string
	}{
		{"two of three are empty", censusOf("ree", 1, 2, 3), MajorityLost,
			"a majority has lost its disks: of 3 controllers, the nodes 2,3 are empty"},
		{"one of two is empty", censusOf("re", 1, 2), MajorityLost, "too few controllers still have their disks"},
		{"the highest epoch recovers", censusOf("rreee", 1, 2, 3, 4, 5), MajorityLost, "on node 2 at c2:1, print a"},
		{"a silent node may have its disk", censusOf("res", 1, 2, 3), ControllersDown, "start node 3 at c3:1,"},
		{"the empty ones may be observers", censusOf("rseee", 1, 2, 3, 4, 5), ControllersDown, "start node 2 at c2:1,"},
		{"a new cluster lacks a voter", censusOf("ees"), ControllersDown, "a new cluster wait for each other"},
		{"a new cluster listens", censusOf("eee"), ControllersEmpty, "a new cluster starts when"},
		{"a new cluster is half formatted", censusOf("fee"), ControllersEmpty, "if the cluster is new"},
		{"the survivor has restarted", censusOf("ree"), ControllersEmpty, "kstorage recover --config"},
		{"new nodes wait to join", censusOf("rreee", 1, 2, 3), ControllersEmpty, "waits at 3 of 5 addresses"},
		{"an empty machine has copied an id", copiedID, ControllersEmpty, ""},
		{"the addresses are two clusters", twoClusters, ControllersEmpty, ""},
		{"the survivor has missed a new voter",
			withFirst(censusOf("ree", 1, 2, 3), func(c *Contact) { c.NamedLeader = evidence.Of[int32](4) }),
			ControllersEmpty, "if the quorum has other voters"},
		{"the survivor may lead",
			withFirst(censusOf("ree", 1, 2, 3), func(c *Contact) { c.Leads = evidence.Unknown("no response") }),
			ControllersEmpty, ""},
		{"a node leads", withFirst(censusOf("ree", 1, 2, 3), func(c *Contact) { c.Leads = evidence.Yes() }),
			LeaderUnusable, "node 1 at c1:1 leads"},
		{"a controller was not asked", censusOf("re", 1, 2, 3), ControllersEmpty, ""},
		{"an empty node without an id is not node 0",
			withFirst(censusOf("ere", 0, 2, 3), func(c *Contact) { c.NodeID = evidence.Value[int32]{} }),
			ControllersEmpty, ""},
		{"a majority runs", censusOf("rre", 1, 2, 3), NoElection, "reach each other"},
		{"a majority runs beside a silent node", censusOf("rrs", 1, 2, 3), ControllersDown, "reach each other"},
		{"nothing responds", censusOf("sss"), AllSilent, "start the controllers"},
	} {
		o := test.census.judge()
		if o.Cause != test.cause || !strings.Contains(o.What+"\n"+o.Fix, test.text) {
			t.Errorf("%s: %+v, want %s and %q", test.name, o, test.cause, test.text)
		}
	}
}

func TestRejectedNodeIsNotToBeStarted(t *testing.T) {
	const rejected = "TLS or SASL fails between this command and "
	for _, test := range []struct {
		rejected []int
		want     []string // the beginnings of the lines up to the next command
	}{
		{nil, []string{"start node 2 at c2:1, node 3 at c3:1, or check the network"}},
		{[]int{2}, []string{"start node 3 at c3:1, or check the network", rejected + "node 2 at c2:1: "}},
		{[]int{2, 3}, []string{rejected + "node 2 at c2:1, node 3 at c3:1: "}},
	} {
		c := censusOf("rss", 1, 2, 3)
		for _, id := range test.rejected {
			c.Contacts[id-1].Rejected = true
		}
		o := c.judge()
		steps, _, _ := strings.Cut(o.Fix, "; then run: kstorage status")
		if o.Cause != ControllersDown || !slices.EqualFunc(strings.Split(steps, "\n"), test.want, strings.HasPrefix) {
			t.Errorf("%v: %+v", test.rejected, o)
		}
	}
}
