package autoformat

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	authorizerClass = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	withAuthorizer  = "authorizer.class.name=" + authorizerClass
	withoutDeletion = "delete.topic.enable=false"
)

// Unless a case changes that, the cluster has no topic, and the leader's file has neither line.
func TestEmptyBrokerWaitsForItsProtections(t *testing.T) {
	const (
		both     = withAuthorizer + "\n" + withoutDeletion
		describe = kmsg.DescribeConfigs
		passes   = "passes$"
	)
	nothing := func(*machine, *settingsLeader) {}
	protect := func(_ *machine, l *settingsLeader) {
		l.file = map[string]*string{"delete.topic.enable": new("false"), "authorizer.class.name": new(authorizerClass)}
	}
	loseAll := func(_ *machine, l *settingsLeader) {
		l.before = func(q kmsg.Request) bool { return q.Key() != describe.Int16() }
	}
	for _, c := range []struct {
		name, lines string
		change      func(*machine, *settingsLeader)
		want        string
	}{
		{"no deletion", withoutDeletion, nothing, waitsFor + `the controllers to get delete.topic.enable.*\(F line 7\)` +
			".*on all controllers, set " + withoutDeletion + "\n.*remove the setting"},
		{"in upper case", "delete.topic.enable = FALSE ", nothing, waitsFor + "the controllers to get delete"},
		{"an authorizer", withAuthorizer, nothing, waitsFor + "the controllers to get authorizer.class.name" +
			".*on all controllers, set " + withAuthorizer + "\n.*super.users"},
		{"both", both, nothing, waitsFor + "the controllers to get authorizer.class.name and delete.topic.enable"},
		{"a combined node", both + "\nprocess.roles=broker,controller\nlisteners=PLAINTEXT://n1:9092,C://n1:9093", nothing,
			waitsFor + "the controllers to get "},
		{"the leader gets both during the wait", both, func(m *machine, l *settingsLeader) {
			l.after = once(describe, func() bool {
				protect(m, l)
				return true
			})
		}, passes},
		{"a lost request", both, func(_ *machine, l *settingsLeader) { l.before = once(describe, drop) },
			waitsFor + "the controllers to get "},
		{"all requests are lost", both, loseAll, waitsFor + "the leader to show its "},

		{"a topic", both, func(_ *machine, l *settingsLeader) { l.append(firstTopic) },
			"passes\n[^\n]*lacks this broker's authorizer.class.name .* and delete.topic.enable .*super.users[^\n]*$"},
		{"a topic, and all requests are lost", both, func(m *machine, l *settingsLeader) {
			l.append(firstTopic)
			loseAll(m, l)
		}, "passes\ncannot see whether the controllers have [^\n]*$"},

		{"the leader has both", both, protect, passes},
		{"the leader has a plugin's authorizer", withAuthorizer, func(_ *machine, l *settingsLeader) {
			l.file["authorizer.class.name"] = new("com.example.Authorizer")
		}, passes},
		{"hidden values", both, func(_ *machine, l *settingsLeader) { clear(l.file) }, passes},
		{"no permission", both, func(_ *machine, l *settingsLeader) { l.denied = []kmsg.Key{describe} }, passes},
		{"the leader does not serve the request", both, func(m *machine, _ *settingsLeader) { m.startLeader() }, passes},

		// The broker sends no request in these cases, so it does not notice that it would be lost.
		{"neither line", "", loseAll, passes},
		{"deletion is enabled", "delete.topic.enable=true", loseAll, passes},
		{"a plugin's authorizer", "authorizer.class.name=com.example.Authorizer", loseAll, passes},
		{"an unresolved reference", "authorizer.class.name=${vault:a:b}", loseAll, passes},
		{"a controller", both + "\nprocess.roles=controller\nlisteners=C://n1:9093", func(m *machine, l *settingsLeader) {
			l.voters = dynamicVoters(2, 3)
			loseAll(m, l)
		}, passes},
		{"a formatted broker", both, func(m *machine, _ *settingsLeader) { m.format() }, passes},
	} {
		for way, join := range waysToJoin {
			runOnFakeTime(t, c.name+"/"+way, func(t *testing.T) {
				m := newMachine(t, "broker", c.lines)
				c.change(m, m.startSettingsLeader())
				matches(t, join(m), c.want)
			})
		}
	}
}

func TestAdviceKeepsTheAuthorizer(t *testing.T) {
	for name, lines := range map[string]string{"alone": withAuthorizer, "both": withAuthorizer + "\n" + withoutDeletion} {
		runOnFakeTime(t, name, func(t *testing.T) {
			m := newMachine(t, "broker", lines)
			m.startSettingsLeader()
			text := waysToJoin["auto"](m)
			if !strings.Contains(text, withAuthorizer) || strings.Contains(text, "remove") {
				t.Error(text)
			}
		})
	}
}

// This broker asks the leader because of its lost disk.
func TestFormattedBrokerIgnoresTheLeadersProtections(t *testing.T) {
	for way, join := range waysToJoin {
		runOnFakeTime(t, way, func(t *testing.T) {
			b := newUsedBroker(t, "broker")
			b.set(withAuthorizer, withoutDeletion)
			b.remove("d2")
			b.startSettingsLeader()
			matches(t, join(b.machine), "passes$")
		})
	}
}
