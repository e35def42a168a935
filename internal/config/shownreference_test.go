package config

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

const allProviders = "config.providers=env,file,vault,classless\n" +
	"config.providers.env.class=" + envProviderClass + "\n" +
	"config.providers.file.class=" + fileProviderClass + "\n" +
	"config.providers.vault.class=com.example.Vault\n"

// referencesInSecrets has references, and what a message about a secret setting shows of each.
var referencesInSecrets = map[string]string{
	"${env:PW}":                         "${env:PW}",
	"${env:PW:-changeit}":               "${env:PW:-(hidden)}",
	"${env:PW:changeit}":                "${env:PW:(hidden)}",
	"${env:PW:=changeit}":               "${env:PW:=(hidden)}",
	"${env:PW-changeit}":                "${env:PW-(hidden)}",
	"${env:PW|changeit}":                "${env:PW(hidden)}",
	"${env:PW:changeit:-x}":             "${env:PW:(hidden)}",
	"${env:PW:-${env:OTHER:-changeit}}": "${env:PW:-(hidden)}",
	"${env:-changeit}":                  "${env:-(hidden)}",
	"${PW}":                             "${PW}",
	"${PW:-changeit}":                   "${PW:-(hidden)}",
	"${PW:changeit}":                    "${PW:(hidden)}",
	"${PW-changeit}":                    "${PW-(hidden)}",
	"${PW=changeit:x}":                  "${PW=(hidden)}",
	"${file:/no-such/file:key-pw}":      "${file:/no-such/file:key-pw}",
	"${file:/no-such/file:-changeit}":   "${file:/no-such/file:-(hidden)}",
	"${file:/no-such/file:pw:changeit}": "${file:/no-such/file:pw:(hidden)}",
	"${vault:my-kafka/admin}":           "${vault:my-kafka/admin}",
	"${vault:PW:changeit}":              "${vault:PW:(hidden)}",
	"${vault:kafka:pw:-changeit}":       "${vault:kafka:(hidden)}",
	"${classless:PW}":                   "${classless:PW}",
	"${classless:PW:changeit}":          "${classless:PW:(hidden)}",
}

func TestShownReference(t *testing.T) {
	c := mustParse(t, base+allProviders)
	for text, want := range referencesInSecrets {
		match := reference.FindString(text)
		if got := c.shownReference("ssl.key.password", match); got != want {
			t.Errorf("a password shows %s as %s, want %s", text, got, want)
		}
		if got := c.shownReference("ssl.keystore.location", match); got != match {
			t.Errorf("a path shows %s as %s", text, got)
		}
	}
}

// The second reference of each value fails, so that there is a message even if the first one stays silently.
func TestNoMessageShowsDefaultOfPassword(t *testing.T) {
	const failing = "${file:/no-such/other:pw}"
	for _, setting := range PasswordSettings() {
		for _, key := range []string{setting, "listener.name.controller." + setting} {
			for text := range referencesInSecrets {
				value := fmt.Sprintf(`Module required a="%s" b="%s";`, text, failing)
				for source, shown := range messagesAbout(t, key, value) {
					if strings.Contains(shown, "changeit") || !strings.Contains(shown, "${") {
						t.Errorf("%s=%s in %s shows the default, or no reference:\n%s", key, text, source, shown)
					}
				}
			}
		}
	}
}

// messagesAbout returns all errors and warnings about a setting, for each way in which it can be read.
func messagesAbout(t *testing.T, key, value string) map[string]string {
	describe := func(err error) string {
		text, err := json.Marshal(problems(t, err))
		must(t, err)
		return string(text)
	}
	messages := map[string]string{}
	content := []byte(base + allProviders + key + "=" + value + "\n")
	for source, lenient := range map[string]bool{"a strict file": false, "a lenient file": true} {
		c, err := Parse(Input{File: "F", Content: content, Lenient: lenient}, noEnv)
		messages[source] = describe(err)
		if err == nil {
			messages[source] = fmt.Sprint(c.Warnings, c.Unknown(key), describe(c.CheckSecurity()))
		}
	}
	if isStoreOfListener(key) {
		_, err := mustParse(t, base+allProviders).WithDynamicStores(map[string]string{key: value})
		messages["a dynamic setting"] = describe(err)
	}
	return messages
}
