package config

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"kstorage/internal/base/problem"
	"kstorage/internal/config/javaprops"
)

// intendedSetting returns the setting of which key is a misspelling, or "". Keys that Kafka does not define are
// otherwise accepted, because plugins may read them.
func intendedSetting(key string) string {
	if _, known := findSetting(key); known {
		return ""
	}
	i := slices.IndexFunc(settings[:], func(s setting) bool { return problem.IsTypo(key, s.name) })
	if i < 0 {
		return ""
	}
	return settings[i].name
}

// warn looks for what Kafka probably reads differently than the author of the file meant it.
func (l *loader) warn() {
	key := l.dirsKey()
	for _, dir := range l.LogDirs {
		l.warnOfPath(key, dir)
	}
	if !l.Null("metadata.log.dir") {
		l.warnOfPath("metadata.log.dir", l.MetadataLogDir)
		l.warnOfNesting()
	}
	for _, p := range l.properties {
		l.warnOfTypo(p.Key)
		if duplicates := l.values[p.Key].duplicates; duplicates != nil {
			l.warning(p.Key, fmt.Sprintf("%q is listed more than once", duplicates))
		}
	}
	if key, text := l.addressMistake(l.Addresses()); key != "" {
		l.warning(key, text)
	}
	l.warnOfMissingHost(votersKey, "Kafka 4.2.1 and newer")
	l.warnOfMissingHost(serversKey, "Kafka")
	const heartbeat, session = "broker.heartbeat.interval.ms", "broker.session.timeout.ms"
	if l.usable(heartbeat, session) && l.number(heartbeat)*2 > l.number(session) {
		l.warning(l.firstSet(heartbeat, session), fmt.Sprintf(
			"%s is more than half of %s: one late heartbeat fences the broker", l.describe(heartbeat), l.describe(session)))
	}
}

// warnOfMissingHost warns of a controller's address such as :9093. Kafka's tool accepts it, but the named servers exit
// when they connect to it. Each release gets the warning, so that it comes before an upgrade.
func (l *loader) warnOfMissingHost(key, servers string) {
	p, _ := l.given(key)
	for _, entry := range splitList(p.resolved) {
		if address, ok := parseAddress(entry[strings.Index(entry, "@")+1:]); ok && address.Host == "" {
			l.warning(key, fmt.Sprintf("%q has no host, so %s can exit when connecting to it; write the host of each "+
				"controller, or localhost if all nodes reach it there", entry, servers))
			return
		}
	}
}

func (l *loader) warnOfTypo(key string) {
	if name := intendedSetting(key); name != "" {
		l.warning(key, "Kafka has no such setting; did you mean "+name+"?")
	}
}

// fixTypo returns the fix for a setting that is missing because the file misspells it, or "".
func (l *loader) fixTypo(names ...string) string {
	for _, p := range l.properties {
		_, isKnown := settingOf(p.Key)
		if i := slices.IndexFunc(names, func(name string) bool { return problem.IsTypo(p.Key, name) }); i >= 0 && !isKnown {
			return fmt.Sprintf("correct %s (%s) to %s", p.Key, l.Source(p.Key), l.spelled(names[i]))
		}
	}
	return ""
}

func (l *loader) warning(key, text string) {
	if len(l.warnings) < maxProblems {
		l.warnings = append(l.warnings, l.newWarning(key, text))
	} else if len(l.warnings) == maxProblems {
		l.warnings = append(l.warnings, finding[string]{0, fmt.Sprintf("%s has more than %d warnings", l.File, maxProblems)})
	}
}

// newWarning returns a warning about a setting, which begins with its place.
func (c *Config) newWarning(key, text string) finding[string] {
	p, _ := c.given(key)
	place := c.place(p.Line)
	if p.Line == 0 && p.from != "" {
		place = p.from
	}
	return finding[string]{p.Line, place + ": " + key + ": " + c.conceal(key, text)}
}

func (l *loader) warnOfPath(key, dir string) {
	if strings.HasPrefix(dir, "~/") {
		l.warning(key, fmt.Sprintf("the directory is %s: ~ is not replaced by a home directory", absolute(dir)))
	}
	if strings.HasPrefix(dir, `"`) || strings.HasPrefix(dir, "'") {
		l.warning(key, fmt.Sprintf("the directory is %s: the quotes are part of the name", absolute(dir)))
	}
	if strings.Contains(dir, " #") || strings.Contains(dir, "\t#") {
		l.warning(key, fmt.Sprintf("the directory is %q: # begins a comment only at the start of a line", dir))
	}
	if strings.Contains(dir, "$") {
		p, _ := l.given(key)
		why := cmp.Or(l.unresolved(p), "$ has no special meaning here")
		l.warning(key, fmt.Sprintf("the directory is %q: %s", dir, why))
	}
	if javaprops.IsMisreadUTF8(dir) {
		l.warning(key, fmt.Sprintf("the directory is %q: %s", dir, javaprops.Latin1Advice))
	} else if strings.ContainsFunc(dir, unicode.IsControl) {
		l.warning(key, fmt.Sprintf("the directory %q has a control character; write two backslashes for one", dir))
	}
}

// warnOfNesting warns of a metadata directory inside a log directory: a Kafka broker takes it for a partition.
func (l *loader) warnOfNesting() {
	if !l.IsBroker {
		return
	}
	metadata := absolute(l.MetadataLogDir)
	i := slices.IndexFunc(l.LogDirs, func(dir string) bool {
		rel, err := filepath.Rel(absolute(dir), metadata)
		return err == nil && rel != "." && filepath.IsLocal(rel)
	})
	if i >= 0 {
		l.warning("metadata.log.dir", fmt.Sprintf("%s is inside the log directory %s: a Kafka broker refuses to start "+
			"with that layout",
			l.MetadataLogDir, l.LogDirs[i]))
	}
}
