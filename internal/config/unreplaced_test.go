package config

import "testing"

func TestIsPlaceholder(t *testing.T) {
	c := mustParse(t, base+"log.dirs=a\nconfig.providers=env, classless\n"+
		"config.providers.env.class="+envProviderClass+"\nconfig.providers.unlisted.class="+envProviderClass+"\n")
	for _, test := range []struct {
		name, password          string
		withProviders, withNone bool
	}{
		{"only a reference", "${env:PW}", true, true},
		{"an unknown provider", "${vault:secret/kafka:admin}", true, true},
		{"a variable of a template", "${PW}", true, true},
		{"the same with a default", "${PW:-${OTHER}}", true, true},
		{"a variable of Kubernetes", "$(ADMIN_PW)", true, true},
		{"a reference with the wrong brackets", "$(env:PW)", true, true},
		{"a command that no shell has run", "$(cat /run/secrets/admin)", true, true},
		{"several of them", "${A}$(admin.pw-2)", true, true},
		{"a reference beside other text", "prod-${env:PW}", true, false},
		{"a reference after a harmless one", "a${k:9}b${env:PW}", true, false},
		{"a reference without its closing brace", "${env:PW", true, false},
		{"a provider without a class", "prod-${classless:PW}", true, false},
		{"a provider that is not listed", "prod-${unlisted:PW}", true, false},
		{"a random password", "x7${k:9}Qz", false, false},
		{"the same between references", "${a}x7Qz${b}", false, false},
		{"a provider's name without a key", "x7${env}Qz", false, false},
		{"a random password with parentheses", "$(x7)Qz", false, false},
		{"a dollar sign", "$ecret", false, false},
		{"no password", "", false, false},
	} {
		if got := c.IsPlaceholder(test.password); got != test.withProviders {
			t.Errorf("%s: got %v", test.name, got)
		}
		if got := (*Config)(nil).IsPlaceholder(test.password); got != test.withNone {
			t.Errorf("%s, without providers: got %v", test.name, got)
		}
	}
}
