package config

import (
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"

	"kstorage/internal/base/javatext"
)

// Node is the configuration of a running node (KIP-226). In order of precedence: the dynamic configuration of this
// node, the cluster-wide dynamic configuration, server.properties, and Kafka's defaults.
type Node struct {
	File     *Config
	Own, All map[string]string // from the metadata: for this node, and for all
	parsed   bool              // see Running
}

// Running returns the effective configuration. It omits the dynamic settings that nodes do not accept, because the
// active controller stores any. Its values are canonical: " 07" is 7.
func (n Node) Running() Node {
	accepted := func(settings map[string]string, single bool) map[string]string {
		rest := maps.Clone(settings)
		maps.DeleteFunc(rest, func(name, text string) bool { return !accepts(name, text, single) })
		return rest
	}
	return Node{n.File, accepted(n.Own, true), accepted(n.All, false), true}
}

// Source is where a value comes from, with the number that it has in DescribeConfigs.
type Source int8

const (
	FromTopic         Source = 1
	FromNode          Source = 2
	FromAllNodes      Source = 3
	FromFile          Source = 4
	FromDefault       Source = 5
	FromClientMetrics Source = 7
	FromGroup         Source = 8
)

// Synonym is one of the values that a setting has. Name may be another name of it, like log.retention.hours.
type Synonym struct {
	Name, Value string
	Source      Source
}

// synonyms yields the values of a server setting, in order of precedence.
func (n Node) synonyms(name string) iter.Seq[Synonym] {
	return func(yield func(Synonym) bool) {
		names := namesOf(name)
		for source := FromNode; source <= FromDefault; source++ {
			for _, name := range names {
				if text, ok := n.lookup(name, source); ok && !yield(Synonym{name, text, source}) {
					return
				}
			}
		}
	}
}

func (n Node) lookup(name string, source Source) (text string, ok bool) {
	switch source {
	case FromNode:
		text, ok = n.Own[name]
		return text, ok
	case FromAllNodes:
		text, ok = n.All[name]
		return text, ok
	case FromFile:
		p, ok := n.File.given(name)
		if !ok && (name == "node.id" || name == "broker.id") { // two names, of which a file needs one
			return strconv.Itoa(int(n.File.NodeID)), true
		}
		return javatext.Trim(p.resolved), ok
	}
	s, ok := findSetting(name)
	if !ok || s.fallback == null || s.fallback == required {
		return "", false
	}
	return s.fallback, true
}

// synonymGroups are the server settings with several names, in order of precedence.
var synonymGroups = [...][]string{
	{"log.roll.ms", "log.roll.hours"},
	{"log.roll.jitter.ms", "log.roll.jitter.hours"},
	{"log.retention.ms", "log.retention.minutes", "log.retention.hours"},
	{"log.flush.interval.ms", "log.flush.scheduler.interval.ms"},
}

// namesOf returns the names under which a file or the metadata may have a setting.
func namesOf(name string) []string {
	for _, names := range synonymGroups {
		if slices.Contains(names, name) && name != "log.flush.scheduler.interval.ms" { // it is a setting of its own too
			return names
		}
	}
	if base, ok := settingOf(name); ok && base.name != name { // of a single listener
		return []string{name, base.name}
	}
	return []string{name}
}

// accepts reports whether nodes apply a dynamic setting. single is true if it is set for one node, not cluster-wide.
func accepts(name, text string, single bool) bool {
	s, ok := settingOf(name)
	if !ok {
		return true // for plugins
	}
	if _, bad := s.parse(text); bad != nil {
		return false
	}
	forAll := slices.Contains(changeable[:], s.name)
	if name != s.name { // of a single listener
		return single || forAll
	}
	return forAll || (single && !isStore(name) && slices.Contains(changeablePerNode[:], name))
}

// isStore reports whether a setting is about a key store or a trust store. Only that of a listener can be dynamic.
func isStore(name string) bool {
	return strings.HasPrefix(name, "ssl.keystore.") || strings.HasPrefix(name, "ssl.truststore.") ||
		name == "ssl.key.password"
}

// Entry is a configuration as clients see it.
type Entry struct {
	Name     string
	Value    *string // nil if there is no value, or if it is secret
	Source   Source
	Type     int8 // with the number that it has in DescribeConfigs; 0: only a plugin knows it
	Secret   bool
	ReadOnly bool

	key *key   // nil for a setting of servers
	own Source // the source with the highest precedence for this resource
}

// Entries returns the configuration of a topic, a group or a client metrics subscription, by name. own is what the
// metadata has for it.
func (n Node) Entries(resource int8, own map[string]string) []Entry {
	keys := keysOf(resource)
	source := map[int8]Source{OfTopic: FromTopic, OfGroup: FromGroup, OfClientMetrics: FromClientMetrics}[resource]
	list := make([]Entry, 0, len(keys))
	for i := range keys {
		k := &keys[i]
		e := Entry{Name: k.name, Source: source, Type: int8(k.kind), key: k, own: source}
		text, ok := own[k.name]
		if !ok {
			text, e.Source = n.inherited(k)
		} else if n.parsed {
			text = k.setting().canonical(text)
		}
		if ok || text != null {
			e.Value = &text
		}
		if e.Source != FromDefault || !isInternal(k.name) {
			list = append(list, e)
		}
	}
	slices.SortFunc(list, func(a, b Entry) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// TopicDefault returns the value of a topic's configuration where the metadata has none for the topic itself.
func (n Node) TopicDefault(name string) string {
	text, _ := n.inherited(findKey(OfTopic, name))
	return text
}

// inherited returns the value of k where the metadata has none for the topic or the group itself.
func (n Node) inherited(k *key) (text string, source Source) {
	for s := range n.synonyms(k.server) {
		if s.Source == FromDefault && k.fallback != null {
			break // it is the same
		}
		return n.fromServer(k, s), s.Source
	}
	return k.fallback, FromDefault
}

// fromServer returns the value of k that follows from a setting of servers.
func (n Node) fromServer(k *key, s Synonym) string {
	unit := int64(0)
	switch {
	case k.name == "streams.assignor.name": // the first of the assignors
		text, _, _ := strings.Cut(s.Value, ",")
		return text
	case strings.HasSuffix(s.Name, ".hours"):
		unit = 60 * 60 * 1000
	case strings.HasSuffix(s.Name, ".minutes"):
		unit = 60 * 1000
	}
	if unit > 0 {
		v, _ := javatext.ParseInt(javatext.Trim(s.Value), 32) // an invalid number counts as 0
		return strconv.FormatInt(v*unit, 10)
	}
	if !n.parsed {
		return s.Value
	}
	text := k.setting().canonical(s.Value)
	if k.name == "retention.ms" && strings.HasPrefix(text, "-") { // any negative number means forever
		return "-1"
	}
	return text
}

// Synonyms returns all values from which that of e was chosen, in order of precedence. Like Kafka, it omits leading
// values that have another name.
func (n Node) Synonyms(e Entry) []Synonym {
	var list []Synonym
	server := e.Name
	if e.key != nil {
		server = e.key.server
		if e.Source == e.own {
			list = append(list, Synonym{e.Name, *e.Value, e.own})
		}
		if server == "" && e.own == FromGroup {
			return append(list, Synonym{e.Name, e.key.fallback, FromDefault})
		}
	}
	named := false
	for s := range n.synonyms(server) {
		if e.own == FromAllNodes && s.Source != FromAllNodes { // see ForAll
			continue
		}
		named = named || s.Name == server
		if named {
			list = append(list, s)
		}
	}
	return list
}

// Settings returns the configuration of this node, sorted by name.
func (n Node) Settings() []Entry {
	names := slices.AppendSeq(slices.Collect(maps.Keys(n.Own)), maps.Keys(n.All))
	for i := range settings {
		names = append(names, settings[i].name)
	}
	for _, p := range n.File.properties {
		names = append(names, p.Key)
	}
	return n.servers(names, FromNode, FromDefault)
}

// ForAll returns the cluster-wide dynamic configuration, sorted by name.
func (n Node) ForAll() []Entry {
	return n.servers(slices.Collect(maps.Keys(n.All)), FromAllNodes, FromAllNodes)
}

// servers returns the settings of servers with these names that have a value in one of the sources, or could have one.
func (n Node) servers(names []string, first, last Source) []Entry {
	slices.Sort(names)
	var list []Entry
	for _, name := range slices.Compact(names) {
		s, known := settingOf(name)
		e := Entry{Name: name, Source: FromDefault, Secret: !known || s.kind == passwordKind, own: first,
			ReadOnly: !slices.Contains(changeable[:], name) && !slices.Contains(changeablePerNode[:], name)}
		if known {
			e.Type = int8(s.kind)
		}
		for source := first; source <= last; source++ {
			if text, found := n.lookup(name, source); found {
				e.Source = source
				if !e.Secret {
					e.Value = new(s.canonical(text))
				}
				break
			}
		}
		showsDefault := known && last == FromDefault && !isInternal(name)
		if e.Source != FromDefault || showsDefault {
			list = append(list, e)
		}
	}
	return list
}
