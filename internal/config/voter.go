package config

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"kstorage/internal/config/javaprops"
)

// voterSettings decide the id, the directory and the endpoints of a voter.
var voterSettings = []string{
	"process.roles", "node.id", "broker.id", "log.dirs", "log.dir", "metadata.log.dir",
	"listeners", "advertised.listeners", "controller.listener.names", "controller.quorum.voters",
}

// ParseVoter is Parse for the request that adds a voter. Like Kafka's tool, it accepts a file with which no server
// would start. The result has only the node's id, roles and directories, and AdvertisedControllerListeners.
func ParseVoter(in Input, env func(string) (string, bool)) (*Config, error) {
	in.Lenient = true
	return parseDecoded(in, func(lines []javaprops.Property) (*Config, error) {
		whole, err := loadLines(in, lines, env)
		if err != nil {
			return nil, err
		}
		if whole.isZooKeeperBroker() {
			return nil, whole.refuseZooKeeperBroker()
		}
		if !whole.usable(voterSettings...) && whole.problems != nil { // a config provider has failed
			return nil, errors.Join(inOrder(whole.problems)...)
		}
		l := newLoader(in, env)
		for _, p := range whole.properties {
			if slices.Contains(voterSettings, cmp.Or(intendedSetting(p.Key), p.Key)) {
				l.add(p)
				l.warnOfTypo(p.Key)
			}
		}
		return l.finishVoter()
	})
}

func (l *loader) finishVoter() (*Config, error) {
	l.parseValues()
	l.identity()
	l.directories()
	if !l.Has(l.dirsKey()) { // the default may be another node's
		l.LogDirs = []string{l.MetadataLogDir}
	}
	if l.problems == nil && l.IsController {
		l.voterEndpoints()
	}
	if l.problems != nil {
		return nil, errors.Join(inOrder(l.problems)...)
	}
	l.Warnings = inOrder(l.warnings)
	return l.Config, nil
}

// voterEndpoints finds the endpoints that the server advertises, whatever their security protocols are.
func (l *loader) voterEndpoints() {
	const key = "controller.listener.names"
	for _, name := range l.List(key) {
		l.ControllerListenerNames = append(l.ControllerListenerNames, strings.ToUpper(name))
	}
	l.QuorumVoters, _ = parseVoters(l.List("controller.quorum.voters")) // parseValues has checked them
	l.Listeners = l.parseListeners("listeners")
	l.advertiseController(l.parseListeners("advertised.listeners"))
	if l.problems != nil {
		return
	}
	l.checkNotAnyHost()
	for _, name := range l.ControllerListenerNames {
		if find(l.AdvertisedControllerListeners, name) == nil {
			l.fail(key, fmt.Sprintf("%q is neither in listeners nor in advertised.listeners", name),
				"add it as NAME://HOST:PORT, with the address that the controller advertises")
		}
	}
}
