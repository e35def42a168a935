package health

import (
	"strings"
	"testing"

	"kstorage/internal/base/evidence"
)

// stepOf returns the step of voters with these addresses, which are separated by blanks. Voter 1 leads.
func stepOf(request StepRequest, entries, advertised string) DynamicStep {
	byID := func(list string) Advertised {
		addresses := Advertised{}
		for i, address := range strings.Fields(list) {
			addresses[int32(i+1)] = address
		}
		return addresses
	}
	return DynamicStep{Request: request, LeaderID: 1, Listener: "CONTROLLER", Entries: byID(entries),
		Advertised: evidence.Of(byID(advertised))}
}

func TestStepWithAddressesThatNameNoMachine(t *testing.T) {
	for name, c := range map[string]struct{ entries, advertised, obstacle string }{
		"one wildcard": {"a:1 b:1 c:1", "a:1 [::]:1 c:1", "voter 2 at [::]:1 (a wildcard address) instead of b:1."},
		"wildcards behind published ports": {"a:1 a:2 a:3", "[::]:9 [::]:9 [::]:9",
			"the voters 1,2,3 advertise the same address, [::]:9,"},
		"a leader at localhost": {"localhost:1 b:1 c:1", "localhost:1 b:1 c:1",
			"voter 1 at localhost:1 (a loopback address). "},
		"a leader at a wildcard": {"[::]:1 b:1 c:1", "[::]:1 b:1 c:1", "voter 1 at [::]:1 (a wildcard address). "},

		"a lone wildcard":                     {"a:1", "[::]:1", ""},
		"wildcards on one machine":            {"a:1 a:2 a:3", "[::]:1 [::]:2 [::]:3", ""},
		"a lone voter at localhost":           {"localhost:1", "localhost:1", ""},
		"all at localhost":                    {"localhost:1 localhost:2", "localhost:1 localhost:2", ""},
		"localhost beside the machine's name": {"localhost:1 a:2 a:3", "localhost:1 a:2 a:3", ""},
		"a leader that only lists localhost":  {"localhost:1 b:1 c:1", "a:1 b:1 c:1", ""},
		"a follower behind a tunnel":          {"a:1 localhost:2 c:1", "a:1 localhost:2 c:1", ""},
	} {
		for _, request := range []StepRequest{WithRelease, ByName} {
			got := stepOf(request, c.entries, c.advertised).Obstacle()
			if !strings.Contains(got, c.obstacle) || (got == "") != (c.obstacle == "") {
				t.Errorf("%s: %q", name, got)
			}
		}
	}
}

func TestAdviceForASharedAddressEndsWithTheWait(t *testing.T) {
	got := stepOf(ByName, "a:1 a:2 a:3", "[::]:9 [::]:9 [::]:9").Obstacle()
	if !strings.HasSuffix(got, "restart them one at a time; then wait ten seconds after the last restart") {
		t.Error(got)
	}
}

func TestAdviceTakesNoExampleFromTheLeadersEntry(t *testing.T) {
	for advertised, example := range map[string]string{
		"x:1 y:1 z:1": "CONTROLLER://b:1 for voter 2",
		"x:1 b:1 c:1": "CONTROLLER://HOST:PORT",
	} {
		want := "take the address by which the other nodes list it in controller.quorum.voters. Write that into its " +
			"advertised.listeners, beside its other listeners, as in " + example + ". Then restart one voter at a time, " +
			"and wait ten seconds after the last restart. If Kafka's image refuses that setting, see docs/dynamic-quorum.md"
		if got := stepOf(WithRelease, "private:1 b:1 c:1", advertised).Obstacle(); !strings.HasSuffix(got, want) {
			t.Errorf("%s: %q", advertised, got)
		}
	}
}
