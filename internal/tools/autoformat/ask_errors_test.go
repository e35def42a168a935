package autoformat

import (
	"crypto/rand"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/problem"
)

// An ACL lets a controller join too, but such voters cannot elect a leader after all of them have stopped.
func TestAdviceForRefusedNode(t *testing.T) {
	const (
		superUsers = `.*\nlist the users of all controllers, [^\n]* super.users [^\n]* restart [^\n]*\n`
		acl        = `[^\n]* voter is down, an ACL [^\n]* have stopped\n[^\n]* permission [^\n]*\n[^\n]*ANONYMOUS`
	)
	for roles, want := range map[string]string{
		"controller":        superUsers + acl,
		"broker,controller": superUsers + `do the same on the brokers[^\n]*\n` + acl,
		"broker": `[^\n]*\n[^\n]*\ngive this node's user the \w+ permission on the cluster, ` +
			`or add it to super.users of the controllers[^\n]*\n[^\n]*ANONYMOUS`,
	} {
		runOnFakeTime(t, roles+" may not fetch", func(t *testing.T) {
			m := newMachine(t, roles)
			m.startLeader().refuse(kmsg.Fetch, 0, kerr.ClusterAuthorizationFailed)
			m.expect(m.online(), want)
		})
		runOnFakeTime(t, roles+" may only ask for the leader", func(t *testing.T) {
			m := newMachine(t, roles)
			m.startLeader().refuse(kmsg.FetchSnapshot, 0, kerr.ClusterAuthorizationFailed)
			m.expect(m.online(), want)
		})
		runOnFakeTime(t, roles+" may not ask for the id", func(t *testing.T) {
			m := newMachine(t, roles)
			m.startLeader().refuse(kmsg.DescribeCluster, 0, kerr.ClusterAuthorizationFailed)
			o := m.online()
			quorum := Quorum{Config: o.Config, Random: rand.Reader, Dial: o.Dial, Waits: func(*problem.Problem) {}}
			_, err := quorum.identify(t.Context(), time.Minute)
			text := textOf(Result{}, err)
			matches(t, text, want)
			matches(t, text, ".*ALTER .*pass --cluster-id")
		})
		if roles == "broker" {
			continue
		}
		runOnFakeTime(t, roles+" may not check the static voters", func(t *testing.T) {
			m := newMachine(t, roles, staticVoters)
			m.startLeader().refuse(kmsg.DescribeQuorum, 0, kerr.ClusterAuthorizationFailed)
			m.expect(m.online(), want)
		})
	}
}
