package autoformat

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"kstorage/features"
	"kstorage/format"
	"kstorage/internal/base/problem"
	"kstorage/internal/tools/installed"
	"kstorage/internal/tools/rendezvous"
)

// The release of a new cluster. Its files and levels must suit the oldest server among the initial voters. So each
// voter offers the release that it has found, and takes the oldest offer. The rendezvous then sees equal settings.
//
// A voter with --kafka-version makes no offer and takes none. Neither does one whose options do not fit the oldest
// offer. The others follow such a voter, as far as their own servers allow.

// The names of the settings that depend on the release.
const (
	releaseSetting = "--kafka-version"
	levelsSetting  = "--release-version or --feature"
)

// baselineRelease is the release of a server that is not known.
var baselineRelease, _ = features.ParseRelease(features.Baseline.Release())

// choice is a release for a new cluster.
type choice struct {
	release *features.Release
	address string // of the voter that it comes from; "" for this node
	fixed   bool   // that voter takes no other
	// namedByPeer is set for Kafka 3.9 if a voter takes no other. That voter keeps its inter.broker.protocol.version.
	namedByPeer bool
}

// agreeOn returns the release that a voter takes. mayRise says that its own is only a guess.
func agreeOn(own choice, mayRise bool, peers []choice) choice {
	if own.fixed {
		return own
	}
	fixed := slices.DeleteFunc(slices.Clone(peers), func(c choice) bool { return !c.fixed })
	if len(fixed) == 0 {
		return oldest(append([]choice{own}, peers...))
	}
	required := oldest(fixed)
	mustRise := own.release.Before(required.release)
	if required.release == own.release || (mustRise && !mayRise) {
		return own
	}
	return required
}

// oldest returns the first of the choices with the oldest release.
func oldest(choices []choice) choice {
	first := choices[0]
	for _, c := range choices {
		if c.release.Before(first.release) {
			first = c
		}
	}
	return first
}

// choiceOf returns the release of a peer. ok is false if it needs none that this node knows. ownLevels is the setting
// that this node has at the moment.
func choiceOf(r report, ownLevels string) (c choice, ok bool) {
	name := cmp.Or(r.offer, r.Settings[releaseSetting])
	if name == "" { // kstorage start, which compares only the levels
		levels := r.Settings[levelsSetting]
		differs := levels != "" && levels != ownLevels
		return choice{release: baselineRelease, address: r.address, fixed: true}, differs
	}
	release, err := features.ParseRelease(name)
	return choice{release: release, address: r.address, fixed: r.offer == ""}, err == nil
}

// ignoreJar warns that the node acts as if it had not found the installed release.
func (n *node) ignoreJar(cause error) {
	n.warn("%s is ignored: %v", n.Installed.Jar, problem.All(cause)[0])
}

// checkImage refuses to format a node whose server would crash at the files.
func (n *node) checkImage() error {
	if n.Installed == nil || !n.Installed.OldImage {
		return nil
	}
	return &problem.Problem{
		What:  "the Kafka of this image is too old: " + n.Installed.Unsupported.Error(),
		Where: n.Installed.Jar,
		Fix: "use an image of Kafka " + features.OldestRelease().String() + " or newer\n" +
			"if the server runs in another container, pass its release with --kafka-version",
	}
}

// chooseRelease sets the release of an empty node, and returns the settings that follow from it.
func (n *bootstrappingNode) chooseRelease(state rendezvous.State) (rendezvous.Settings, error) {
	isGiven := n.Format.Server != nil && n.Installed == nil
	n.own = choice{release: cmp.Or(n.Format.Server, baselineRelease), fixed: isGiven}
	settings, err := n.checkPlan(n.own.release)
	if err != nil {
		return nil, err
	}
	lower := func(release *features.Release) error {
		lowered, err := n.checkPlan(release)
		if err == nil {
			n.own.release = release
			settings = lowered
		}
		return err
	}
	guess, err := n.Installed.GuessServer(n.trialOptions(n.own.release))
	if guess != nil && n.bootstraps() {
		n.usesGuess = true // checkPlan reads it
		err = lower(guess)
		n.usesGuess = err == nil
	}
	if err != nil {
		n.ignoreJar(err)
	}
	// The peers that have agreed to an interrupted proposal may be formatted by now, and then offer nothing.
	agreed, err := features.ParseRelease(state.Release)
	if err == nil && !isGiven && agreed.Before(n.own.release) {
		if err := lower(agreed); err != nil {
			n.warn("the initial voters have agreed on Kafka %v, but %v", agreed, problem.All(err)[0])
		}
	}
	n.agreed = n.own
	return settings, nil
}

// forRelease returns the options with which an initial voter writes the files of a release.
func (n *bootstrappingNode) forRelease(o format.Options, release *features.Release) format.Options {
	isInstalled := n.usesGuess && release == n.Installed.Guess()
	isLowered := o.Server != nil && release.Before(o.Server)
	if release != baselineRelease || isInstalled || isLowered {
		o.Server = release
	}
	o.UnknownServer = !n.Kstorage
	mayBeLeftover := release != n.Format.Server && !n.agreed.namedByPeer
	if mayBeLeftover {
		return installed.ForGuessedCluster(o, n.Config)
	}
	return o
}

// offer returns the release that the node offers to its peers, or "".
func (n *bootstrappingNode) offer() string {
	if n.own.fixed || n.own.release == nil {
		return ""
	}
	return n.own.release.String()
}

// agreeOnRelease takes the release that follows from the latest responses. If the options of this node do not fit it,
// the settings stay. Unless the peers then follow, the rendezvous reports the disagreement.
func (m *host) agreeOnRelease() {
	if !m.bootstraps() || m.result.Plan != nil {
		return
	}
	m.mu.Lock()
	var peers []choice
	for _, address := range slices.Sorted(maps.Keys(m.choices)) {
		peers = append(peers, m.choices[address])
	}
	m.mu.Unlock()
	next := agreeOn(m.bootstrapping.own, m.Format.Server == nil, peers)
	next.namedByPeer = slices.ContainsFunc(peers, func(c choice) bool {
		return c.fixed && c.release == next.release && c.release.ReadsProtocolVersion()
	})
	previous := m.bootstrapping.agreed
	if next.release == previous.release && next.namedByPeer == previous.namedByPeer {
		return
	}
	m.bootstrapping.agreed = next // checkPlan reads it
	settings, err := m.bootstrapping.checkPlan(next.release)
	m.mu.Lock()
	defer m.mu.Unlock()
	if err != nil {
		m.bootstrapping.agreed = previous
		if !next.fixed { // the offer may come from a stray jar
			m.bootstrapping.own.fixed = true
		}
		return
	}
	m.settings = settings
	m.machine.SetSettings(settings)
}

// noteChoice remembers the release of a peer. A later report may not show it, because the peer is silent, or has the
// same levels by then. The caller holds m.mu.
func (m *host) noteChoice(r *report) {
	if !m.bootstraps() || m.bootstrapping.own.release == nil || r.Kind != rendezvous.Waiting || r.Formatted {
		return
	}
	peer, ok := choiceOf(*r, m.settings[levelsSetting])
	if !ok {
		return
	}
	m.choices[r.address] = peer
	wouldFollow := agreeOn(peer, true, []choice{m.bootstrapping.own}) != peer
	if m.DryRun && wouldFollow { // the peer cannot see a dry run
		delete(r.Settings, releaseSetting)
		delete(r.Settings, levelsSetting)
	}
}

// found returns the note about the installed release, or nil.
func (n *node) found() []string {
	if n.Installed == nil || n.Installed.Release == nil || n.Kstorage {
		return nil
	}
	release := cmp.Or(n.Installed.Newer, n.Installed.Release.String())
	return []string{fmt.Sprintf("Found Kafka %s in %s.", release, n.Installed.Jar)}
}

// explainRelease adds to the result of a bootstrap which release the files are for, and why.
func (n *bootstrappingNode) explainRelease(r *Result, server *features.Release) {
	r.Notes = append(r.Notes, n.found()...)
	hasRisen := n.own.release.Before(n.agreed.release)
	switch {
	case hasRisen && n.Installed.Guess() != nil:
		n.ignoreJar(fmt.Errorf("the initial voter at %s has Kafka %v", n.agreed.address, n.agreed.release))
	case n.agreed.address != "":
		r.Notes = append(r.Notes, fmt.Sprintf("The initial voter at %s has Kafka %v.", n.agreed.address, n.agreed.release))
	}
	level := r.Plan.MetadataVersion
	onlyForNewest := level.SupportsZeroCheckpoint() && !level.SupportsClusterID()
	switch {
	case n.Kstorage:
	case server != nil:
		r.Notes = append(r.Notes, fmt.Sprintf("The files are for Apache Kafka %v.", server))
	case onlyForNewest:
		n.warn("found no release of Kafka to use, so the files are for Kafka %v or newer; "+
			"for an older server, pass --kafka-version, or set KAFKA_HOME", baselineRelease)
	}
}

// joiningServer returns the release for the files of a node that joins, or nil for any that supports the level. A guess
// never decides them, so a stray jar does no harm. wasMember says that the cluster has a registration of the node.
func (n *joiningNode) joiningServer(level features.MetadataVersion, wasMember bool) *features.Release {
	server := n.Format.Server
	guess := n.Installed.Guess()
	switch {
	case n.Kstorage:
		return nil
	case guess != nil && isTooNew(level, guess, n.Format.Unstable):
		n.ignoreJar(tooNew(level, guess))
	case server != nil && wasMember && isTooNew(level, server, n.Format.Unstable):
		// The cluster has reached its level only because the node's server supports it.
		n.warn("%v, but the node has run in this cluster; %s", tooNew(level, server), tooNew(level, server).Fix)
		return nil
	}
	return server
}

// isTooNew reports whether a server cannot join at a level of Kafka's.
func isTooNew(level features.MetadataVersion, server *features.Release, unstable bool) bool {
	return level.Production() && !level.SupportsClusterID() && !server.DefaultVersion(unstable).Includes(level)
}

func tooNew(level features.MetadataVersion, server *features.Release) *problem.Problem {
	return &problem.Problem{
		What: fmt.Sprintf("the cluster's metadata.version %s is too new for Kafka %s", level, server),
		Fix:  "run Kafka " + level.Release() + " or newer on this node, and correct or remove --kafka-version",
	}
}
