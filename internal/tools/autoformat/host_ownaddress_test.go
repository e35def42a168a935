package autoformat

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"net/netip"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"kstorage/format"
	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/testing/memnet"
)

// debianHost returns the options of a node on the machine k1, at 10.0.0.1, whose peers are all down.
func debianHost(t *testing.T, settings string) Options {
	in := config.Input{File: "F", Content: []byte("process.roles=broker,controller\nnode.id=1\n" +
		"controller.listener.names=CONTROLLER\nlisteners=PLAINTEXT://:9092,CONTROLLER://:9093\n" +
		"log.dirs=" + tempDir(t) + "\n" + strings.ReplaceAll(settings, " ", "\n"))}
	conf, confErr := config.Parse(in, nil)
	o, err := format.ParseOptions(format.Input(in))
	if err := errors.Join(confErr, err); err != nil {
		t.Fatal(err)
	}
	o.Random = rand.Reader
	o.LocalHostName = func() string { return "k1" }
	hosts := map[string]string{"localhost": "127.0.0.1", "k1": "127.0.1.1", "k1.lan": "10.0.0.1", "k2.lan": "10.0.0.2"}
	return Options{
		Config: conf, Format: o, Timeout: time.Minute, Root: fstest.MapFS{},
		Dial:   func(context.Context, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED },
		Listen: func(string) (net.Listener, error) { return memnet.NewListener(), nil },
		Resolve: func(_ context.Context, _, host string) ([]netip.Addr, error) {
			if host == "twice" { // it has Debian's line, and that of the node
				return []netip.Addr{netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("127.0.1.1")}, nil
			}
			ip, err := netip.ParseAddr(hosts[host])
			return []netip.Addr{ip}, err
		},
		Addresses: func() ([]net.Addr, error) {
			return []net.Addr{&net.IPNet{IP: net.IPv4(10, 0, 0, 1), Mask: net.CIDRMask(24, 32)}}, nil
		},
	}
}

func TestOwnAddress(t *testing.T) {
	const (
		public     = "advertised.listeners=PLAINTEXT://k.example.com:9092,CONTROLLER://k.example.com:9093 "
		twice      = "listeners=PLAINTEXT://twice:9092,CONTROLLER://twice:9093 "
		list       = listKey + "="
		joinsFirst = " in the list is this machine; to join an existing cluster, list its .*\nonly for a new cluster, set "
	)
	for _, c := range []struct {
		name, settings string
		fails          bool   // at once
		want           string // the start of the first fix
	}{
		{"Kafka's shipped file with a public name", public + list + "localhost:9093", true,
			"localhost:9093" + joinsFirst + list + "k.example.com:9093 on all nodes\n" +
				"or, .* set advertised.listeners=PLAINTEXT://k.example.com:9092,CONTROLLER://localhost:9093$"},
		{"its IP address", public + list + "10.0.0.1:9093", true,
			"10.0.0.1:9093" + joinsFirst + "advertised.listeners=PLAINTEXT://k.example.com:9092,CONTROLLER://10.0.0.1:9093$"},
		{"a name may be that of a service", public + list + "k1.lan:9093", false, "k1.lan:9093" + joinsFirst},
		{"the others may have a cluster", public + list + "10.0.0.1:9093,k2.lan:9093", false,
			"10.0.0.1:9093 in the list is this machine; to make the node an initial voter, set "},
		{"the shipped list, and another port", "listeners=PLAINTEXT://:9092,CONTROLLER://:9193 " + list + "localhost:9093",
			false, "start the controllers first.*\nto join an existing cluster, .*\nonly for a new cluster, "},
		{"another port", public + list + "localhost:9094", false, "start the controllers first"},
		{"another loopback address", "listeners=PLAINTEXT://:9092,CONTROLLER://127.0.0.4:9093 " + list + "127.0.0.2:9093",
			false, "start the controllers first"},
		{"the host's name is advertised", list + "k1.lan:9093,k2.lan:9093", false,
			`k1.lan:9093 .*CONTROLLER://k1.lan:9093\n.* name k1, which resolves to the loopback address 127\.0\.1\.1`},
		{"the host's name is bound", "listeners=PLAINTEXT://:9092,CONTROLLER://k1:9093 " + list + "k1:9093,k2.lan:9093",
			false, `no other machine .* listens on k1, which resolves to .*127\.0\.1\.1.*\nset listeners=`},
		{"that name has two lines", twice + list + "twice:9093,k2.lan:9093", false,
			`no other machine .*127\.0\.1\.1.*\nset listeners=PLAINTEXT://:9092,CONTROLLER://:9093 ` +
				`and advertised.listeners=PLAINTEXT://twice:9092,CONTROLLER://twice:9093,`},
		{"the other is on this machine", twice + list + "twice:9093,k1.lan:9094", false, "run the same command"},
		{"the other does not resolve", twice + list + "twice:9093,k9:9093", false, "run the same command"},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := debianHost(t, c.settings)
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				var first *problem.Problem
				var after time.Duration
				note := func(p *problem.Problem) {
					if first == nil {
						first = p
						after = time.Since(start)
					}
				}
				o.Waits = note
				_, err := Run(t.Context(), o)
				p, ok := errors.AsType[*problem.Problem](err)
				if !ok {
					t.Fatal(err)
				}
				note(p)
				if failed := !errors.Is(err, context.DeadlineExceeded); failed != c.fails {
					t.Errorf("the run ends with %v", err)
				}
				if after > 2*time.Second || !regexp.MustCompile("^"+c.want).MatchString(first.Fix) {
					t.Errorf("after %v, the fix is %q, want %q", after, first.Fix, c.want)
				}
			})
		})
	}
}

func TestWildcardBootstrapsNoDynamicQuorumOfSeveralMachines(t *testing.T) {
	const (
		wildcard   = "listeners=PLAINTEXT://:9092,CONTROLLER://[::]:9093 "
		machines   = listKey + "=k1:9093,k2:9093,k3:9093"
		advertised = "advertised.listeners=PLAINTEXT://:9092,CONTROLLER://k1:9093"
		bootstraps = "error.*it waits for the initial voters "
	)
	for name, c := range map[string]struct{ settings, want string }{
		"three machines":       {machines, `error.*only joins, because .* \[::\]:9093.*set ` + advertised + "\n"},
		"listed as localhost":  {listKey + "=localhost:9093,k2:9093,k3:9093", "error.*only joins.*" + replaceWildcard},
		"listed as a wildcard": {listKey + "=[::]:9093,k2:9093,k3:9093", "error.*only joins.*" + replaceWildcard},
		"that, on one machine": {listKey + "=[::]:9093,k1:9094,k1:9095", bootstraps},
		"after the fix":        {machines + " " + advertised, bootstraps},
		"a static quorum":      {machines + " controller.quorum.voters=1@k1:9093,2@k2:9093,3@k3:9093", bootstraps},
		"one machine":          {listKey + "=k1:9093,k1:9094,localhost:9095", bootstraps},
		"a lone voter":         {listKey + "=k1:9093", "bootstrapped"},
	} {
		t.Run(name, func(t *testing.T) {
			o := debianHost(t, wildcard+c.settings)
			o.Waits = func(*problem.Problem) {}
			synctest.Test(t, func(t *testing.T) { matches(t, textOf(Run(t.Context(), o)), c.want) })
		})
	}
	t.Run("a formatted node", func(t *testing.T) {
		m := newMachine(t, "controller", "listeners=C://[::]:9093")
		m.format()
		m.expect(m.options(), "nothing$")
	})
}
