package config

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/testing/shipped"
	"kstorage/internal/testing/tier"
)

const threeVoters = "controller.quorum.voters=1@kafka:9093,2@kafka2:9093,3@kafka3:9093"

// layouts are the listeners of healthy combined nodes.
var layouts = map[string]shipped.File{
	"one listener, no map": {
		"listeners=PLAINTEXT://kafka:9092,CONTROLLER://kafka:9093",
	},
	"container": {
		"listeners=PLAINTEXT://0.0.0.0:29092,PLAINTEXT_HOST://0.0.0.0:9092,CONTROLLER://0.0.0.0:9093",
		"advertised.listeners=PLAINTEXT://kafka:29092,PLAINTEXT_HOST://localhost:9092",
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT,CONTROLLER:PLAINTEXT",
	},
	"own names": {
		"listeners=INTERNAL://kafka:9092,EXTERNAL://kafka:9094,CONTROLLER://kafka:9093",
		"listener.security.protocol.map=INTERNAL:PLAINTEXT,EXTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT",
		"inter.broker.listener.name=INTERNAL",
	},
	"TLS": {
		"listeners=INTERNAL://0.0.0.0:9092,EXTERNAL://0.0.0.0:9094,CONTROLLER://0.0.0.0:9093,QUORUM://0.0.0.0:9095",
		"advertised.listeners=INTERNAL://kafka:9092,EXTERNAL://public:9094,CONTROLLER://kafka:9093,QUORUM://kafka:9095",
		"listener.security.protocol.map=INTERNAL:SSL,EXTERNAL:SSL,CONTROLLER:SSL,QUORUM:SSL",
		"controller.listener.names=CONTROLLER,QUORUM",
		"inter.broker.listener.name=INTERNAL",
		"ssl.keystore.location=kafka.p12",
	},
	"SASL": {
		"listeners=INTERNAL://:9092,EXTERNAL://:9094,CONTROLLER://:9093",
		"advertised.listeners=INTERNAL://kafka:9092,EXTERNAL://public:9094",
		"listener.security.protocol.map=INTERNAL:SASL_PLAINTEXT,EXTERNAL:SASL_SSL,CONTROLLER:SASL_PLAINTEXT",
		"inter.broker.listener.name=INTERNAL",
		"sasl.enabled.mechanisms=PLAIN",
		"sasl.mechanism.inter.broker.protocol=PLAIN",
	},
	"SASL with the listener's own list": {
		"listeners=SASL_SSL://kafka:9092,CONTROLLER://kafka:9093",
		"advertised.listeners=SASL_SSL://kafka:9092",
		"listener.security.protocol.map=SASL_SSL:SASL_SSL,CONTROLLER:SSL",
		"security.inter.broker.protocol=SASL_SSL",
		"sasl.enabled.mechanisms=GSSAPI",
		"listener.name.sasl_ssl.sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN",
		"sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512",
	},
}

// healthyFiles returns Kafka's shipped files, and each layout in each role, for a static and a dynamic quorum.
func healthyFiles() map[string]lines {
	files := map[string]lines{
		"shipped server": linesOf(shipped.Server), "shipped static server": linesOf(shipped.StaticServer),
		"shipped broker": linesOf(shipped.Broker), "shipped controller": linesOf(shipped.Controller),
	}
	quorums := map[string]string{
		"static": threeVoters, "dynamic": "controller.quorum.bootstrap.servers=kafka:9093,kafka2:9093,kafka3:9093",
	}
	isOfController := regexp.MustCompile(`^(CONTROLLER|QUORUM):`).MatchString
	for name, layout := range layouts {
		for kind, quorum := range quorums {
			node := shipped.File{"process.roles=broker,controller", "node.id=1", "controller.listener.names=CONTROLLER", quorum}
			combined := linesOf(node.With(layout...))
			broker := combined.with("process.roles", "broker").with("node.id", "4")
			controller := combined.with("process.roles", "controller")
			for _, key := range []string{"listeners", "advertised.listeners"} {
				broker = broker.without(key, isOfController)
				controller = controller.without(key, func(entry string) bool { return !isOfController(entry) })
			}
			for role, f := range map[string]lines{"combined": combined, "broker": broker, "controller": controller} {
				files[fmt.Sprintf("%s, %s %s", name, kind, role)] = f
			}
		}
	}
	return files
}

// slipsOf returns f with each single slip, by its name.
func slipsOf(f lines) map[string]lines {
	slips := map[string]lines{}
	for key, value := range f {
		if !regexp.MustCompile(`listener|roles|quorum|broker|mechanism`).MatchString(key) {
			continue
		}
		if key != "process.roles" && !strings.Contains(key, "quorum") { // no file shows what those would be
			slips[key+": no line"] = f.with(key, "")
		}
		for slip, changed := range map[string]string{
			"double quotes":    `"` + value + `"`,
			"single quotes":    "'" + value + "'",
			"a comment":        value + " # don't change this",
			"blanks":           strings.ReplaceAll(value, ",", " "),
			"semicolons":       strings.ReplaceAll(value, ",", ";"),
			"a last semicolon": value + ";",
			"one semicolon":    strings.Replace(value, ",", "; ", 1),
			"0.0.0.0":          regexp.MustCompile(`://\w*:`).ReplaceAllString(value, "://0.0.0.0:"),
		} {
			slips[key+": "+slip] = f.with(key, changed)
		}
		slips[key+": a longer key"] = f.with(key, "").with(key+"s", value)
		slips[key+": a shorter key"] = f.with(key, "").with(key[:len(key)-1], value)
		if slices.Contains(namingKeys, key) {
			maps.Copy(slips, slipsOfNames(f, key))
		}
	}
	if voters := f["controller.quorum.voters"]; voters != "" && f["process.roles"] == "broker" {
		slips["a voter's id"] = f.with("node.id", "1")
		slips["a broker among the voters"] = f.with("controller.quorum.voters", voters+",4@kafka:9092")
	} else if voters != "" {
		slips["an id that the voters lack"] = f.with("node.id", "7")
		slips["voters without this node"] = f.with("controller.quorum.voters", "2@kafka2:9093,3@kafka3:9093")
	}
	return slips
}

// namingKeys are the five settings of the listeners.
var namingKeys = []string{"listeners", "advertised.listeners", "listener.security.protocol.map",
	"controller.listener.names", "inter.broker.listener.name"}

// slipsOfNames returns f with each slip in one entry of key.
func slipsOfNames(f lines, key string) map[string]lines {
	slips := map[string]lines{}
	entries := strings.Split(f[key], ",")
	for i, entry := range entries {
		name := nameOf(entry)
		rest := entry[len(name):]
		for slip, changed := range map[string][]string{
			"a letter too few":  {name[:1] + name[2:] + rest},
			"a letter too many": {name + "S" + rest},
			"swapped letters":   {name[:1] + name[2:3] + name[1:2] + name[3:] + rest},
			"lower case":        {strings.ToLower(name) + rest},
			"no entry":          nil,
		} {
			value := strings.Join(slices.Concat(entries[:i], changed, entries[i+1:]), ",")
			if value != "" { // which is the slip "no line"
				slips[fmt.Sprintf("%s: %s for %s", key, slip, name)] = f.with(key, value)
			}
		}
		isIts := func(entry string) bool { return nameOf(entry) == name }
		if unbound := f.without("listeners", isIts); len(entries) > 1 && key == "advertised.listeners" {
			slips["only advertised: "+name] = unbound.without("listener.security.protocol.map", isIts)
		}
	}
	return slips
}

// hopeless has the slips after which no fix can work at the first try, as patterns of "file / slip", with the reasons.
var hopeless = map[string]string{
	`^TLS, .* controller / controller.listener.names: no entry`: "a broker's listener that is left on a controller " +
		"looks the same, and must not become a controller listener",
	`^TLS, .* / controller.listener.names: no line`: "no other line says which listeners are the controllers'",
	`/ inter.broker.listener.name: no line`:         "only the other brokers know which of two listeners they use",
	`own list, .* / sasl.mechanism.inter.broker.protocol: no line`: "only the other brokers know which of two " +
		"mechanisms they use",
	`/ listener.name.*: no line`: "no other line shows that the listener had mechanisms of its own",
}

func TestFirstFixOfEachSlipWorks(t *testing.T) {
	forms := []form{sortedFile, reversedFile, environment}
	refused, excused := 0, map[string]int{}
	for fileName, healthy := range healthyFiles() {
		if testing.Short() && strings.Contains(fileName, "dynamic") {
			continue
		}
		for slipName, broken := range slipsOf(healthy) {
			for _, form := range forms[:tier.Count(1, len(forms))] {
				o := operator{t: t, healthy: healthy, form: form}
				if _, err := o.parse(broken); err == nil {
					continue
				}
				refused++
				name, failure := fileName+" / "+slipName, o.repair(broken)
				if pattern := patternOf(name); failure != nil && pattern != "" {
					excused[pattern]++
				} else if failure != nil {
					t.Errorf("%s (%s): %v", name, form, failure)
				}
			}
		}
	}
	t.Logf("%d slips were refused", refused)
	for pattern, reason := range hopeless {
		t.Logf("%d cannot work, because %s", excused[pattern], reason)
		if excused[pattern] == 0 {
			t.Errorf("no slip of %q fails", pattern)
		}
	}
}

// patternOf returns the key of hopeless that matches the name of a case, or "".
func patternOf(name string) string {
	for _, pattern := range slices.Sorted(maps.Keys(hopeless)) {
		if regexp.MustCompile(pattern).MatchString(name) {
			return pattern
		}
	}
	return ""
}
