package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kstorage/features"
	"kstorage/format"
	"kstorage/internal/base/disk"
	"kstorage/internal/config"
	"kstorage/internal/server/node"
	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/memnet"
	"kstorage/internal/testing/nodetest"
)

// realQuorum is static voters that run the shipping server in this process, on fake time.
type realQuorum struct {
	t        *testing.T
	network  memnet.Network
	voters   []*realVoter
	buffered bool // connections hold one write, because both sides of a failing TLS handshake write at once
}

// realVoter has the log directories "metadata" and "data" below dir.
type realVoter struct {
	quorum   *realQuorum
	id       int
	dir      string
	address  string
	machine  string            // "": all voters run on one machine
	resolved map[string]string // the addresses to which names lead on that machine
	settings []string
	starts   int
	history  *nodetest.Log // of all starts
	stop     func()        // nil before the first start
}

// withRealQuorum runs a test with voters that are neither formatted nor started.
func withRealQuorum(t *testing.T, count int, test func(t *testing.T, q *realQuorum)) {
	synctest.Test(t, func(t *testing.T) {
		q := &realQuorum{t: t}
		var voters []string
		for id := 1; id <= count; id++ {
			v := &realVoter{quorum: q, id: id, dir: nodetest.Scratch(t), address: fmt.Sprint("127.0.0.1:", 9090+id)}
			v.history = nodetest.NewLog(t, fmt.Sprint("node ", id))
			q.voters = append(q.voters, v)
			voters = append(voters, fmt.Sprintf("%d@%s", id, v.address))
		}
		for _, v := range q.voters {
			v.configure("process.roles=controller", fmt.Sprint("node.id=", v.id), "listeners=CONTROLLER://"+v.address,
				"controller.listener.names=CONTROLLER", "controller.quorum.voters="+strings.Join(voters, ","),
				"log.dirs="+v.path("metadata")+","+v.path("data"))
		}
		test(t, q)
	})
}

// kfeatures runs a command against the voters.
func (q *realQuorum) kfeatures(command string) outcome {
	var addresses []string
	for _, v := range q.voters {
		addresses = append(addresses, v.address)
	}
	return callThrough(q.t, q.network.Dial, program, "",
		"--bootstrap-controller "+strings.Join(addresses, ",")+" "+command)
}

// format formats all voters at the levels of a release.
func (q *realQuorum) format(release features.MetadataVersion) {
	for _, v := range q.voters {
		plan, err := format.New(format.Options{
			NodeID: int32(v.id), Controller: true, StaticVoters: true, ClusterID: new(cluster.ID),
			LogDirs: []string{v.path("metadata"), v.path("data")}, Release: release,
		})
		must(q.t, err)
		must(q.t, plan.Apply())
	}
}

func (v *realVoter) path(name string) string { return filepath.Join(v.dir, name) }

func (v *realVoter) configure(settings ...string) {
	v.settings = append(v.settings, settings...)
	must(v.quorum.t, cluster.WriteProperties(v.path("server.properties"), v.settings...))
}

// start runs the node on a disk, with an empty server log.
func (v *realVoter) start(fsys disk.FS) {
	t := v.quorum.t
	conf, err := config.Load(v.path("server.properties"), func(string) (string, bool) { return "", false })
	must(t, err)
	log, err := os.Create(v.path("server.log"))
	must(t, err)
	v.starts++
	fmt.Fprintf(v.history, "start %d:\n", v.starts)
	logs := io.MultiWriter(log, v.history)
	options := node.Options{
		Config: conf, FS: fsys, Random: rand.NewChaCha8([32]byte{byte(v.id), byte(v.starts)}), Now: time.Now,
		Listen: v.listen, Dial: v.dial, LocalHostName: func() string { return cmp.Or(v.machine, "localhost") },
		Log: slog.New(slog.NewTextHandler(logs, nil)), Notify: func(string) {},
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer log.Close()
		fmt.Fprintln(logs, "the node has ended:", node.Run(ctx, options))
	}()
	v.stop = func() {
		cancel()
		<-ended
	}
	t.Cleanup(v.stop)
}

// local returns the address in the network that an address has on the voter's machine.
func (v *realVoter) local(address string) string {
	host, port, _ := net.SplitHostPort(address)
	switch host {
	case "", "0.0.0.0", "::", "localhost":
		return net.JoinHostPort(cmp.Or(v.machine, "127.0.0.1"), port)
	}
	return cmp.Or(v.resolved[address], address)
}

func (v *realVoter) listen(address string) (net.Listener, error) {
	l, err := v.quorum.network.Listen(v.local(address))
	return ipListener{l}, err
}

// ipListener gives each client an IP address, without which a broker cannot forward its requests.
type ipListener struct{ net.Listener }

type ipConn struct{ net.Conn }

func (l ipListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return ipConn{conn}, err
}

func (ipConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1)} }

func (v *realVoter) dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := v.quorum.network.Dial(ctx, v.local(address))
	if err != nil || !v.quorum.buffered {
		return conn, err
	}
	near, far := net.Pipe()
	go copyAndClose(far, conn)
	go copyAndClose(conn, far)
	return near, nil
}

func copyAndClose(to, from net.Conn) {
	io.Copy(to, from)
	to.Close()
}

// restart also gives the node the time to catch up and register.
func (v *realVoter) restart(fsys disk.FS) {
	if v.stop != nil {
		v.stop()
	}
	v.start(fsys)
	time.Sleep(3 * time.Second)
}

func (v *realVoter) read(name string) string {
	content, err := os.ReadFile(v.path(name))
	must(v.quorum.t, err)
	return string(content)
}

// require ends the test unless the call has this exit code, and has printed each of the texts.
func (o outcome) require(t *testing.T, exit int, texts ...string) {
	t.Helper()
	if o.exit != exit {
		t.Fatalf("want exit code %d: %+v", exit, o)
	}
	for _, text := range texts {
		if !strings.Contains(o.stdout+o.stderr, text) {
			t.Fatalf("want %q: %+v", text, o)
		}
	}
}
