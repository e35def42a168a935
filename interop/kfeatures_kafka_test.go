//go:build interop

package interop

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// secured is a running Kafka node, which is broker and controller, and the ways to reach it.
type secured struct {
	*server
	broker, controller way
	scram256, scram512 way // to the broker
	scramTLS           way
	tls                map[string]way // by storeTypes
	controllerTLS      way
	controllerScramTLS way
	refused            []refusedWay
}

// refusedWay is a way that the listener refuses.
type refusedWay struct {
	way
	reason *regexp.Regexp // in what kfeatures prints
}

func startSecured(t *testing.T, level string) secured {
	t.Helper()
	files := newStores(t)
	dir := t.TempDir()
	n := newNode(t, dir, 1, "broker,controller", []string{"d1"})
	at := n.secure(t, files)
	byKstorage.format(t, n.write(t, bootstrapServers(n)), slices.Concat([]string{"-r", level, "-s"}, scram)...)
	s := secured{server: startServer(t, n), broker: toBroker(n), controller: toControllers(n), tls: map[string]way{}}

	secure := func(name, bootstrap, address, protocol string, settings ...string) way {
		path := filepath.Join(dir, name+".properties")
		writeFile(t, path, "security.protocol="+protocol+"\n"+strings.Join(settings, ""))
		return way{name, []string{"--" + bootstrap, address, "--command-config", path}}
	}
	const server, controller = "bootstrap-server", "bootstrap-controller"
	alice, bob := scramSettings("SCRAM-SHA-256", "alice", "wonderland"), scramSettings("SCRAM-SHA-512", "bob", "builder")
	s.scram256 = secure("SCRAM-SHA-256", server, n.saslAddress(), "SASL_PLAINTEXT", alice)
	s.scram512 = secure("SCRAM-SHA-512", server, n.saslAddress(), "SASL_PLAINTEXT", bob)
	s.scramTLS = secure("SCRAM over TLS", server, at["SASLSSL"], "SASL_SSL", bob, files.trusting("PKCS12"))
	for _, kind := range storeTypes {
		s.tls[kind] = secure("TLS with "+kind, server, at["SSL"], "SSL", files.trusting(kind), files.certified(kind))
	}
	s.controllerTLS = secure("controller, TLS", controller, at["CONTROLLERSSL"], "SSL",
		files.trusting("PEM"), files.certified("PEM"))
	s.controllerScramTLS = secure("controller, SCRAM over TLS", controller, at["CONTROLLERSASLSSL"], "SASL_SSL",
		alice, files.trusting("JKS"))
	wrong256, wrong512 := scramSettings("SCRAM-SHA-256", "alice", "builder"), scramSettings("SCRAM-SHA-512", "bob", "x")
	s.refused = []refusedWay{
		{secure("wrong password", server, n.saslAddress(), "SASL_PLAINTEXT", wrong256),
			regexp.MustCompile("invalid credentials with SASL mechanism SCRAM-SHA-256")},
		{secure("no trust store", server, at["SASLSSL"], "SASL_SSL", bob),
			regexp.MustCompile("certificate signed by unknown authority")},
		{secure("no certificate", server, at["SSL"], "SSL", files.trusting("JKS")),
			regexp.MustCompile("tls: (bad certificate|certificate required)")}, // the alerts of Java 17 and of Java 25
		{secure("controller, wrong password", controller, at["CONTROLLERSASLSSL"], "SASL_SSL",
			wrong512, files.trusting("JKS")), regexp.MustCompile("invalid credentials with SASL mechanism SCRAM-SHA-512")},
	}
	s.wait(t, started)
	return s
}

// ways returns all ways that the listeners accept.
func (s secured) ways() []way {
	all := []way{s.broker, s.controller, s.scram256, s.scram512, s.scramTLS, s.controllerTLS, s.controllerScramTLS}
	for _, kind := range storeTypes {
		all = append(all, s.tls[kind])
	}
	return all
}

// TestFeaturesOfKafka describes and changes the features of Kafka clusters with kfeatures and kafka-features, over
// listeners of each security protocol.
func TestFeaturesOfKafka(t *testing.T) {
	t.Parallel()
	t.Run("4.4", func(t *testing.T) {
		t.Parallel()
		s := startSecured(t, "4.4-IV2")
		t.Run("quorum", s.compareQuorum) // it only reads, so it needs no cluster of its own
		for _, w := range s.ways() {
			checkLevels(t, w, "metadata.version=4.4-IV2 kraft.version=1 group.version=1")
		}
		for _, w := range s.refused {
			args := append(slices.Clone(w.args), "describe")
			want, got := kafkaTool(t, featureTool, args...), kfeatures(t, args...)
			if checkSame(t, got, want); want.exit != 1 || !w.reason.MatchString(got.stderr) {
				t.Errorf("%s: want a refusal with %q: %s\n%s", w.name, w.reason, want, got)
			}
		}
		checkAdviceForRefusals(t, s.broker, s.controller)
		play(t,
			step{s.broker, "describe --node-id 1", 0, "Feature: share.version", ""},
			step{s.controllerTLS, "describe --node-id 1", 0, "Feature: share.version", ""},
			step{s.broker, "upgrade --feature group.version=1", 0, "group.version was upgraded to 1.", "group.version=1"},
			step{s.scram256, "downgrade --feature group.version=0 --dry-run", 0,
				"group.version can be downgraded to 0.", "group.version=1"},
			step{s.scram512, "downgrade --feature group.version=0", 0, "group.version was downgraded to 0.", "group.version=0"},
			step{s.tls["JKS"], "disable --feature share.version --feature streams.version", 0,
				"share.version was disabled.", "share.version=0 streams.version=0"},
			step{s.controllerScramTLS, "disable --feature transaction.version --dry-run", 0,
				"transaction.version can be disabled.", "transaction.version=2"},
			step{s.controller, "disable --feature transaction.version --unsafe", 0,
				"transaction.version was disabled.", "transaction.version=0"},
			step{s.controllerTLS, "upgrade --feature transaction.version=1 --feature group.version=1", 0,
				"transaction.version was upgraded to 1.", "transaction.version=1 group.version=1"},
			step{s.tls["PKCS12"], "upgrade --release-version 4.4 --dry-run", 0,
				"share.version can be upgraded to 2.", "share.version=0"},
			step{s.tls["PEM"], "upgrade --release-version 4.4", 0,
				"share.version was upgraded to 2.", "share.version=2 streams.version=1 transaction.version=2"},
			step{s.controllerScramTLS, "upgrade --feature unknown.version=1", 1, "does not support this feature.", ""},
			step{s.broker, "upgrade --feature transaction.version=3 --feature group.version=1", 1,
				"Could not upgrade group.version to 1.", ""},
			step{s.controller, "upgrade --feature metadata.version=1262", 1, "only supports versions 7-33", ""},
			step{s.scramTLS, "downgrade --metadata 4.3", 1, "Refusing to perform the requested downgrade", ""},
			step{s.controllerTLS, "downgrade --release-version 4.0 --unsafe", 1,
				"Unsafe metadata downgrade is not supported", "metadata.version=4.4-IV2"},
			step{s.tls["PEM"], "disable --feature kraft.version", 1, "Can't downgrade the version of this feature.", ""},
			step{s.broker, "upgrade --feature group.version=0", 1, "", ""},
		)
	})
	t.Run("3.9", func(t *testing.T) {
		t.Parallel()
		s := startSecured(t, "3.9-IV0")
		for _, w := range s.ways() {
			checkLevels(t, w, "metadata.version=3.9-IV0 kraft.version=1 group.version=0")
		}
		play(t,
			step{s.controller, "upgrade --feature eligible.leader.replicas.version=1", 1,
				"depends on metadata.version level 23", ""},
			step{s.scramTLS, "disable --feature group.version", 0, "group.version was disabled.", "group.version=0"},
			step{s.broker, "downgrade --metadata 3.8", 0, "metadata.version was downgraded to 20.", "metadata.version=3.8-IV0"},
			step{s.broker, "downgrade --metadata 3.5", 1, "Refusing to perform the requested downgrade", ""},
			step{s.controllerScramTLS, "upgrade --release-version 4.4 --dry-run", 0,
				"metadata.version can be upgraded to 33.", "metadata.version=3.8-IV0"},
			step{s.scram256, "upgrade --metadata 4.0", 0,
				"metadata.version was upgraded to 25.", "metadata.version=4.0-IV3 group.version=0"},
			step{s.controllerTLS, "upgrade --feature group.version=1 --feature transaction.version=1", 0,
				"group.version was upgraded to 1.", "group.version=1 transaction.version=1"},
			step{s.tls["JKS"], "upgrade --release-version 4.4", 0,
				"metadata.version was upgraded to 33.",
				"metadata.version=4.4-IV2 eligible.leader.replicas.version=1 share.version=2"},
			step{s.controller, "downgrade --release-version 4.0 --dry-run", 1, "Can not downgrade metadata.version to 25.", ""},
			step{s.scram512, "downgrade --feature share.version=1 --feature group.version=0", 0,
				"share.version was downgraded to 1.", "share.version=1 group.version=0"},
		)
		for _, w := range s.ways() {
			checkLevels(t, w, "metadata.version=4.4-IV2 kraft.version=1 share.version=1")
		}
		for kind, w := range map[string]way{"broker": s.scramTLS, "controller": s.controllerScramTLS} {
			r := kfeatures(t, append(slices.Clone(w.args), "upgrade", "--release-version", "4.4", "--wait")...)
			if r.exit != 0 || !strings.HasSuffix(r.stdout, "Reported by every "+kind+": 1 at "+w.args[1]+".\n") {
				t.Errorf("%s: %s", w.name, r)
			}
		}
	})
}

// checkAdviceForRefusals checks the fix for each kind of level that a cluster with the levels of Kafka 4.4 refuses.
func checkAdviceForRefusals(t *testing.T, ways ...way) {
	t.Helper()
	fixes := map[string]string{
		"upgrade --release-version 4.0":           "metadata.version is at 4.4-IV2, which is above 4.0-IV3",
		"upgrade --feature transaction.version=1": "transaction.version is at 2, which is above 1",
		"downgrade --release-version 4.4-KIP1262": "metadata.version is at 4.4-IV2, which is below 4.4-KIP1262",
		"downgrade --release-version 4.0":         "metadata.version is at 4.4-IV2, and cannot go below 4.4-IV2",
		"upgrade --feature group.version=9":       "group.version is at 1, and a node supports only the levels from 0 to 1",
		"downgrade --feature kraft.version=0":     "kraft.version is at 1, and a dynamic quorum cannot become static again",
		"disable --feature metadata.version":      "metadata.version is at 4.4-IV2, and cannot be turned off",
		"upgrade --feature group.verison=1":       "did you mean group.version?",
	}
	for _, w := range ways {
		for call, fix := range fixes {
			r := kfeatures(t, slices.Concat(w.args, strings.Fields(call))...)
			if r.exit != 1 || strings.Count(r.stderr, "fix:") != 1 || !strings.Contains(r.stderr, "fix:   "+fix) {
				t.Errorf("%s, %s: want the fix %q: %s", w.name, call, fix, r)
			}
		}
	}
}
