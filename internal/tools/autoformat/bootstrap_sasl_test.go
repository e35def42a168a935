package autoformat

import (
	"context"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/config"
	"kstorage/internal/kraft/wire"
)

// kerberized returns the settings of a controller listener with GSSAPI. They name no KDC, and need none.
func kerberized(more ...string) []string {
	return append([]string{
		"listener.security.protocol.map=C:SASL_PLAINTEXT", "sasl.kerberos.service.name=kafka",
		"listener.name.c.gssapi.sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required " +
			`useKeyTab=true keyTab="$/none" principal="kafka/n1@TEST";`,
	}, more...)
}

const (
	alsoPlain   = "sasl.enabled.mechanisms=GSSAPI,PLAIN"
	plainModule = "listener.name.c.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule " +
		"required user_node=secret"
	plainUser = " username=node password=secret;"
)

func TestControllerThatCannotMeet(t *testing.T) {
	const onlyJoins = "error\n.*this node only joins, because empty controllers cannot talk to each other " +
		"on the listener C: only Kafka serves GSSAPI: n2:9093: connection refused.*only for a new cluster, "
	const command = `kstorage format --config F --cluster-id \S{22}`
	for name, c := range map[string]struct {
		settings []string
		want     string
	}{
		"dynamic": {nil, onlyJoins + "stop this command on one controller.*" + command + " --standalone\n"},
		"static": {[]string{"controller.quorum.bootstrap.servers=", "controller.quorum.voters=1@n1:9093,2@n2:9093"},
			onlyJoins + "stop this command on all controllers.*" + command + "\n"},
		"PLAIN without a user": {[]string{alsoPlain, plainModule + ";"}, onlyJoins},
		"SCRAM without --add-scram": {[]string{"sasl.enabled.mechanisms=GSSAPI,SCRAM-SHA-256",
			"listener.name.c.scram-sha-256.sasl.jaas.config=ScramLoginModule required" + plainUser}, onlyJoins},
		"a lone voter": {[]string{"controller.quorum.bootstrap.servers=n1:9093"}, "bootstrapped\n"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newMachine(t, "controller", kerberized(c.settings...)...)
				m.expect(m.options(), c.want)
			})
		})
	}
}

// acceptMechanism plays a running controller up to the end of SaslHandshake.
func acceptMechanism(context.Context, string) (net.Conn, error) {
	client, server := net.Pipe()
	go func() {
		wire.ReadFrame(server, wire.MaxFrame, nil)
		body := (&kmsg.SASLHandshakeResponse{Version: 1}).AppendTo(make([]byte, 4))
		server.Write(append([]byte{0, 0, 0, byte(len(body))}, body...))
	}()
	return client, nil
}

// withKafkaOpts returns the configuration of a machine that has this variable.
func withKafkaOpts(m *machine, options string) *config.Config {
	text := strings.ReplaceAll(strings.Join(m.settings, "\n"), "$/", m.dir+"/")
	conf, err := config.Parse(config.Input{File: "F", Content: []byte(text)}, func(name string) (string, bool) {
		return options, name == "KAFKA_OPTS"
	})
	must(m.t, err)
	return conf
}

// The controllers run, so a missing ticket must not lead to a second cluster.
func TestControllerWithoutTicket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMachine(t, "controller", kerberized()...)
		m.write("krb5.conf", "")
		o := m.options()
		o.Config = withKafkaOpts(m, "-Djava.security.krb5.conf="+m.path("krb5.conf"))
		o.Dial = acceptMechanism
		m.expect(o, "error\n.*n2:9093: cannot read the keytab .*\nset the option keyTab[^\n]*\n"+
			"start the other controllers[^\n]*\nto wait longer, pass --timeout$")
	})
}

func TestControllersMeetWithAnotherMechanism(t *testing.T) {
	for name, c := range map[string]struct{ mechanism, want string }{
		"beside their own": {"GSSAPI", "bootstrapped\ncannot see whether .*: they use GSSAPI, which only Kafka serves$"},
		"as their own":     {"PLAIN", "bootstrapped$"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				addresses := map[string]*pipeListener{"n1:9093": newPipeListener(), "n2:9093": newPipeListener()}
				var runs sync.WaitGroup
				for _, id := range []string{"1", "2"} {
					address := "n" + id + ":9093"
					m := newMachine(t, "controller", kerberized(alsoPlain, plainModule+plainUser, "node.id="+id,
						"listeners=C://"+address, "controller.quorum.bootstrap.servers=n1:9093,n2:9093",
						mechanismKey+"="+c.mechanism)...)
					o := m.options()
					o.Format.Server, _ = features.ParseRelease("4.4")
					o.Listen = addresses[address].listen
					o.Dial = func(ctx context.Context, to string) (net.Conn, error) { return addresses[to].Dial(ctx, to) }
					runs.Go(func() { m.expect(o, c.want) })
				}
				runs.Wait()
				time.Sleep(time.Minute) // the listeners' timers end
			})
		})
	}
}

// A bootstrap by hand beside an existing cluster would make a second one.
func TestManualBootstrapIsOfferedOnlyForANewCluster(t *testing.T) {
	m := meeting{obstacle: "only Kafka serves GSSAPI"}
	for name, c := range map[string]struct {
		joinOnly string
		peer     error
		want     bool
	}{
		"the peer is down":               {m.obstacle, wire.ErrRefused, true},
		"the peer responds":              {m.obstacle, nil, false},
		"the peer gets as far as TLS":    {m.obstacle, wire.ErrHandshake, false},
		"the node has been in a cluster": {"it has old files", wire.ErrRefused, false},
	} {
		if got := m.offersBootstrap(c.joinOnly, []string{"n2"}, map[string]report{"n2": {err: c.peer}}); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
