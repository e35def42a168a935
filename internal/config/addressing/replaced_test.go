package addressing

import (
	"slices"
	"testing"
)

func TestReplacements(t *testing.T) {
	for name, c := range map[string]struct {
		listed, advertised string // of voter 1
		others             []string
		replaced           bool
	}{
		"the same":                   {listed: "kafka1:9093", advertised: "KAFKA1:9093"},
		"not known":                  {listed: "kafka1:9093"},
		"a name for an IP address":   {listed: "10.0.0.1:9093", advertised: "kafka1:9093", replaced: true},
		"an IP address for a name":   {listed: "kafka1:9093", advertised: "10.0.0.1:9093", replaced: true},
		"an IP address in a name":    {listed: "10.0.0.1:9093", advertised: "10.0.0.1.example:9093", replaced: true},
		"IPv6 as Java spells it":     {listed: "[fd00::1]:9093", advertised: "[fd00:0:0:0:0:0:0:1]:9093"},
		"another port":               {listed: "kafka1:9093", advertised: "kafka1:9193", replaced: true},
		"localhost":                  {listed: "kafka1:9093", advertised: Shipped, replaced: true},
		"a pod's full name":          {listed: "c-0.c:9093", advertised: "c-0.c.kafka.svc.cluster.local:9093"},
		"a pod's short name":         {listed: "c-0.c.kafka.svc.cluster.local:9093", advertised: "c-0.c.kafka.svc:9093"},
		"a longer label":             {listed: "c-0.c:9093", advertised: "c-0.cc.kafka:9093", replaced: true},
		"a bare name gets a domain":  {listed: "kafka1:9093", advertised: "kafka1.localdomain:9093", replaced: true},
		"a name loses its domain":    {listed: "kafka1.example:9093", advertised: "kafka1:9093", replaced: true},
		"a loopback entry":           {listed: "127.0.0.2:9093", advertised: "kafka1:9093"},
		"a wildcard entry":           {listed: "0.0.0.0:9093", advertised: "kafka1:9093"},
		"a lone voter":               {listed: "kafka1:9093", advertised: Shipped, others: []string{}},
		"one machine":                {listed: "kafka1:9093", advertised: Shipped, others: []string{"kafka1:9193"}},
		"one machine and a wildcard": {listed: "kafka1:9093", advertised: Shipped, others: []string{"0.0.0.0:9193"}},
	} {
		if c.others == nil {
			c.others = []string{"kafka2:9093", "kafka3:9093"}
		}
		listed := map[int32]string{1: c.listed}
		advertised := map[int32]string{1: c.advertised}
		for i, address := range c.others {
			listed[int32(i+2)] = address
			advertised[int32(i+2)] = address
		}
		var want []Replacement
		if c.replaced {
			want = []Replacement{{NodeID: 1, Listed: c.listed, Advertised: c.advertised}}
		}
		if got := Replacements(listed, func(id int32) string { return advertised[id] }); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}
