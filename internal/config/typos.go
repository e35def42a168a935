package config

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"kstorage/internal/base/problem"
)

// maxNames is how many names a fix compares or lists. That takes time with the square of their number.
const maxNames = 100

// memo keeps what the fixes derive from whole settings, so that each of many problems does not read them again.
type memo[T any] map[string]T

func (m *memo[T]) get(topic string, derive func() T) T {
	if *m == nil {
		*m = memo[T]{}
	}
	if _, isKnown := (*m)[topic]; !isKnown {
		(*m)[topic] = derive()
	}
	return (*m)[topic]
}

// fixSlip names a stray character or a misspelt key in any of these settings, which fix would treat as intended.
func (l *loader) fixSlip(fix string, keys ...string) string {
	for _, key := range keys {
		if stray := l.fixStray(key); stray != "" {
			return stray
		}
	}
	unset := slices.DeleteFunc(slices.Clone(keys), l.Has)
	if typo := l.typos.get(fmt.Sprint(unset), func() string { return l.fixTypo(unset...) }); typo != "" {
		return typo + "\nif the problem remains: " + fix
	}
	return fix
}

// fixSpelling begins fix with both spellings if a listener is probably a typo of another, or the reverse.
func (l *loader) fixSpelling(name, fix string) string {
	names := l.namesIn(listenerKeys...)
	if len(names) > maxNames || strings.TrimSpace(name) != name { // a message would not show the blank
		return fix
	}
	for _, other := range names {
		if !problem.IsTypo(name, other) || l.areTwoListeners(name, other) || l.concealsListeners() {
			continue
		}
		common := "the same name"
		if i := slices.IndexFunc(SecurityProtocols, func(p string) bool { return p == name || p == other }); i >= 0 {
			common = "the name " + SecurityProtocols[i] // which Kafka's defaults use
		}
		return fmt.Sprintf("if %s and %s are one listener, give it %s in all settings, in upper case\notherwise, %s",
			name, other, common, fix)
	}
	return fix
}

// areTwoListeners reports whether two similar names probably differ on purpose.
func (l *loader) areTwoListeners(a, b string) bool {
	hasBoth := func(names []string) bool { return slices.Contains(names, a) && slices.Contains(names, b) }
	used := l.namesIn("listeners", "advertised.listeners", controllerNamesKey, brokerNameKey, brokerProtocolKey)
	return hasBoth([]string{"SSL", "SASL"}) || strings.TrimRight(a, "0123456789") == strings.TrimRight(b, "0123456789") ||
		(min(len(a), len(b)) <= len("SSL") && !hasBoth(used)) || // many short names resemble an unused entry of the map
		slices.ContainsFunc(listenerKeys, func(key string) bool { return hasBoth(l.namesIn(key)) }) ||
		(!l.IsController && hasBoth(l.namesIn("listeners", controllerNamesKey))) // a broker binds no controller listener
}

// fixStray returns the fix for a joined password, or for a comment, quotes or a wrong separator in a setting of names
// or addresses. Otherwise it returns "".
func (l *loader) fixStray(key string) string {
	return l.strays.get(key, func() string { return l.findStray(key) })
}

func (l *loader) findStray(key string) string {
	p, _ := l.given(key)
	if p.joined != "" {
		return p.joinedFix()
	}
	others := []string{"process.roles", "early.start.listeners", votersKey, serversKey, mechanismsKey, brokerMechanismKey}
	s, ok := settingOf(key)
	if !ok || !slices.Contains(append(others, listenerKeys...), s.name) {
		return ""
	}
	// What a reference or a template such as #{HOST} stands for is no slip, and may be a password.
	value := strings.TrimSpace(regexp.MustCompile(`\$\{[^}]*\}|#\{[^}]*\}#?`).ReplaceAllString(p.Value, "0"))
	switch setting := key + " (" + l.Source(key) + ")"; {
	case hasComment(s.name, value):
		return "remove the comment from " + setting + ": # begins one only at the start of a line"
	case strings.Trim(value, `"'`) != value:
		return "remove the quotes from " + setting + ": Kafka reads them as part of the value"
	case strings.HasSuffix(value, ";"):
		return "remove the semicolon from the end of " + setting
	case (s.kind == listKind || key == protocolsKey) && l.lacksComma(s.name, value):
		return "separate the entries of " + setting + " with commas, not with blanks or semicolons"
	}
	return ""
}

const addressPattern = `^[^[]*(\[.*\])?:\d+$`

// entryPatterns has the pattern of a whole entry for each setting whose entries have several fields.
var entryPatterns = map[string]string{
	"listeners": addressPattern, "advertised.listeners": addressPattern, votersKey: addressPattern,
	serversKey: addressPattern, protocolsKey: `.:\s*(?i:(SASL_)?(PLAINTEXT|SSL))$`,
}

// hasComment reports whether # stands where a comment can begin: before an entry, after a whole one, or after a blank.
// Elsewhere it is a mistyped separator, as in 1#kafka:9093. A placeholder such as #HOST# is no comment either.
func hasComment(setting, value string) bool {
	placeholder := regexp.MustCompile(`(^|[^\s#])#+[^\s#:]+#+`)
	canPrecede := regexp.MustCompile(`^$|[\s;]$|` + cmp.Or(entryPatterns[setting], "."))
	return strings.Contains(value, "#") && slices.ContainsFunc(splitList(value), func(entry string) bool {
		before, _, found := strings.Cut(placeholder.ReplaceAllString(entry, "${1}0"), "#")
		return found && canPrecede.MatchString(before)
	})
}

// lacksComma reports whether blanks or semicolons separate several whole entries. SASL SSL and localhost;9092 are one.
func (l *loader) lacksComma(setting, value string) bool {
	const words = `^(broker|controller|GSSAPI|OAUTHBEARER|PLAIN|SCRAM-.+)$`
	isWhole := regexp.MustCompile(cmp.Or(entryPatterns[setting], words)).MatchString
	if setting == controllerNamesKey || setting == "early.start.listeners" {
		isWhole = func(name string) bool { return slices.Contains(l.namesIn("listeners", protocolsKey), name) }
	}
	return slices.ContainsFunc(splitList(value), func(entry string) bool {
		parts := strings.Fields(strings.ReplaceAll(entry, ";", " "))
		return len(parts) > 1 && !slices.ContainsFunc(parts, func(part string) bool { return !isWhole(part) })
	})
}
