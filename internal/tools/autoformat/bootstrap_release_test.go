package autoformat

import (
	"encoding/json"
	"strings"
	"testing"

	"kstorage/features"
	"kstorage/internal/tools/rendezvous"
)

func TestAgreeOn(t *testing.T) {
	// An exclamation mark stands for --kafka-version.
	parse := func(text string) choice {
		release, err := features.ParseRelease(strings.TrimSuffix(text, "!"))
		if err != nil {
			t.Fatal(err)
		}
		return choice{release: release, fixed: strings.HasSuffix(text, "!")}
	}
	for _, c := range []struct {
		reason     string
		own, peers string
		mayRise    bool
		want       string
	}{
		{"alone", "4.2", "", true, "4.2"},
		{"the oldest offer", "4.4", "4.1 4.0", true, "4.0"},
		{"its own is the oldest", "3.9", "4.4 4.0", true, "3.9"},
		{"the option wins", "4.4!", "4.0", false, "4.4"},
		{"a peer's option wins over the offers", "4.2", "4.0 4.1!", false, "4.1"},
		{"a stray jar gives way", "4.0", "4.4!", true, "4.4"},
		{"the program's own distribution does not", "4.0", "4.4!", false, "4.0"},
	} {
		var peers []choice
		for text := range strings.FieldsSeq(c.peers) {
			peers = append(peers, parse(text))
		}
		if got := agreeOn(parse(c.own), c.mayRise, peers).release.String(); got != c.want {
			t.Errorf("%s: %s, want %s", c.reason, got, c.want)
		}
	}
}

// Earlier releases of kstorage send these messages, and never change their settings.
func TestChoiceOfEarlierKstorage(t *testing.T) {
	const ownLevels = "metadata.version=25 (4.0-IV3)"
	for settings, want := range map[string]string{
		`{"--kafka-version":"4.1","--release-version or --feature":"metadata.version=27 (4.1-IV1)"}`: "4.1",
		`{"--release-version or --feature":"metadata.version=33 (4.4-IV2)"}`:                         "4.4",
		`{"--release-version or --feature":"` + ownLevels + `"}`:                                     "",
	} {
		var m rendezvous.Message
		if err := json.Unmarshal([]byte(`{"nodeId":2,"settings":`+settings+`}`), &m); err != nil {
			t.Fatal(err)
		}
		got := ""
		if c, ok := choiceOf(report{Response: rendezvous.Response{Settings: m.Settings}, offer: m.Offer}, ownLevels); ok {
			got = c.release.String()
			if !c.fixed {
				t.Errorf("%s: the peer would have to follow", settings)
			}
		}
		if got != want {
			t.Errorf("%s: %q, want %q", settings, got, want)
		}
	}
}

// A voter whose server cannot read the first records never votes. Node 2 has the same proposal as this node.
func TestNewClusterSuitsItsOldestServer(t *testing.T) {
	for name, c := range map[string]struct{ given, installed, offered, proposed, want string }{
		"an installed release":                    {installed: "4.0", want: "4.0"},
		"the offer of a peer":                     {installed: "4.2", offered: "4.0", want: "4.0"},
		"an offer to a node without a release":    {offered: "4.0", want: "4.0"},
		"an offer to a node in Kafka's directory": {given: "4.2", installed: "4.2", offered: "4.0", want: "4.0"},
		"an interrupted proposal":                 {proposed: "4.0", want: "4.0"},
		"a proposal that is too new":              {installed: "4.0", proposed: "4.2", want: "4.0"},
		"--kafka-version overrules a proposal":    {given: "4.2", proposed: "4.0", want: "4.2"},
	} {
		runOnFakeTime(t, name, func(t *testing.T) {
			m := newMachine(t, "controller", onlyItself+",n2:9093")
			if c.given != "" {
				m.server = releaseOf(t, c.given)
			}
			if c.installed != "" {
				m.install(c.installed)
				m.installed.BesideProgram = c.given != ""
			}
			state := proposal(2)
			state.Release = c.proposed
			m.writeState(pendingName, state)
			m.startWaitingPeer(rendezvous.Message{Status: rendezvous.Status{ClusterID: state.ClusterID()}, Offer: c.offered})
			r, err := Run(t.Context(), m.online())
			must(t, err)
			matches(t, r.Plan.MetadataVersion.Release(), c.want)
		})
	}
}

// The node has --release-version 4.2, which Kafka 4.0 does not support. Node 2 has the same proposal as this node.
func TestReleaseThatDoesNotFitTheOptionsIsNotTaken(t *testing.T) {
	for name, c := range map[string]struct {
		installed string
		peer      rendezvous.Message
		want      string
	}{
		"it is installed":  {"4.0", rendezvous.Message{}, "bootstrapped\nkafka.jar is ignored"},
		"a peer offers it": {"4.2", rendezvous.Message{Offer: "4.0"}, "bootstrapped"},
		"a peer requires it": {"4.2", rendezvous.Message{Settings: rendezvous.Settings{releaseSetting: "4.0"}},
			"error\nthe initial voters disagree on " + releaseSetting},
	} {
		runOnFakeTime(t, name, func(t *testing.T) {
			m := newMachine(t, "controller", onlyItself+",n2:9093")
			m.install(c.installed)
			m.writeState(pendingName, proposal(2))
			c.peer.ClusterID = proposal(2).ClusterID()
			m.startWaitingPeer(c.peer)
			level, err := features.ParseVersion("4.2", false)
			must(t, err)
			o := m.online()
			o.Format.Release = level
			m.expect(o, c.want)
		})
	}
}
