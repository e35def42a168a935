//go:build interop

package interop

import (
	"cmp"
	"errors"
	"net"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	harness "kstorage/internal/testing/cluster"
	"kstorage/internal/testing/tokenserver"
	"kstorage/interop/kafkajars"
)

// TestKerberosAndOAuth runs the commands against one Kafka node, a KDC and a token server.
func TestKerberosAndOAuth(t *testing.T) {
	t.Parallel()
	n := startIssuers(t).newSASLNode(t, 1, "broker,controller",
		"CONTROLLER", "OAUTH_CONTROLLER", "KERBEROS", "ENCRYPTED", "OAUTH", "UNSECURED", "DELEGATED")
	n.properties = append(n.properties, "controller.listener.names=CONTROLLER,OAUTH_CONTROLLER",
		"delegation.token.secret.key=master")
	n.write(t, controllersAt("CONTROLLER", n))
	n.formatWith(t, "--cluster-id", clusterID, "--standalone").require(t, 0, "Formatting")
	server := n.start(t)
	kerberos := n.kerberosCases(t)
	oauth := n.oauthCases(t)
	tool := newKafkaFeatures(t)
	server.wait(t, started)

	for mechanism, cases := range map[string][]clientCase{"GSSAPI": kerberos, "OAUTHBEARER": oauth} {
		for _, c := range cases {
			t.Run(mechanism+"/"+c.name, func(t *testing.T) { n.compare(t, tool, c) })
		}
	}
	t.Run("delegation token", func(t *testing.T) { n.testDelegationToken(t, tool) })
	t.Run("environment", n.testEnvironment)
	t.Run("once for each command", n.testOnce)
	t.Run("join", n.testJoin)
	t.Run("hanging", n.testHanging)
	t.Run("waiting", n.testWaiting)
}

// newKafkaFeatures returns the arguments of WithOptions up to the system properties. It has Strimzi's handler.
func newKafkaFeatures(t *testing.T) []string {
	jars, err := kafkajars.Pinned("strimzi/pom.xml")
	if err != nil {
		t.Fatal(err)
	}
	if err := lab.kafka.jvm.Compile(lab.classes, "java/WithOptions.java"); err != nil {
		t.Fatal(err)
	}
	return []string{jars}
}

// secrets matches the secrets of the tests, and any JWT.
var secrets = regexp.MustCompile(`s3cr3t|changeit|eyJ`)

// compare tries a client's file with both tools. They must also send the same request to the token server.
func (n *saslNode) compare(t *testing.T, tool []string, c clientCase) {
	c.options = append([]string{profileOption(n.profile)}, c.options...)
	start := len(n.tokens.Requests())
	ours := c.runOurs(t, n.addresses[c.listener])
	middle := len(n.tokens.Requests())
	theirs := c.runTheirs(t, n.addresses[c.listener], tool)
	requests := n.tokens.Requests()

	got := slices.Clone(requests[start:middle])
	if c.onlyJavaEncodes {
		for i := range got {
			got[i] = strings.Replace(got[i], tokenserver.Secret, url.QueryEscape(tokenserver.Secret), 1)
		}
	}
	if want := slices.Compact(requests[middle:]); !slices.Equal(got, want) {
		t.Errorf("the token server has got\n%q, and from Kafka\n%q", got, want)
	}
	c.check(t, ours, theirs)
}

// describeArgs returns the arguments with which both tools describe the features at the address of c's listener.
func (c clientCase) describeArgs(t *testing.T, address string, more ...string) []string {
	option := "--bootstrap-server"
	if strings.HasSuffix(c.listener, "CONTROLLER") {
		option = "--bootstrap-controller"
	}
	address = strings.Replace(address, "localhost", cmp.Or(c.host, "localhost"), 1)
	return []string{option, address, "--command-config", writeClientFile(t, slices.Concat(c.lines, more)...), "describe"}
}

func (c clientCase) runOurs(t *testing.T, address string) result {
	env := []string{"KAFKA_OPTS=" + strings.Join(c.options, " ")}
	return runCommand(t, lab.kfeatures, lab.scratch, env, c.describeArgs(t, address)...)
}

func (c clientCase) runTheirs(t *testing.T, address string, tool []string) result {
	var timeouts []string
	if c.failure != "" { // after some refusals of the KDC, Kafka's tool retries until its timeout
		timeouts = []string{"default.api.timeout.ms=3000", "request.timeout.ms=3000"}
	}
	args := c.describeArgs(t, address, timeouts...)
	return kafkaTool(t, "WithOptions", slices.Concat(tool, c.options, []string{featureTool}, args)...)
}

// check requires that both tools succeed with the same output, or that both fail.
func (c clientCase) check(t *testing.T, ours, theirs result) {
	if secrets.MatchString(ours.stdout + ours.stderr) {
		t.Errorf("the output has a secret: %s", ours)
	}
	if c.failure == "" {
		checkSame(t, ours, theirs)
		ours.require(t, 0, "metadata.version")
		return
	}
	if theirs.exit == 0 {
		t.Errorf("Kafka's tool succeeds: %s", theirs)
	}
	t.Log(ours.stderr)
	ours.require(t, 1, c.failure)
}

// testDelegationToken uses a token that a client of Kerberos has created.
func (n *saslNode) testDelegationToken(t *testing.T, tool []string) {
	created := mustKafkaTool(t, "WithOptions", append(tool, profileOption(n.profile), tokenTool, "--create",
		"--max-life-time-period", "-1", "--bootstrap-server", n.addresses["KERBEROS"],
		"--command-config", writeClientFile(t, kerberosFile(n.withKeytab("alice", "alice"))...))...)
	token := regexp.MustCompile(`(?m)^(\S{22}) +(\S+==) `).FindStringSubmatch(created.stdout)
	if token == nil {
		t.Fatal(created)
	}
	lines := []string{"security.protocol=SASL_PLAINTEXT", "sasl.mechanism=SCRAM-SHA-256",
		"sasl.jaas.config=" + scramModule + `tokenauth=true username="` + token[1] + `" password="` + token[2] + `";`}
	eventually(t, "the token at the broker", func() error {
		if r := n.status(t, "DELEGATED", nil, lines); r.exit != 0 {
			return errors.New(r.String())
		}
		return nil
	})
	n.compare(t, tool, clientCase{listener: "DELEGATED", lines: lines})
}

// status runs kstorage status through a listener of the broker.
func (n *saslNode) status(t *testing.T, listener string, env, lines []string, args ...string) result {
	t.Helper()
	file := writeClientFile(t, lines...)
	way := []string{"status", "--bootstrap-server", n.addresses[listener], "--command-config", file}
	return kstorage(t, lab.scratch, env, append(way, args...)...)
}

// testEnvironment has the variables that one JVM for all tools cannot change.
func (n *saslNode) testEnvironment(t *testing.T) {
	cache := kerberosFile(kerberosModule + "useTicketCache=true;")
	java := `JAVA_TOOL_OPTIONS=-Xmx1g "` + profileOption(n.profile) + `"`
	n.status(t, "KERBEROS", []string{java, "KRB5CCNAME=FILE:" + n.kinit(t, "alice")}, cache).require(t, 0, "Healthy")
	n.status(t, "KERBEROS", []string{java, "KRB5CCNAME=KCM:"}, cache).require(t, 1, "(?s)type KCM.*KRB5CCNAME=FILE:")
}

// testOnce runs a command with several connections.
func (n *saslNode) testOnce(t *testing.T) {
	twice := func(listener string) []string {
		other := strings.Replace(n.addresses[listener], "localhost", "127.0.0.1", 1)
		return []string{"status", "--partitions", "--bootstrap-server", n.addresses[listener] + "," + other}
	}
	n.addKeytab(t, "once", "once@"+nodeRealm)
	file := writeClientFile(t, kerberosFile(n.withKeytab("once", "once"))...)
	r := kstorage(t, lab.scratch, n.kafkaOpts(), append(twice("KERBEROS"), "--command-config", file)...)
	r.require(t, 0, "Healthy")
	if count := n.issued(t, "once", "krbtgt/"); count != 1 {
		t.Errorf("the KDC has issued %d TGTs", count)
	}
	for secret, exit := range map[string]int{withSecret("once"): 0, "clientId=once clientSecret=wrong": 1} {
		before := len(n.tokens.Requests())
		file = writeClientFile(t, tokenFile(n.tokens.URL+"/token", secret)...)
		kstorage(t, lab.scratch, nil, append(twice("OAUTH"), "--command-config", file)...).require(t, exit, "")
		if requests := n.tokens.Requests()[before:]; len(requests) != 1 {
			t.Errorf("the token server has got %q", requests)
		}
	}
}

// testJoin formats brokers with the settings of their controller listener.
func (n *saslNode) testJoin(t *testing.T) {
	const oauth = "listener.name.controller.oauthbearer."
	for i, option := range []string{"--auto", "--cluster-id-from-quorum"} {
		kerberos := n.newSASLNode(t, 2+i, "broker", "KERBEROS")
		kerberos.write(t, controllersAt("CONTROLLER", n))
		token := n.newSASLNode(t, 4+i, "broker", "KERBEROS")
		token.properties = append(token.properties, "sasl.mechanism.controller.protocol=OAUTHBEARER",
			oauth+"sasl.jaas.config="+oauthModule+withSecret("node")+";",
			oauth+"sasl.login.callback.handler.class="+oauthPackage+"OAuthBearerLoginCallbackHandler",
			"sasl.oauthbearer.token.endpoint.url="+n.tokens.URL+"/token")
		token.write(t, controllersAt("OAUTH_CONTROLLER", n))
		for _, broker := range []*saslNode{kerberos, token} {
			requireJoin(t, broker.node, n.kafkaOpts(), option)
		}
	}
}

// requireJoin formats a node with an option that gets the cluster id from the quorum.
func requireJoin(t *testing.T, n *node, env []string, option string) {
	t.Helper()
	kstorage(t, n.dir(), env, "format", "-c", n.config, option).require(t, 0, "")
	if meta := readFile(t, filepath.Join(n.metadata, "meta.properties")); !strings.Contains(meta, clusterID) {
		t.Errorf("%s has written\n%s", option, meta)
	}
}

// testHanging has a KDC and a token server that accept connections, and never respond.
func (n *saslNode) testHanging(t *testing.T) {
	address := harness.FreshAddress()
	silent, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	env := []string{"KAFKA_OPTS=" + profileOption(n.writeProfile(t, "silent.conf", address, ""))}
	for listener, c := range map[string]clientCase{
		"KERBEROS": {lines: kerberosFile(n.withKeytab("alice", "alice")), failure: "no KDC responds in time.*KDC runs"},
		"OAUTH":    {lines: tokenFile("http://"+address, withSecret("tools")), failure: "not respond in time.*server runs"},
	} {
		r := n.status(t, listener, env, c.lines, "--wait", "--timeout", "3s")
		t.Log(r.stdout, r.stderr)
		r.require(t, 1, "(?s)"+c.failure)
		if strings.Contains(r.stdout+r.stderr, "leader") {
			t.Errorf("the command blames the cluster: %s", r)
		}
	}
}

// testWaiting waits for a second broker, for longer than a ticket or a token lasts. Each attempt connects again.
func (n *saslNode) testWaiting(t *testing.T) {
	wait := func(t *testing.T, listener string, lines []string) {
		r := n.status(t, listener, n.kafkaOpts(), lines, "--brokers", "2", "--wait", "--timeout", "12s")
		r.require(t, 1, "within 12s")
		if regexp.MustCompile("Kerberos|KDC|token|SASL").MatchString(r.stdout + r.stderr) {
			t.Error(r)
		}
	}
	n.addKeytab(t, "brief", "brief@"+nodeRealm, "-maxlife", "3s")
	n.addKeytab(t, "renewing", "renewing@"+nodeRealm)
	var waits sync.WaitGroup
	defer waits.Wait()
	run := func(name string, test func(*testing.T)) { // all at once, whatever the limit for parallel tests
		waits.Go(func() { t.Run(name, test) })
	}
	run("keytab", func(t *testing.T) {
		wait(t, "KERBEROS", kerberosFile(n.withKeytab("brief", "brief")))
		if count := n.issued(t, "brief", "krbtgt/"); count < 2 || count > 6 {
			t.Errorf("%d TGTs", count)
		}
	})
	run("renewable ticket", func(t *testing.T) {
		wait(t, "KERBEROS", kerberosFile(withCache(n.kinit(t, "renewing", "-l", "8s", "-r", "1h"))))
		if count := n.issued(t, "renewing", "krbtgt/"); count < 2 || count > 3 {
			t.Errorf("%d TGTs", count)
		}
	})
	run("token", func(t *testing.T) {
		before := len(n.tokens.Requests())
		wait(t, "OAUTH", tokenFile(n.tokens.URL+"/token", withSecret(tokenserver.ShortLived)))
		if count := len(n.tokens.Requests()) - before; count < 2 || count > 8 {
			t.Errorf("%d tokens", count)
		}
	})
}
