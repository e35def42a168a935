package config

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"kstorage/internal/base/javatext"
	"kstorage/internal/base/problem"
)

// CheckControllerLists returns a *problem.Problem if QuorumVoters or BootstrapServers lacks an address that the text of
// its setting has. Some release of Kafka reads the list in that way, so Parse only warns. But an empty node could take
// itself for the only controller.
func (c *Config) CheckControllerLists() error { return c.lostAddress }

// findLostAddresses checks the lists of a configuration without problems.
func (l *loader) findLostAddresses() {
	for _, key := range []string{serversKey, votersKey} {
		p, _ := l.given(key)
		for _, entry := range splitList(javatext.Trim(p.resolved)) {
			if hasSeveralAddresses(entry) {
				fix := "separate the addresses with commas"
				if !l.lacksComma(key, entry) || hasComment(key, entry) { // #HOST#:9093 loses text too
					fix = cmp.Or(l.fixStray(key), listForms[key])
				}
				l.loseAddress(key, fmt.Sprintf("%q has several addresses, and only the last one is used", entry), fix)
			}
		}
	}
	for _, entry := range l.List(votersKey) {
		listed, _ := parseVoters([]string{entry})
		if kept, _ := l.voter(listed[0].NodeID); kept.HostPort() != listed[0].HostPort() {
			l.loseAddress(votersKey, fmt.Sprintf("%q does not count, because a later entry has the same node id", entry),
				"give each voter its own node id")
		}
	}
}

func (l *loader) loseAddress(key, what, fix string) {
	l.warning(key, what+"; "+fix)
	l.lostAddress = &problem.Problem{What: key + ": " + l.conceal(key, what), Where: l.Source(key), Fix: fix}
}

// hasSeveralAddresses reports whether addressAtEnd drops more than punctuation, a node id and a scheme.
func hasSeveralAddresses(entry string) bool {
	dropped := strings.TrimSuffix(entry, addressAtEnd(entry))
	_, invalidVoter := parseVoters([]string{entry})
	if dropped == "" || invalidVoter == nil {
		return false
	}
	return !regexp.MustCompile(`^\W*(\d+\s*@\W*)?([\w.%-]+://\W*)?$`).MatchString(dropped)
}
