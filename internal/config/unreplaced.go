package config

import (
	"regexp"
	"slices"
	"strings"
)

// As in Kafka, a reference stays in its value if no provider has a value for it. This file recognizes such a text where
// it would do harm: as a password, and as the name of a new directory.

var (
	// referenceStart captures the name of the provider. It does not need the closing brace, which a typo may have lost.
	referenceStart = regexp.MustCompile(`\$\{([^:{}]+):`)
	// onlyReferences matches any sequence of ${…}, which may have another as its default, and of $(…), as in Kubernetes.
	onlyReferences = regexp.MustCompile(`^(\$\{([^{}]|\$\{[^{}]*\})*\}|\$\([^()]+\))+$`)
	// shellVariable matches what single quotes leave of $NAME. With lower case, a password such as $ecret would match.
	shellVariable = regexp.MustCompile(`^\$[A-Z0-9_]+$`)
)

// RefersToProvider reports whether a text has a reference to one of the file's config providers. Any other ${…} may be
// meant as it is written.
func (c *Config) RefersToProvider(text string) bool {
	namesProvider := func(parts []string) bool { return c.declaresProvider(parts[1]) }
	return slices.ContainsFunc(referenceStart.FindAllStringSubmatch(text, -1), namesProvider)
}

// declaresProvider reports whether the file lists a config provider, or gives it a class. A provider works only with
// both, but either shows that the operator expects its references to be replaced.
func (c *Config) declaresProvider(name string) bool {
	list, _, _ := c.Plugin("config.providers")
	return slices.Contains(splitList(list), name) || c.Has("config.providers."+name+".class")
}

// IsPlaceholder reports whether a password is the text of a reference that was not replaced: it refers to one of the
// file's config providers, or it has nothing but references. Beside other text, another ${…} may be a part of a random
// password. A nil Config has no providers.
func (c *Config) IsPlaceholder(password string) bool {
	return onlyReferences.MatchString(password) || (c != nil && c.RefersToProvider(password))
}

// IsPlaceholderArgument is IsPlaceholder for a new password on the command line, where a shell may also have left a
// $NAME. A password in a file may look like that by choice, and a guess must not stop a node that runs with it.
func (c *Config) IsPlaceholderArgument(password string) bool {
	return c.IsPlaceholder(password) || shellVariable.MatchString(password)
}

// IsNeverReplaced reports whether a password consists only of references that none of the file's config providers can
// replace, such as $(PW). Kafka then uses that text as the password, whatever variables and files it has.
func (c *Config) IsNeverReplaced(password string) bool {
	references := reference.FindAllString(password, -1)
	return onlyReferences.MatchString(password) && !slices.ContainsFunc(references, c.isReplaceable)
}

// isReplaceable reports whether a provider could replace a reference on some machine.
func (c *Config) isReplaceable(text string) bool {
	name, key := splitReference(text)
	class, isLoaded := c.providerClasses[name]
	isVariableWithPath := class == envProviderClass && strings.Contains(key, ":") // as in ${env:PW:-default}
	return isLoaded && key != "" && !isVariableWithPath
}

// IsPlaceholderForKafka is IsPlaceholder for a password that Kafka will read on this machine. Kafka can also run the
// config providers that kstorage cannot, so it may still replace a reference to one of them.
func (c *Config) IsPlaceholderForKafka(password string) bool {
	asKafkaMayRead := reference.ReplaceAllStringFunc(password, func(text string) string {
		if c.onlyJavaMayReplace(text) {
			return "unknown value"
		}
		return text
	})
	return c.IsPlaceholder(asKafkaMayRead)
}

func (c *Config) onlyJavaMayReplace(text string) bool {
	name, key := splitReference(text)
	if !slices.Contains(c.javaOnlyProviders, name) {
		return false
	}
	if c.providerClasses[name] == envProviderClass { // only its allow list needs Java
		_, isSet := c.variable(key)
		return isSet
	}
	return c.isReplaceable(text)
}

// splitReference returns the provider's name in a match of the pattern reference, and all that follows it.
func splitReference(text string) (name, key string) {
	parts := reference.FindStringSubmatch(text)
	return parts[1], parts[2]
}
