package config

import "testing"

// A node asks config providers again only if this is true.
func TestStoresUseProviders(t *testing.T) {
	const password = "listener.name.own.ssl.truststore.password"
	for _, test := range []struct {
		dynamic map[string]string
		want    bool
	}{
		{nil, false},
		{map[string]string{"config.providers": "file", password: "secret"}, false},
		{map[string]string{"listener.name.own.plain.sasl.jaas.config": "${file:/a:b}"}, false},
		{map[string]string{password: "${file:/a:b}"}, true},
	} {
		if got := StoresUseProviders(test.dynamic); got != test.want {
			t.Errorf("%v: %v", test.dynamic, got)
		}
	}
}
