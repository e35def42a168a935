package config

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"

	"kstorage/features"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/javatext"
)

// A line is joined to the value before it if it was appended to a file without a final line break, or if it follows a
// stray backslash. If that line sets a password, every message about the value would show it. So the loader replaces
// the password before anything reads the value:
//
//	node.id=1ssl.key.password=secret   becomes   node.id=1ssl.key.password=(hidden)
//
// The rest of the value stays, so the checks accept and refuse what Kafka does.

const hidden = "(hidden)"

// passwordAssignment has the full name of a password in its group, also in the spelling of a variable. It first matches
// what may have such a name on purpose: a reference to a config provider, and a parameter of a URL.
var passwordAssignment = sync.OnceValue(func() *regexp.Regexp {
	names := strings.ReplaceAll(strings.Join(PasswordSettings(), "|"), ".", "[._]")
	parameter := `[?&](?:[\w-]+\.)*(?:` + names + `)=`
	return regexp.MustCompile(`(?i)\$\{[^}]*\}|` + parameter + `|(` + names + `)(?:[ \t]*[=:]|[ \t]+)`)
})

// JoinedPassword returns the name of the first password that a value sets, or "". start is the value up to the
// password itself.
func JoinedPassword(value string) (name, start string) {
	// A blank at the end separates no password from the name, which may be that of a file.
	value = strings.TrimRightFunc(value, func(r rune) bool { return r <= ' ' })
	if !strings.ContainsAny(value, "=: \t") || !NamesPassword(value) { // most runs need not compile the expression
		return "", ""
	}
	for _, at := range passwordAssignment().FindAllStringSubmatchIndex(value, -1) {
		if at[2] >= 0 {
			return value[at[2]:at[3]], value[:at[1]]
		}
	}
	return "", ""
}

// hideJoinedPasswords removes the joined passwords from all values but those of passwords, which no message shows. An
// unknown key need not be a plugin's: it may be a client's setting.
func (l *loader) hideJoinedPasswords() {
	for i := range l.properties {
		p := &l.properties[i]
		name, start := JoinedPassword(p.resolved)
		if name != "" && strings.HasSuffix(p.Key, jaasKey) {
			name = joinedToJAAS(p.resolved)
		}
		if name == "" {
			continue
		}
		p.joined = name
		if NamesPassword(p.Key) || namesFormattedDir(*p) {
			continue
		}
		p.resolved = start + hidden
		if name, start := JoinedPassword(p.Value); name != "" {
			p.Value = start + hidden
		}
	}
}

const jaasKey = "sasl.jaas.config"

// loginModule matches the class and the options of a JAAS line, up to its semicolon if it has one.
var loginModule = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^\s*[\w.$]+\s+\w(?:"(?:[^"\\]|\\.)*"?|'(?:[^'\\]|\\.)*'?|[^;"'])*`)
})

// joinedToJAAS returns the name of the password whose line has become part of a JAAS line, or "". The options of a
// login module can have the names of Kafka's settings, as Strimzi's oauth.ssl.truststore.password has. So apart from
// another JAAS line, only what follows the last option counts.
func joinedToJAAS(value string) string {
	first, _ := JoinedPassword(value)
	later, _ := JoinedPassword(value[len(loginModule().FindString(value)):])
	switch {
	case strings.EqualFold(first, jaasKey):
		return first
	case strings.HasSuffix(javatext.Trim(value), ";") && !strings.EqualFold(later, jaasKey):
		return "" // the options go on after a stray semicolon
	}
	return later
}

var dirKeys = []string{"log.dirs", "log.dir", "metadata.log.dir"}

// namesFormattedDir reports whether the joined password is part of the name of a formatted directory. The node may have
// run there for years, and would lose its data with any other value.
func namesFormattedDir(p property) bool {
	isFormatted := func(dir string) bool {
		_, err := os.Stat(disk.Join(dir, "meta.properties"))
		return strings.Contains(dir, p.joined) && err == nil
	}
	return slices.Contains(dirKeys, p.Key) && slices.ContainsFunc(splitList(javatext.Trim(p.resolved)), isFormatted)
}

// checkJoined reports a joined password. Kafka may start with the value, so that alone is only a warning, unless it
// would send the node to a new directory.
func (l *loader) checkJoined(p property) {
	if p.joined == "" || isOfPlugin(p.Key) {
		return
	}
	isUsedDir := slices.Contains(dirKeys, p.Key) && (p.Key != "log.dir" || !l.Has("log.dirs"))
	switch {
	case namesFormattedDir(p):
		l.warning(p.Key, p.joinedWhat()+"; the password is now in the name of a formatted directory, so change the "+
			"password; stop the node and rename that directory before you correct the value")
	case isUsedDir && !l.failed[p.Key]:
		l.fail(p.Key, p.joinedWhat(), p.joinedFix())
	default:
		l.warning(p.Key, p.joinedWhat()+"; "+p.joinedFix())
	}
}

// isOfPlugin reports whether no release of Kafka gives a key a meaning. The value of such a key may list settings.
func isOfPlugin(key string) bool {
	_, isKnown := settingOf(key)
	_, isFormer := settingIn(features.OldestRelease(), key)
	return !isKnown && !isFormer && isSecret(key) && !slices.Contains(ofAuthorizer, key)
}

func (p property) joinedWhat() string {
	return fmt.Sprintf("the value includes the setting %s, which therefore has no effect", p.joined)
}

// joinedFix returns "" for a value without a joined password.
func (p property) joinedFix() string {
	switch {
	case p.joined == "":
		return ""
	case strings.HasPrefix(p.from, fromOverride):
		return "pass " + p.joined + " with its own " + fromOverride
	}
	return FixJoined(p.Key)
}

// FixJoined returns the advice for a line that has become part of the value of key.
func FixJoined(key string) string {
	return "a line break is missing after the value of " + key + ": add one, or remove the backslash at its end"
}
