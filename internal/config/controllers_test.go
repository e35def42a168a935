package config

import (
	"strings"
	"testing"
)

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

func TestInitialVoters(t *testing.T) {
	const servers, voters = "controller.quorum.bootstrap.servers=", "controller.quorum.voters="
	for _, tt := range []struct{ advertised, quorum, addresses, self string }{
		{"a:1", servers + "b:1,A:1,a:1", "a:1 b:1", "a:1"},
		{"a:1", servers + "localhost:1", "localhost:1", ""},
		{":1", servers + "node1:1,node2:1", "node1:1 node2:1", "node1:1"},
		{":1", servers + "node1:1,localhost:1", "localhost:1 node1:1", ""},
		{"a:1", servers + "all:1\n" + voters + "1@x:1,2@a:1", "a:1 x:1", "x:1"},
	} {
		c := mustParse(t, base+"node.id=1\nprocess.roles=controller\nlisteners=CONTROLLER://:1\n"+
			"advertised.listeners=CONTROLLER://"+tt.advertised+"\n"+tt.quorum)
		addresses, self := c.InitialVoters(func() string { return "node1.example.com" })
		if strings.Join(addresses, " ") != tt.addresses || self != tt.self {
			t.Errorf("%+v: got %q and %q", tt, addresses, self)
		}
	}
}
