package config

import "testing"

func TestOtherControllers(t *testing.T) {
	for _, tt := range []struct {
		listener, server string
		others           int
	}{
		{"a:1", "A:1", 0},
		{"a:1", "a:2,b:1,localhost:1", 3},
		{"localhost:1", "127.0.0.1:1", 0},
		{"localhost:1", "127.0.0.2:1,node1:1", 2},
		{":1", "localhost:1,node1:1,node1.example.com:1", 0},
		{":1", "node:1,node2.example.com:1", 2},
	} {
		c := mustParse(t, base+"process.roles=controller\nlisteners=CONTROLLER://"+tt.listener+
			"\ncontroller.quorum.bootstrap.servers="+tt.server)
		if _, others := c.OtherControllers(func() string { return "node1.example.com" }); len(others) != tt.others {
			t.Errorf("%+v: got %q", tt, others)
		}
	}
}
