package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"kstorage/format"
	"kstorage/internal/base/disk"
	"kstorage/internal/config"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/memnet"
	"kstorage/internal/testing/tier"
)

// securedController is a controller that runs in the test's process, on a network in memory.
type securedController struct {
	*node // of the last start
	t     *testing.T
	securityCase
	dir, address, own string // own has its settings besides security
	network           *memnet.Network
	dial              wire.DialFunc
	lookupIP          func(ctx context.Context, network, host string) ([]net.IP, error)
	log               lines
	stop              func()
	incarnation       [16]byte // the last one that awaitQuorum has seen
}

// newSecuredPair returns two controllers, unformatted.
func newSecuredPair(t *testing.T, c securityCase) (pair [2]*securedController) {
	addresses := []string{"127.0.0.2:9093", "127.0.0.3:9093"}
	network := new(memnet.Network)
	for i, address := range addresses {
		dir := t.TempDir()
		own := fmt.Sprintf("node.id=%d\nlisteners=CONTROLLER://%s\nlog.dirs=%s/data\n", i+1, address, dir) +
			"controller.quorum.bootstrap.servers=" + strings.Join(addresses, ",") + "\n" +
			ofController + "ssl.endpoint.identification.algorithm=\n" // the certificates do not name these addresses
		pair[i] = &securedController{
			t: t, securityCase: c, dir: dir, address: address, own: own, network: network, dial: network.Dial,
		}
	}
	return pair
}

// format formats the controller with the SCRAM users node and more.
func (c *securedController) format(quorum func(*format.Options), more ...string) {
	c.t.Helper()
	o, err := format.ReadOptions(c.write(c.t, c.dir, c.own))
	if err != nil {
		c.t.Fatal(err)
	}
	o.ClusterID = new(cluster.ID)
	for _, user := range append(more, "node") {
		for _, mechanism := range []string{"SCRAM-SHA-256", "SCRAM-SHA-512"} {
			o.Scram = append(o.Scram, format.NewScramArgument(mechanism+"=[password=secret,name="+user+"]"))
		}
	}
	quorum(&o)
	plan, err := format.New(o)
	if err == nil {
		err = plan.Apply()
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

func initialVoters(pair [2]*securedController) func(*format.Options) {
	ids := cluster.DirectoryIDs
	voters := fmt.Sprintf("1@%s:%s,2@%s:%s", pair[0].address, ids[0], pair[1].address, ids[1])
	return func(o *format.Options) { o.InitialControllers = &voters }
}

func (c *securedController) start() {
	c.t.Helper()
	loaded, err := config.Load(c.write(c.t, c.dir, c.own), c.env)
	if err != nil {
		c.t.Fatal(err)
	}
	n := newNode(Options{
		Config: loaded, FS: disk.OS, Random: rand.Reader, Now: time.Now, Notify: func(string) {},
		Listen: c.network.Listen, Dial: c.dial, LookupIP: c.lookupIP,
		Log: slog.New(slog.NewTextHandler(&c.log, nil)),
	})
	if err := n.open(); err != nil {
		n.close()
		c.t.Fatal(err)
	}
	ended := make(chan error)
	go func() { ended <- n.run(context.Background()) }()
	c.node, c.stop = n, sync.OnceFunc(func() {
		n.raftLoop.fail(context.Canceled) // without a handover, which would wait for the other voter
		<-ended
		n.close()
	})
	c.t.Cleanup(c.stop)
}

func (c *securedController) await(what string, ok func() bool) {
	c.t.Helper()
	if err := cluster.Until(what, ok); err != nil {
		c.t.Fatalf("%v\n%s", err, &c.log)
	}
}

// awaitQuorum waits until new registrations of both controllers are committed.
func awaitQuorum(pair [2]*securedController) {
	for _, c := range pair {
		c.awaitRegistration()
	}
}

// awaitRegistration waits until a new registration of the controller is committed.
func (c *securedController) awaitRegistration() {
	c.await("the registration", func() bool {
		v, before := c.views.Load(), c.incarnation
		if registered := v.Image.Controller(c.Config.NodeID); v.Loaded && registered != nil {
			c.incarnation = registered.IncarnationID
		}
		return c.incarnation != before
	})
}

func restartPair(pair [2]*securedController) {
	pair[0].stop()
	pair[1].stop()
	pair[0].start()
	pair[1].start()
	awaitQuorum(pair)
}

// quorumExamples has a case of each kind. With INTEROP_ALL=1, all cases run in which Kafka's controllers connect.
var quorumExamples = []string{
	"PLAINTEXT " + ofController + "sasl.enabled.mechanisms=none", "SSL " + ofController + "sasl.enabled.mechanisms=none",
	"SASL_PLAINTEXT ssl.client.auth=required", "SASL_SSL ssl.client.auth=required",
	"SASL_SSL SCRAM-SHA-512 ScramLoginModule", "SASL_PLAINTEXT PLAIN JAAS file", "trust store of the JVM",
	"ca-first.p12 trusts ca-first.p12", "two-keys.p12 trusts two-keys.p12", "peer-SHA1-3DES.pem trusts ca.pem",
	"ssl.enabled.protocols=TLSv1.2,TLSv1.1,TLSv1 ssl.cipher.suites=",
	"ssl.enabled.protocols=TLSv1.2,TLSv1.3 ssl.cipher.suites=TLS_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
	"SSL ssl.trustmanager.algorithm=SunX509", "ssl.principal.mapping.rules=RULE:(?i)^cn=(.*)$/$1/U",
	"SASL_SSL connections.max.reauth.ms=2592000000",
}

func TestSecuredQuorums(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	verdicts, cases := kafkaVerdicts(t), securityCases()
	for _, name := range quorumExamples {
		if verdicts[name] == "" {
			t.Errorf("there is no case %q", name)
		}
	}
	cases = slices.DeleteFunc(cases, func(c securityCase) bool {
		_, _, err := c.settings(t)
		connects := strings.HasPrefix(verdicts[c.name], "User:") && unlikeKafka[c.name] == "" &&
			!errors.Is(err, security.ErrNotEnforced)
		return !slices.Contains(quorumExamples, c.name) && (os.Getenv("INTEROP_ALL") == "" || !connects)
	})
	for _, c := range cases {
		name := strings.ReplaceAll(c.name, ",", "+") // it becomes a part of log.dirs
		t.Run(name, func(t *testing.T) { synctest.Test(t, c.checkQuorum) })
	}
}

// checkQuorum forms a quorum of two, also after a restart of both.
func (c securityCase) checkQuorum(t *testing.T) {
	pair := newSecuredPair(t, c)
	for _, controller := range pair {
		controller.format(initialVoters(pair))
		controller.start()
	}
	awaitQuorum(pair)
	restartPair(pair)
}

func TestRegistrationsHaveTheProtocol(t *testing.T) {
	for protocol, want := range map[string]int16{"PLAINTEXT": 0, "SSL": 1, "SASL_PLAINTEXT": 2, "SASL_SSL": 3} {
		c := securityCase{lines: combined + tlsLines("peer.pem", "ca.pem") + mechanismLines("PLAIN") +
			"sasl.mechanism.inter.broker.protocol=PLAIN\n" +
			"listener.security.protocol.map=PLAINTEXT:" + protocol + ",CONTROLLER:" + protocol,
			kafkaOpts: "-Djava.security.auth.login.config=../../security/testdata/jaas.conf",
		}
		n := &node{}
		var err error
		n.Config, n.settings, err = c.settings(t)
		if err != nil {
			t.Fatal(err)
		}
		controller, broker := n.controllerRequest([16]byte{}).Listeners[0], n.brokerRequest([16]byte{}).Listeners[0]
		if controller.SecurityProtocol != want || broker.SecurityProtocol != want {
			t.Errorf("%s: %+v, %+v", protocol, controller, broker)
		}
	}
}
