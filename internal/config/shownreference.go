package config

import (
	"regexp"
	"strings"
)

// Shells and template tools let a reference have a default, as in ${PW:-changeit} or ${env:PW:changeit}. Kafka has no
// such syntax, but the default of a secret setting may be its real password. So a message shows only the start of the
// reference, which says where the value is.

// These patterns match that start, for each kind of reference.
var (
	startWithoutProvider = regexp.MustCompile(`^\$\{[\w.]*`)                     // ${PW
	startOfVariable      = regexp.MustCompile(`^\$\{[^:}]*:[\w.]*`)              // ${env:PW
	startOfFile          = regexp.MustCompile(`^\$\{[^:}]*:[^:}]*(:\w[\w.-]*)?`) // ${file:/etc/secrets:pw
	startOfOther         = regexp.MustCompile(`^\$\{[^:}]*:([\w./][\w./-]*)?`)   // ${vault:kafka/admin
)

// shownReference returns a reference in the value of key as a message may show it. Every message that quotes a
// reference takes it from here. text is a match of the pattern reference.
func (c *Config) shownReference(key, text string) string {
	if !isSecret(key) {
		return text
	}
	start := c.startPattern(text).FindString(text)
	rest := strings.TrimPrefix(text, start)
	if rest == "}" {
		return text
	}
	return start + defaultSign.FindString(rest) + hidden + "}"
}

// defaultSign matches what a shell or a template tool puts before a default.
var defaultSign = regexp.MustCompile(`^:?[-=]?`)

func (c *Config) startPattern(text string) *regexp.Regexp {
	name, key := splitReference(text)
	if key == "" || !c.declaresProvider(name) {
		return startWithoutProvider
	}
	switch c.providerClasses[name] {
	case envProviderClass:
		return startOfVariable
	case fileProviderClass, directoryProviderClass:
		return startOfFile
	}
	return startOfOther // the provider may have no paths, so a second colon may begin a default
}
