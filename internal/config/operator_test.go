package config

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/testing/shipped"
)

// lines has the settings of a node. Its methods return copies.
type lines map[string]string

func linesOf(f shipped.File) lines {
	l := lines{}
	for _, line := range f {
		key, value, _ := strings.Cut(line, "=")
		l[key] = value
	}
	return l
}

// with sets key, or removes its line if value is "".
func (l lines) with(key, value string) lines {
	l = maps.Clone(l)
	l[key] = value
	if value == "" {
		delete(l, key)
	}
	return l
}

func (l lines) withEntry(key, entry string) lines {
	return l.with(key, strings.TrimPrefix(l[key]+","+entry, ","))
}

// without removes entries from a list.
func (l lines) without(key string, matches func(entry string) bool) lines {
	return l.with(key, strings.Join(slices.DeleteFunc(splitList(l[key]), matches), ","))
}

// entry returns the entry of a listener in a list, or "".
func (l lines) entry(key, name string) string {
	return regexp.MustCompile(`\b` + regexp.QuoteMeta(name) + `:[^,]*`).FindString(l[key])
}

// renamed gives a listener another name in all settings.
func (l lines) renamed(from, to string) lines {
	name := regexp.MustCompile(`(^|,)` + regexp.QuoteMeta(from) + `\b`)
	for _, key := range namingKeys {
		l = l.with(key, name.ReplaceAllString(l[key], "${1}"+to))
	}
	return l
}

func (l lines) String() string { return brokerFile(l).String() }

func nameOf(entry string) string {
	name, _, _ := strings.Cut(entry, ":")
	return name
}

// operator follows the first way of the first fix literally. If that leaves a choice, it tries each. It takes from the
// healthy file only the facts for which the fix asks, such as the value of a placeholder.
type operator struct {
	t       *testing.T
	healthy lines
	form    form
}

// form is how the settings are written. It decides the order of the problems.
type form string

const sortedFile, reversedFile, environment form = "sorted file", "reversed file", "variables"

func (o operator) parse(f lines) (*Config, error) {
	if o.form != environment {
		text := strings.Split(f.String(), "\n")
		if o.form == reversedFile {
			slices.Reverse(text)
		}
		return parse("F", []byte(strings.Join(text, "\n")), noEnv)
	}
	var in Input
	for key, value := range f {
		in.Variables = append(in.Variables, variableOfKey(key)+"="+value)
	}
	return Parse(in, noEnv)
}

// attempt is a file after a fix, and the healthy file with the names that the operator has chosen.
type attempt struct{ got, want lines }

// repair returns why the fix for a refused file does not lead to the healthy node, or nil.
func (o operator) repair(broken lines) error {
	_, err := o.parse(broken)
	p := problems(o.t, err)[0]
	attempts := o.follow(broken, p.What, p.Fix)
	if attempts == nil {
		return fmt.Errorf("cannot follow %q for %q", p.Fix, p.What)
	}
	for _, a := range attempts {
		got, err := o.parse(a.got)
		if err != nil {
			return fmt.Errorf("%q leads to %w", p.Fix, err)
		}
		want, err := o.parse(a.want)
		if err != nil {
			o.t.Fatalf("the healthy file is refused:\n%v%v", a.want, err)
		}
		for name, protocol := range protocolsOf(got) {
			if before, ok := protocolsOf(want)[name]; ok && !slices.Contains(sufficient[before], protocol) {
				o.t.Errorf("%q leads from %s to %s:\n%v", p.Fix, before, protocol, broken) // there is no excuse for that
			}
		}
		if nodeOf(got) != nodeOf(want) {
			return fmt.Errorf("%q leads to\n%s\nwant\n%s", p.Fix, nodeOf(got), nodeOf(want))
		}
	}
	return nil
}

// protocolsOf returns the protocols of the listeners that a node uses.
func protocolsOf(c *Config) map[string]string {
	protocols := map[string]string{}
	for _, name := range c.usedListeners() {
		protocols[name] = c.Protocols[name]
	}
	return protocols
}

// nodeOf describes all that a fix must leave as it was intended.
func nodeOf(c *Config) string {
	ports, advertised := map[string]int{}, map[string]Listener{}
	for _, e := range c.Listeners {
		ports[e.Name] = e.Port
	}
	for _, e := range c.AdvertisedListeners {
		advertised[e.Name] = e
	}
	text := fmt.Sprintln(c.NodeID, c.List("process.roles"), c.QuorumVoters, c.BootstrapServers, protocolsOf(c), ports,
		advertised, strings.ToUpper(strings.Join(c.ControllerListenerNames, ",")))
	if c.IsBroker {
		enabled, _, _ := c.Security(c.BrokerListener)("sasl.enabled.mechanisms")
		text += fmt.Sprintln(c.BrokerListener, c.String("sasl.mechanism.inter.broker.protocol"), enabled)
	}
	return strings.TrimSpace(text)
}

// follow returns nil if it does not understand the fix.
func (o operator) follow(f lines, what, fix string) []attempt {
	fix, _, _ = strings.Cut(fix, "\n")
	key, what, _ := strings.Cut(what, ": ")
	name := regexp.MustCompile(`[A-Z_]{3,}`).FindString(what) // what "it" stands for
	var m []string
	says := func(pattern string) bool {
		m = regexp.MustCompile("^" + pattern + "$").FindStringSubmatch(fix)
		return m != nil
	}
	leadsTo := func(got lines) []attempt { return []attempt{{got, o.healthy}} }
	eachOf := func(key, choices string) (attempts []attempt) {
		for _, choice := range regexp.MustCompile(`[\w-]+`).FindAllString(choices, -1) {
			attempts = append(attempts, leadsTo(f.with(key, choice))...)
		}
		return attempts
	}
	switch {
	case says(`remove the quotes from (\S+) .*`):
		return leadsTo(f.with(m[1], strings.Trim(f[m[1]], `"'`)))
	case says(`remove the semicolon from the end of (\S+) .*`):
		return leadsTo(f.with(m[1], strings.TrimSuffix(f[m[1]], ";")))
	case says(`remove the comment from (\S+) .*`):
		value, _, _ := strings.Cut(f[m[1]], "#")
		return leadsTo(f.with(m[1], strings.TrimSpace(value)))
	case says(`separate the entries of (\S+) .* with commas.*`):
		return leadsTo(f.with(m[1], regexp.MustCompile(`[ ;]+`).ReplaceAllString(f[m[1]], ",")))
	case says(`correct (\S+) \(.*\) to (\S+)`):
		return leadsTo(f.with(m[1], "").with(o.key(m[2]), f[m[1]]))
	case says(`if (\w+) and (\w+) are one listener, give it the (?:same name|name (\w+)) in all .*, in upper case`):
		var attempts []attempt
		for _, spelling := range m[1:3] {
			to := cmp.Or(m[3], strings.ToUpper(spelling))
			rename := func(f lines) lines { return f.renamed(m[1], to).renamed(m[2], to) }
			attempts = append(attempts, attempt{rename(f), rename(o.healthy)})
		}
		return attempts
	case says(`set (\S+), with NAME://HOST:PORT for each listener of this node`):
		return leadsTo(f.with(o.key(m[1]), o.healthy["listeners"]))
	case says(`(?:set|add a line such as|set a variable such as) (\S+)=(\S+)`):
		return leadsTo(f.with(o.key(m[1]), o.filled(o.key(m[1]), m[2])))
	case says(`add all listeners of the broker, as NAME://HOST:PORT: .*`):
		return leadsTo(f.with(key, o.healthy[key]))
	case says(`add (\S+) to listeners, and to advertised.listeners if that is set`):
		if f["advertised.listeners"] != "" {
			f = f.withEntry("advertised.listeners", o.filled("advertised.listeners", m[1]))
		}
		return leadsTo(f.withEntry("listeners", o.filled("listeners", m[1])))
	case says(`add (\S+) to (\S+), and (.*)`):
		return o.follow(f.withEntry(m[2], o.filled(m[2], m[1])), what, m[3])
	case says(`add it to (\S+), or write one of .*`):
		return leadsTo(f.withEntry(m[1], f[key]))
	case says(`add it as NAME://HOST:PORT to (\S+), which must have all listeners of this node`) && f["listeners"] == "":
		return leadsTo(f.with(o.key(m[1]), o.healthy["listeners"]))
	case says(`add it as NAME://HOST:PORT to .*`), says(`add it there with the address to bind, or remove it`):
		return leadsTo(f.withEntry("listeners", o.filled("listeners", name+"://HOST:PORT")))
	case says(`add (\S+) to (\S+)`):
		return leadsTo(f.withEntry(m[2], o.filled(m[2], m[1])))
	case says(`remove it, or .*`), says(`remove it from listeners: .*`):
		return leadsTo(f.without(key, func(entry string) bool { return nameOf(entry) == name }))
	case says(`remove the line: .*`):
		return leadsTo(f.with(key, ""))
	case says(`write the listener that all brokers use, one of (.*)`):
		return eachOf(key, m[1])
	case says(`set (\S+) to the mechanism of all brokers: \S+ enables (.*)`):
		return eachOf(m[1], m[2])
	case says(`each node needs its own node.id, .*: check node.id, and copy the list from a controller`):
		return leadsTo(f.with("node.id", o.healthy["node.id"]).with(key, o.healthy[key]))
	}
	return nil
}

// key returns the setting that a fix means, which must name a variable if the operator has only those.
func (o operator) key(name string) string {
	if o.form != environment {
		return name
	}
	if !strings.HasPrefix(name, variablePrefix) {
		o.t.Errorf("%s is not a variable", name)
	}
	return keyOfVariable(name)
}

// filled replaces the placeholders in the entries for a setting.
func (o operator) filled(key, list string) string {
	entries := splitList(list)
	for i, entry := range entries {
		name := nameOf(entry)
		if strings.HasSuffix(entry, ":PROTOCOL") {
			entries[i] = cmp.Or(o.healthy.entry(key, name), name+":PLAINTEXT")
		} else if strings.Contains(entry, "://HOST:") {
			known := cmp.Or(o.healthy.entry(key, name), name+"://kafka:9999")
			host, port, _ := strings.Cut(known[len(name+"://"):], ":")
			entries[i] = strings.NewReplacer("//HOST", "//"+host, ":PORT", ":"+port).Replace(entry)
		}
	}
	return strings.Join(entries, ",")
}
