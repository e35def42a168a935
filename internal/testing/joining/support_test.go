package joining

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"

	"kstorage/features"
	"kstorage/format"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/kafkaid"
	"kstorage/internal/config"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/server/node"
	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/memnet"
	"kstorage/internal/testing/nodetest"
	"kstorage/internal/testing/shipped"
	"kstorage/internal/tools/client"
	"kstorage/internal/tools/remote"
)

// blackHole is a host behind a firewall that drops packets.
const blackHole = "firewalled"

// site is machines in memory. Each listener is on all interfaces of its machine.
type site struct {
	t       *testing.T
	network memnet.Network
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) dialFrom(machine string) wire.DialFunc {
	return func(ctx context.Context, address string) (net.Conn, error) {
		host, port, _ := net.SplitHostPort(address)
		switch host {
		case "localhost":
			host = machine
		case blackHole:
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return s.network.Dial(ctx, net.JoinHostPort(host, port))
	}
}

func (s *site) listenOn(machine string) func(string) (net.Listener, error) {
	return func(address string) (net.Listener, error) {
		_, port, _ := net.SplitHostPort(address)
		return s.network.Listen(net.JoinHostPort(machine, port))
	}
}

// configure gives the file a log directory of its own, and reads it.
func (s *site) configure(f shipped.File) (*config.Config, format.Options) {
	f = f.With("log.dirs=" + filepath.Join(nodetest.Scratch(s.t), "data"))
	in := config.Input{File: "F", Content: []byte(f.String())}
	conf, err := config.Parse(in, nil)
	s.must(err)
	o, err := format.ParseOptions(format.Input(in))
	s.must(err)
	o.Random = rand.Reader
	o.LocalHostName = func() string { return "localhost" }
	return conf, o
}

// formatWithLostLog leaves a broker that must ask the leader whether it has lost replicas.
func (s *site) formatWithLostLog(o format.Options) {
	o.ClusterID = new(cluster.ID)
	plan, err := format.New(o)
	s.must(err)
	s.must(plan.Apply())
	s.must(os.Mkdir(filepath.Join(o.LogDirs[0], "orders-0"), 0o755))
}

// startVoters runs a controller on each of the machines kafka1, kafka2 and so on. Node 1 becomes the leader, because
// the others wait longer before they campaign.
func (s *site) startVoters(files []shipped.File) {
	log := nodetest.NewLog(s.t, "the controllers")
	for i, f := range files {
		if i > 0 {
			f = f.With("controller.quorum.election.timeout.ms=20000")
		}
		conf, o := s.configure(f.With(fmt.Sprint("node.id=", i+1)))
		o.ClusterID = new(cluster.ID)
		o.Server = features.OldestRelease() // so that a broker of each release can join
		if len(conf.QuorumVoters) == 0 && len(files) > 1 {
			o.InitialControllers = new(initialVoters(len(files)))
		} else {
			o.Standalone = len(conf.QuorumVoters) == 0
		}
		plan, err := format.New(o)
		s.must(err)
		s.must(plan.Apply())
		s.start(fmt.Sprint("kafka", i+1), conf, log)
	}
	time.Sleep(10 * time.Second) // on fake time: the election ends, and the controllers register
}

func initialVoters(count int) string {
	var voters []string
	for id := 1; id <= count; id++ {
		voters = append(voters, fmt.Sprintf("%d@kafka%[1]d:9093:%s", id, kafkaid.String(uuid.UUID{byte(id)})))
	}
	return strings.Join(voters, ",")
}

func (s *site) start(machine string, conf *config.Config, log *nodetest.Log) {
	options := node.Options{
		Config:        conf,
		FS:            disk.OS,
		Random:        rand.Reader,
		Now:           time.Now,
		LocalHostName: func() string { return machine },
		Log:           slog.New(slog.NewTextHandler(log, nil)).With("of", machine),
		Listen:        s.listenOn(machine),
		Dial:          s.dialFrom(machine),
		Notify:        func(string) {},
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		if err := node.Run(ctx, options); err != nil {
			s.t.Errorf("%s has stopped: %v", machine, err)
		}
	})
	s.t.Cleanup(func() {
		cancel()
		running.Wait()
	})
}

// status is status --config on a machine.
func (s *site) status(machine string, conf *config.Config) client.Verdict {
	c := client.NewCluster(client.Options{
		Bootstrap:   remote.ControllerAddresses(conf),
		Controllers: true,
		Server:      &client.ServerRoute{Config: conf},
		Settings:    client.DefaultSettings(),
		Program:     "test",
		Version:     "1",
		Dial:        s.dialFrom(machine),
		OnWait:      func(string) {},
	})
	defer c.Close()
	verdict, _ := client.HealthQuestion{}.Ask(s.t.Context(), c)
	return verdict
}
