package health

import (
	"strings"
	"testing"

	"kstorage/features"
	"kstorage/internal/base/evidence"
)

// stepOf returns the step of voters with these addresses, which are separated by blanks. Voter 1 leads.
func stepOf(request UpgradeRequest, entries, advertised string) DynamicStep {
	byID := func(list string) Advertised {
		addresses := Advertised{}
		for i, address := range strings.Fields(list) {
			addresses[int32(i+1)] = address
		}
		return addresses
	}
	return DynamicStep{Request: request, LeaderID: 1, Listener: "CONTROLLER", Entries: byID(entries),
		Advertised: evidence.Of(byID(advertised)), Others: evidence.Of(map[int32][]string{})}
}

func TestStepWithAddressesThatNameNoMachine(t *testing.T) {
	for name, c := range map[string]struct{ entries, advertised, obstacle string }{
		"one wildcard": {"a:1 b:1 c:1", "a:1 [::]:1 c:1", "voter 2 at [::]:1 (a wildcard address) instead of b:1."},
		"wildcards behind published ports": {"a:1 a:2 a:3", "[::]:9 [::]:9 [::]:9",
			"the voters 1,2,3 advertise the same address, [::]:9,"},
		"a leader at localhost": {"localhost:1 b:1 c:1", "localhost:1 b:1 c:1",
			"voter 1 at localhost:1 (a loopback address). "},
		"a leader at a wildcard": {"[::]:1 b:1 c:1", "[::]:1 b:1 c:1", "voter 1 at [::]:1 (a wildcard address). "},

		"a lone voter at localhost":           {"localhost:1", "localhost:1", ""},
		"all at localhost":                    {"localhost:1 localhost:2", "localhost:1 localhost:2", ""},
		"localhost beside the machine's name": {"localhost:1 a:2 a:3", "localhost:1 a:2 a:3", ""},
		"a leader that only lists localhost":  {"localhost:1 b:1 c:1", "a:1 b:1 c:1", ""},
		"a follower behind a tunnel":          {"a:1 localhost:2 c:1", "a:1 localhost:2 c:1", ""},
	} {
		for _, request := range []UpgradeRequest{WithRelease, ByName} {
			got := stepOf(request, c.entries, c.advertised).Obstacle()
			if !strings.Contains(got, c.obstacle) || (got == "") != (c.obstacle == "") {
				t.Errorf("%s: %q", name, got)
			}
		}
	}
}

func TestAdviceForASharedAddressBeginsWithTheBrokersAndEndsWithTheWait(t *testing.T) {
	got := stepOf(ByName, "a:1 a:2 a:3", "[::]:9 [::]:9 [::]:9").Obstacle()
	_, steps, _ := strings.Cut(got, "\n")
	if !strings.HasPrefix(steps, "first make sure that each broker has ") ||
		!strings.HasSuffix(steps, "restart them one at a time; then wait ten seconds after the last restart") {
		t.Error(got)
	}
}

func TestAdviceTakesNoExampleFromTheLeadersEntry(t *testing.T) {
	for advertised, example := range map[string]string{
		"x:1 y:1 z:1": "CONTROLLER://b:1 for voter 2",
		"x:1 b:1 c:1": "CONTROLLER://HOST:PORT",
	} {
		want := "take the address by which the other nodes list it in controller.quorum.voters, and write that into its " +
			"advertised.listeners, keeping its other listeners, as in " + example + "\nthen restart one voter at a time, " +
			"and wait ten seconds after the last restart\nif Kafka's image refuses advertised.listeners, see docs/dynamic-quorum.md"
		if got := stepOf(WithRelease, "private:1 b:1 c:1", advertised).Obstacle(); !strings.HasSuffix(got, want) {
			t.Errorf("%s: %q", advertised, got)
		}
	}
}

// A broker on another machine would lose the voters.
func TestReleaseReplacesNoHostWithLoopback(t *testing.T) {
	for entries, advertised := range map[string]string{
		"a:1": "localhost:1", "b:1": "[::]:1", "a:1 a:2 a:3": "[::]:1 [::]:2 [::]:3", "a:1 a:2": "a:1 127.0.0.1:2",
	} {
		if stepOf(WithRelease, entries, advertised).Obstacle() == "" || stepOf(ByName, entries, advertised).Obstacle() != "" {
			t.Errorf("%s to %s: want that only a release leaves the step out", entries, advertised)
		}
	}
}

func TestStepWithUnseenAddresses(t *testing.T) {
	const (
		lastWithout, firstWith features.MetadataVersion = 14, 15 // 3.6-IV2 and 3.7-IV0

		repeat     = "once that level is reached, repeat the upgrade"
		otherRoute = "with --config NODE1.properties\nor with --bootstrap-controller a:1"
	)
	for name, c := range map[string]struct {
		request UpgradeRequest
		entries string
		present features.MetadataVersion
		want    string
	}{
		"no registrations":         {WithRelease, "a:1 b:1", lastWithout, repeat},
		"secured voters":           {WithRelease, "a:1 b:1", firstWith, otherRoute},
		"one voter":                {WithRelease, "a:1", firstWith, otherRoute},
		"only on loopback":         {WithRelease, "localhost:1 127.0.0.1:2", firstWith, ""},
		"by name":                  {ByName, "a:1 b:1", firstWith, ""},
		"by name, no registration": {ByName, "a:1 b:1", lastWithout, ""},
	} {
		v := cluster{voters: ids(1, 2)}.view()
		v.Levels = []features.Level{metadataLevel(c.present)}
		v.Step = stepOf(c.request, c.entries, "")
		v.Step.Advertised = evidence.Value[Advertised]{}
		step := features.Level{Name: features.KRaftVersionName, Level: 1}
		why := v.Obstacle(step)
		if !strings.Contains(why, c.want) || (why == "") != (c.want == "") {
			t.Errorf("%s: %q", name, why)
		}
		advice := why + strings.Join(Consequences(v, []features.Level{step}), "")
		if strings.Contains(advice, "--bootstrap-controller") != (c.present == firstWith) {
			t.Errorf("%s: controllers serve clients only from 3.7-IV0 on: %q", name, advice)
		}
	}
}

func TestReleaseReplacesNoHostWithAnother(t *testing.T) {
	for advertised, isLeftOut := range map[string]bool{
		"c.d:1": false, "C.D:1": false, "c.d.svc:1": false, "e:1": true, "10.0.0.1:1": true, "c.d:2": true,
	} {
		if got := stepOf(WithRelease, "c.d:1", advertised).Obstacle(); (got != "") != isLeftOut {
			t.Errorf("%s: %q", advertised, got)
		}
		if got := stepOf(ByName, "c.d:1", advertised).Obstacle(); got != "" {
			t.Errorf("%s, by name: %q", advertised, got)
		}
	}
}

func TestLoopbackListNeedsAllNodesOnLoopback(t *testing.T) {
	for name, c := range map[string]struct {
		ofVoter, ofOther Node
		hidesBrokers     bool
		doubt            string
	}{
		"no other address":  {},
		"a combined voter":  {ofVoter: Node{BrokerAddress: evidence.Of("a:2")}},
		"a local broker":    {ofOther: Node{BrokerAddress: evidence.Of("127.0.0.1:2")}},
		"a named broker":    {ofOther: Node{BrokerAddress: evidence.Of("b:2")}, doubt: "node 2 may run on another"},
		"a second listener": {ofOther: Node{BrokerListeners: []string{"localhost:2", "b:3"}}, doubt: "node 2 may run"},
		"a controller":      {ofOther: Node{ControllerAddress: evidence.Of("b:1")}, doubt: "node 2 may run"},
		"unseen brokers":    {hidesBrokers: true, doubt: "cannot see all brokers"},
	} {
		v := cluster{voters: ids(1)}.view()
		c.ofVoter.ID, c.ofOther.ID = 1, 2
		v.Nodes = map[int32]*Node{1: &c.ofVoter, 2: &c.ofOther}
		v.HasFencedBrokers = evidence.Is(!c.hidesBrokers)
		for _, advertised := range []evidence.Value[Advertised]{evidence.Of(Advertised{1: "localhost:1"}), {}} {
			step := stepOf(WithRelease, "localhost:1", "")
			step.Advertised = advertised
			step.Others = v.OtherAddresses(v.Watch.Last)
			if got := v.JudgeStep(step); !strings.Contains(got, c.doubt) || (got == "") != (c.doubt == "") {
				t.Errorf("%s, with %v: %q", name, advertised, got)
			}
			step.Request = ByName
			if got := v.JudgeStep(step); got != "" {
				t.Errorf("%s, by name: %q", name, got)
			}
		}
	}
}

func TestLoopbackListBesideAnAdvertisedName(t *testing.T) {
	for ofBroker, isLeftOut := range map[string]bool{"a:2": false, "A:2": false, "b:2": true} {
		step := stepOf(WithRelease, "localhost:1", "a:1")
		step.Others = evidence.Of(map[int32][]string{2: {ofBroker}})
		if got := step.Obstacle(); (got != "") != isLeftOut {
			t.Errorf("%s: %q", ofBroker, got)
		}
	}
}
