package health

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/google/uuid"

	"kstorage/internal/base/evidence"
	"kstorage/internal/kraft/raft"
)

func TestDynamicVotersThatShareAnAddress(t *testing.T) {
	own := func(listener string, id int32) raft.Endpoint {
		return raft.Endpoint{Listener: listener, Host: fmt.Sprint("kafka", id), Port: 9093}
	}
	left := raft.Endpoint{Listener: "CONTROLLER", Host: "localhost", Port: 9093}
	balancer := raft.Endpoint{Listener: "ADMIN", Host: "all", Port: 9094}
	type endpoints = []raft.Endpoint
	for name, c := range map[string]struct {
		of    func(id int32) endpoints
		warns bool
	}{
		"own addresses":         {of: func(id int32) endpoints { return endpoints{own("CONTROLLER", id)} }},
		"a load balancer last":  {of: func(id int32) endpoints { return endpoints{own("CONTROLLER", id), balancer} }},
		"a load balancer first": {of: func(id int32) endpoints { return endpoints{balancer, own("CONTROLLER", id)} }},
		"advertised left":       {of: func(int32) endpoints { return endpoints{left} }, warns: true},
		"only the leader has a second listener": {warns: true, of: func(id int32) endpoints {
			if id == 1 {
				return endpoints{left, own("ADMIN", id)}
			}
			return endpoints{left}
		}},
	} {
		v := cluster{voters: ids(1, 2, 3)}.view()
		for i, voter := range v.Watch.Last.Voters {
			v.Watch.Last.Voters[i].Endpoints = c.of(voter.NodeID)
		}
		got := strings.Join(NewStatus(v, Requirements{}).Warnings, "\n")
		namesAll := strings.Contains(got, "voters 1,2,3 have the same address, localhost:9093,") &&
			strings.HasSuffix(got, newAddressesPage)
		if namesAll != c.warns || (got != "") != c.warns {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestOutageNamesPageOnNewAddresses(t *testing.T) {
	for name, c := range map[string]struct {
		census *Census
		want   bool
	}{
		"all run":                          {censusOf("rrr"), true},
		"nothing responds at localhost":    {censusOf("rrrs", 1, 2, 3), true},
		"two have exited after a restart":  {censusOf("rss"), true},
		"two have stopped beside a leader": {censusOf("rss", 1, 2, 3), false},
		"two are empty":                    {censusOf("ree", 1, 2, 3), false},
		"all are stopped":                  {censusOf("sss"), false},
	} {
		s := NewStatus(nil, Requirements{})
		s.AddCensus(c.census)
		if strings.Contains(s.Outage.Fix, newAddressesPage) != c.want {
			t.Errorf("%s: %s", name, s.Outage.Fix)
		}
	}
}

func TestFixForStaticVotersThatShareAnAddressBeginsWithTheBrokers(t *testing.T) {
	v := cluster{voters: ids(1, 2, 3)}.view()
	for i := range v.Watch.Last.Voters {
		v.Watch.Last.Voters[i].DirectoryID = uuid.Nil
	}
	v.Advertised = evidence.Of(Advertised{1: "localhost:9093", 2: "localhost:9093", 3: "localhost:9093"})
	got := strings.Join(v.sharedAddressWarnings(), "\n")
	want := regexp.MustCompile(`^[^;]*; first .* each broker .*bootstrap\.servers.*; then .* advertised\.listeners`)
	if !want.MatchString(got) {
		t.Error(got)
	}
}
