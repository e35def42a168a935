package config

import (
	"regexp"
	"slices"
	"strings"
)

// formerPasswords are the settings of the type password that Kafka 4.0 has removed.
var formerPasswords = []string{"delegation.token.master.key", "password.encoder.secret", "password.encoder.old.secret"}

// PasswordSettings returns the names of the settings that have Kafka's type password, in any supported release.
func PasswordSettings() []string {
	names := slices.Clone(formerPasswords)
	for i := range settings {
		if settings[i].kind == passwordKind {
			names = append(names, settings[i].name)
		}
	}
	return names
}

// NamesPassword reports whether a text has the name of a setting of the type password, with any prefix. It also knows
// the name in the spelling of a variable or an option, such as KAFKA_SSL_KEYSTORE_KEY or --sasl-jaas-config.
func NamesPassword(text string) bool { return hasPasswordName(text, "") }

// SetsPassword is NamesPassword for a name that an equals sign follows.
func SetsPassword(text string) bool { return hasPasswordName(text, "=") }

func hasPasswordName(text, suffix string) bool {
	text = strings.NewReplacer("_", ".", "-", ".", " ", "").Replace(strings.ToLower(text))
	return slices.ContainsFunc(PasswordSettings(), func(name string) bool { return strings.Contains(text, name+suffix) })
}

// MayShow reports whether a message may repeat a value of a setting. The value must be a plainReference, or belong to a
// known setting that is no password. It must not set a password itself, as it does if several settings were passed in
// one argument.
func MayShow(key, value string) bool {
	if _, isKnown := settingOf(key); !isKnown || SetsPassword(value) {
		return false
	}
	return !isSecret(key) || plainReference.MatchString(value)
}

// plainReference matches a reference that has no default, which could be the password. The caller does not know the
// file's config providers, so only their usual names count: ${PW:changeit} looks just like ${env:PW}.
var plainReference = regexp.MustCompile(`^\$\{(env:\w+|(file|dir|directory):/[^:}]+:\w[\w.-]*)\}\s*$`)
