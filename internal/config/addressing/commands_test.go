package addressing

import (
	"strings"
	"testing"
)

func TestOwnController(t *testing.T) {
	for _, c := range []struct{ advertised, listener, want string }{
		{Shipped, ":9093", Shipped},
		{"kafka1:9093", ":9093", "kafka1:9093"},
		{Shipped, ":9193", "localhost:9193"},
		{Shipped, "10.0.0.1:9093", "10.0.0.1:9093"},
		{":9193", "0.0.0.0:9193", "localhost:9193"},
		{":9193", "[::]:9193", "localhost:9193"},
	} {
		if got := OwnController(c.advertised, c.listener); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestRouteTo(t *testing.T) {
	const entries = "a:9093 b:9093"
	for _, c := range []struct {
		name, advertised, entries, ofCommand string
		want                                 Route // to the first controller
	}{
		{"healthy", entries, entries, "b:9093", Route{"a:9093", false}},
		{"advertised left", Shipped + " " + Shipped, entries, "A:9093", Route{"A:9093", false}},
		{"the command lacks the entry", Shipped + " " + Shipped, entries, "b:9093", Route{Shipped, true}},
		{"one leaves advertised", Shipped + " b:9093", entries, "b:9093", Route{Shipped, true}},
		{"another voter's entry", "b:9093 c:9093", entries, "b:9093", Route{"b:9093", true}},
		{"the leader's own entry left", entries, Shipped + " b:9093", Shipped, Route{"a:9093", false}},
		{"other ports", Shipped + " localhost:9094", "a:9093 a:9094", "a:9094", Route{Shipped, false}},
		{"other loopback addresses", "127.0.0.1:9093 127.0.0.2:9093", " ", "x:1", Route{"127.0.0.1:9093", false}},
		{"two spellings", Shipped + " 127.0.0.1:9093", " ", "x:1", Route{Shipped, true}},
	} {
		var all []Registered
		for i, advertised := range strings.Fields(c.advertised) {
			all = append(all, Registered{int32(i), advertised, strings.Split(c.entries, " ")[i]})
		}
		if got := RouteTo(all[0], all, []string{c.ofCommand}); got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}
