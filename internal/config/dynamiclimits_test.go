package config

import (
	"reflect"
	"strings"
	"testing"
)

func TestConnectionLimits(t *testing.T) {
	file := &Config{Listeners: []Listener{{Name: "OWN"}}}
	const ofOwn = "listener.name.own."
	valid := map[string]string{
		maxConnectionsKey: " 1", creationRateKey: "2", ofOwn + maxConnectionsKey: "3", ofOwn + creationRateKey: "4",
		perIPKey: "0", overridesKey: "broker:5, 2001:db8::1:6,", "listener.name.other." + maxConnectionsKey: "0",
	}
	want := ConnectionLimits{
		Total: ConnectionQuota{1, 2}, Listeners: map[string]ConnectionQuota{"OWN": {3, 4}},
		PerIP: new(0), Overrides: map[string]int{"broker": 5, "2001:db8::1": 6},
	}
	got, invalid := Node{File: file, All: valid}.ConnectionLimits(ConnectionLimits{})
	if invalid != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v", got, invalid)
	}
	for _, test := range []struct{ key, value, want string }{
		{maxConnectionsKey, "0", `max.connections is "0"`},
		{creationRateKey, "2147483648", `max.connection.creation.rate is "2147483648"`},
		{ofOwn + maxConnectionsKey, "", `listener.name.own.max.connections is ""`},
		{ofOwn + creationRateKey, "0", `listener.name.own.max.connection.creation.rate is "0"`},
		{perIPKey, "-1", `max.connections.per.ip is "-1"`},
		{overridesKey, "", "would refuse every client"},
		{overridesKey, "broker", "without a colon"},
		{overridesKey, "broker:many", `has the entry "broker:many"`},
		{overridesKey, "broker:7,192.0.2.0/24:100", `has the entry "192.0.2.0/24:100"`},
	} {
		got, invalid := Node{File: file, All: valid, Own: map[string]string{test.key: test.value}}.ConnectionLimits(want)
		if invalid == nil || !strings.Contains(invalid.Error(), test.want) || !reflect.DeepEqual(got, want) {
			t.Errorf("%s=%s: %+v, %v", test.key, test.value, got, invalid)
		}
	}
	got, invalid = Node{File: file}.ConnectionLimits(want)
	if invalid != nil || got.Total != (ConnectionQuota{}) || got.PerIP != nil || len(got.Overrides) > 0 {
		t.Errorf("after the deletion: %+v, %v", got, invalid)
	}
}
