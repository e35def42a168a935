package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/cli"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/nodetest"
	"kstorage/internal/testing/tier"
)

// quorum is three controllers, one of them active. group.version is at level 1 until an update.
type quorum struct {
	nodes   map[int32]*nodetest.Fake
	leader  atomic.Int32
	level   [4]atomic.Int32 // of group.version, by node
	refuse  atomic.Int32    // how many updates get NOT_CONTROLLER
	unnamed atomic.Bool     // no node knows the leader
	brokers bool
	lag     map[int32]*atomic.Int32 // nodes that see an update only after so many questions, and their level then
	late    atomic.Int32
	silent  map[int32]*atomic.Int32 // nodes that say what they serve only so often
	ctx     context.Context         // of the test
	dial    wire.DialFunc           // nil: TCP
}

func startQuorum(t *testing.T) *quorum { return newQuorum(t, nodetest.StartFake) }

// onFakeTime runs a test with a quorum in memory, where a timeout passes at once. The test must use q.call and q.line.
func onFakeTime(t *testing.T, test func(t *testing.T, q *quorum)) {
	synctest.Test(t, func(t *testing.T) {
		var network nodetest.Network
		q := newQuorum(t, network.StartFake)
		q.dial = network.Dial
		test(t, q)
	})
}

func newQuorum(t *testing.T, start func(testing.TB, *nodetest.Fake) *nodetest.Fake) *quorum {
	q := &quorum{nodes: map[int32]*nodetest.Fake{}, lag: map[int32]*atomic.Int32{},
		silent: map[int32]*atomic.Int32{}, ctx: t.Context()}
	q.leader.Store(2)
	for id := int32(1); id <= 3; id++ {
		q.level[id].Store(1)
		q.nodes[id] = start(t, &nodetest.Fake{Respond: func(r kmsg.Request) kmsg.Response { return q.respond(id, r) }})
	}
	return q
}

// call runs the program in the network of the quorum.
func (q *quorum) call(env map[string]string, args ...string) outcome {
	w := cli.Machine()
	w.CalledAs = program
	w.Dial = q.dial
	return callIn(w, env, args...)
}

// line is call with all arguments in one string.
func (q *quorum) line(format string, args ...any) outcome {
	return q.call(nil, strings.Fields(fmt.Sprintf(format, args...))...)
}

func (q *quorum) addresses(ids ...int32) string {
	var out []string
	for _, id := range ids {
		out = append(out, q.nodes[id].Address())
	}
	return strings.Join(out, ",")
}

func (q *quorum) respond(id int32, r kmsg.Request) kmsg.Response {
	switch r := r.(type) {
	case *kmsg.ApiVersionsRequest:
		if left := q.silent[id]; left != nil && left.Add(-1) < 0 {
			<-q.ctx.Done()
			return nil
		}
		if lag := q.lag[id]; lag != nil && lag.Add(-1) == 0 {
			q.level[id].Store(q.late.Load())
		}
		return nodetest.VersionsResponse(!q.brokers, map[string][3]int16{"group.version": {0, 9, int16(q.level[id].Load())}})
	case *kmsg.DescribeClusterRequest:
		ports := map[int32]int32{}
		for other, n := range q.nodes {
			ports[other] = n.Port()
		}
		leader := q.leader.Load()
		if q.unnamed.Load() {
			leader = -1
		}
		return nodetest.ClusterResponse(leader, ports)
	case *kmsg.MetadataRequest:
		return r.ResponseKind()
	case *kmsg.UpdateFeaturesRequest:
		out := kmsg.NewPtrUpdateFeaturesResponse()
		out.ErrorMessage = kmsg.StringPtr("")
		isStandby := !q.brokers && id != q.leader.Load()
		if q.refuse.Add(-1) >= 0 || isStandby {
			out.ErrorCode = kerr.NotController.Code
			return out
		}
		for other := range q.nodes {
			if level := int32(r.FeatureUpdates[0].MaxVersionLevel); !r.ValidateOnly && q.lag[other] == nil {
				q.level[other].Store(level)
			}
		}
		return out
	}
	return nil
}

func TestControllers(t *testing.T) {
	q := startQuorum(t)
	dead := nodetest.DeadAddress(t)
	got := line("--bootstrap-controller %s,%s upgrade --feature group.version=2", dead, q.addresses(1, 3))
	if got.exit != 0 || got.stdout != "group.version was upgraded to 2.\n" || got.stderr != "" {
		t.Errorf("%+v", got)
	}
	if len(q.nodes[2].Requests(kmsg.UpdateFeatures)) != 1 || len(q.nodes[1].Requests(kmsg.UpdateFeatures)) != 0 ||
		len(q.nodes[3].Requests(kmsg.UpdateFeatures)) != 0 {
		t.Error("the update did not go to the active controller alone")
	}
	r := q.nodes[1].Requests(kmsg.DescribeCluster)[0].(*kmsg.DescribeClusterRequest)
	if r.EndpointType != 2 {
		t.Errorf("endpoint type %d", r.EndpointType)
	}
	for _, n := range q.nodes {
		if n.Requests(kmsg.Metadata) != nil || n.Requests(kmsg.GetTelemetrySubscriptions) != nil {
			t.Error("more was asked for than was meant")
		}
	}
}

func TestAddressWithoutVerdictIsNoObstacle(t *testing.T) {
	onFakeTime(t, func(t *testing.T, q *quorum) {
		q.silent[1] = new(atomic.Int32)
		q.nodes[3].Respond = func(r kmsg.Request) kmsg.Response {
			if r.Key() == kmsg.DescribeCluster.Int16() {
				return &kmsg.DescribeClusterResponse{ErrorCode: kerr.ClusterAuthorizationFailed.Code}
			}
			return q.respond(3, r)
		}
		got := q.line("--bootstrap-controller %s upgrade --feature group.version=2 --timeout 2s", q.addresses(1, 2, 3))
		if got.exit != 0 || got.stderr != "" {
			t.Errorf("%+v", got)
		}
	})
}

// enough is a --timeout that passes on fake time.
const enough = 10 * time.Second

// noSecondTry is a client configuration whose backoff takes all of the timeout.
const noSecondTry = "retry.backoff.ms=60000\nretry.backoff.max.ms=60000\n"

// once returns a file with noSecondTry.
func once(t *testing.T) string {
	path := filepath.Join(t.TempDir(), "once.properties")
	must(t, os.WriteFile(path, []byte(noSecondTry), 0o600))
	return path
}

// While the quorum elects a leader, the command waits.
func TestNoController(t *testing.T) {
	q := startQuorum(t)
	q.refuse.Store(2)
	got := line("--bootstrap-controller %s upgrade --feature group.version=2", q.addresses(1))
	if got.exit != 0 || got.stdout != "group.version was upgraded to 2.\n" {
		t.Errorf("%+v", got)
	}
	q.unnamed.Store(true)
	for _, command := range []string{"describe", "upgrade --feature group.version=2"} {
		got = line("--bootstrap-controller %s --command-config %s %s", q.addresses(1), once(t), command)
		if got.exit != 1 || !strings.Contains(got.stderr, "within ") ||
			!strings.Contains(got.stderr, q.addresses(1)+" knows no active controller") ||
			!strings.Contains(got.stderr, "--timeout") {
			t.Errorf("%+v", got)
		}
	}
}

func TestNodeID(t *testing.T) {
	for _, brokers := range []bool{false, true} {
		q := startQuorum(t)
		q.brokers = brokers
		q.level[3].Store(7)
		option := map[bool]string{false: "--bootstrap-controller", true: "--bootstrap-server"}[brokers]
		got := line("%s %s describe --node-id 3", option, q.addresses(1))
		if got.exit != 0 || !strings.Contains(got.stdout, "FinalizedVersionLevel: 7 ") {
			t.Errorf("%+v", got)
		}
		got = line("%s %s describe --node-id 9", option, q.addresses(1))
		if got.exit != 1 || got.stdout != "" || !strings.Contains(got.stderr, "there is no node 9") ||
			!strings.Contains(got.stderr, "3 at "+q.addresses(3)) {
			t.Errorf("%+v", got)
		}
	}
}

func TestWait(t *testing.T) {
	for _, option := range []string{"--bootstrap-controller", "--bootstrap-server"} {
		t.Run(option, func(t *testing.T) {
			onFakeTime(t, func(t *testing.T, q *quorum) {
				q.brokers = option == "--bootstrap-server"
				q.lag[3] = new(atomic.Int32)
				q.lag[3].Store(5)
				q.late.Store(2)
				got := q.line("%s %s upgrade --feature group.version=2 --wait", option, q.addresses(1))
				kind := map[string]string{"--bootstrap-server": "broker", "--bootstrap-controller": "controller"}[option]
				want := "group.version was upgraded to 2.\nReported by every " + kind + ": 1 at " + q.addresses(1) + ", 2 at " +
					q.addresses(2) + ", 3 at " + q.addresses(3) + ".\n"
				if got.exit != 0 || got.stdout != want {
					t.Errorf("%+v", got)
				}
				got = q.line("%s %s upgrade --feature group.version=3 --wait --timeout %v", option,
					q.addresses(1), enough)
				if got.exit != 1 || got.stdout != "group.version was upgraded to 3.\n" ||
					!strings.Contains(got.stderr, "node 3 at "+q.addresses(3)+" reports group.version=2") ||
					strings.Contains(got.stderr, "node 2") {
					t.Errorf("%+v", got)
				}
				got = q.line("%s %s upgrade --feature group.version=3 --wait --dry-run", option, q.addresses(1))
				if got.exit != 1 || got.stdout != "" || !strings.Contains(got.stderr, "--dry-run") {
					t.Errorf("%+v", got)
				}
				got = q.call(map[string]string{"KFEATURES_WAIT": "true"},
					strings.Fields(option+" "+q.addresses(1)+" upgrade --feature group.version=3 --dry-run")...)
				if got.exit != 0 || got.stdout != "group.version can be upgraded to 3.\n" {
					t.Errorf("%+v", got)
				}
			})
		})
	}
}

// If the timeout interrupts a query, the error has the result of the previous one.
func TestWaitCutShort(t *testing.T) {
	onFakeTime(t, func(t *testing.T, q *quorum) {
		q.lag[3], q.silent[3] = new(atomic.Int32), new(atomic.Int32)
		q.silent[3].Store(2)
		got := q.line("--bootstrap-controller %s upgrade --feature group.version=2 --wait --timeout %v",
			q.addresses(1), enough)
		want := "last error: node 3 at " + q.addresses(3) + " reports group.version=1\n"
		if got.exit != 1 || !strings.Contains(got.stderr, want) || q.silent[3].Load() >= 0 {
			t.Errorf("%+v", got)
		}
	})
}

func TestJSON(t *testing.T) {
	q := startQuorum(t)
	decode := func(text string) map[string]any {
		t.Helper()
		var out map[string]any
		if err := json.Unmarshal([]byte(text), &out); err != nil || out["version"] != 1.0 {
			t.Errorf("%v in %s", err, text)
		}
		return out
	}
	got := line("--bootstrap-controller %s describe --json", q.addresses(1))
	d := decode(got.stdout)
	f := d["features"].([]any)[0].(map[string]any)
	if got.exit != 0 || got.stderr != "" || d["epoch"] != 7.0 || f["name"] != "group.version" ||
		f["supportedMaxVersion"] != 9.0 || f["finalizedVersionLevel"] != 1.0 {
		t.Errorf("%+v", got)
	}
	got = line("--bootstrap-controller %s upgrade --feature group.version=2 --wait --json", q.addresses(1))
	d = decode(got.stdout)
	if got.exit != 0 || got.stderr != "" || d["operation"] != "upgrade" || len(d["reportedBy"].([]any)) != 3 {
		t.Errorf("%+v", got)
	}
	got = line("--bootstrap-controller %s --command-config %s upgrade --metadata 4.0 --json",
		nodetest.DeadAddress(t), once(t))
	d = decode(got.stdout)
	f = d["features"].([]any)[0].(map[string]any)
	if got.exit != 1 || !strings.HasPrefix(f["error"].(string), "Timed out waiting") || len(d["warnings"].([]any)) != 1 ||
		len(decode(got.stderr)["errors"].([]any)) != 2 {
		t.Errorf("%+v", got)
	}
	got = line("describe --json --bootstrap-server x:1")
	if got.exit != 1 || got.stdout != "" || len(decode(got.stderr)["errors"].([]any)) != 1 {
		t.Errorf("%+v", got)
	}
}

// A wrong address is reported within seconds, not after the timeout of a minute, and named.
func TestAddresses(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	q := startQuorum(t)
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { silent.Close() })
	closing := nodetest.StartFake(t, &nodetest.Fake{Respond: func(kmsg.Request) kmsg.Response { return nil }})
	config := filepath.Join(t.TempDir(), "client.properties")
	must(t, os.WriteFile(config, []byte("request.timeout.ms=300\n"), 0o600))
	tests := []struct {
		name, address string
		want          string
	}{
		{"a dead port", nodetest.DeadAddress(t), "connection refused"},
		{"no such host", "no-such-host.invalid:9092", "no-such-host.invalid:9092: "},
		{"no node responds", silent.Addr().String(), "no response in time"},
		{"a connection that is closed", closing.Address(), "the connection was closed without a response"},
		{"a controller for a broker", q.addresses(1), "pass its address with --bootstrap-controller"},
		{"no port", "localhost", "host:port"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			args := "--bootstrap-server " + tt.address + " describe"
			if tt.address == silent.Addr().String() { // the others may take their time on a busy machine
				args = "--command-config " + config + " " + args
			}
			got := line("%s", args)
			if got.exit != 1 || got.stdout != "" || !strings.Contains(got.stderr, tt.want) ||
				!strings.Contains(got.stderr, tt.address) || got.took > 40*time.Second {
				t.Errorf("%+v", got)
			}
			if strings.Contains(got.stderr, "unable to") || strings.Contains(got.stderr, "kgo") {
				t.Errorf("words of a library: %s", got.stderr)
			}
		})
	}
}

// A node that hangs does not use up the time of the others, neither of the next addresses nor of those that --wait
// asks.
func TestNodeThatHangs(t *testing.T) {
	onFakeTime(t, func(t *testing.T, q *quorum) {
		release := make(chan struct{})
		t.Cleanup(func() { close(release) })
		q.nodes[1].Respond = func(kmsg.Request) kmsg.Response { <-release; return nil }
		got := q.line("--bootstrap-controller %s describe --timeout %v", q.addresses(1, 2), enough)
		if got.exit != 0 {
			t.Errorf("%+v", got)
		}
		got = q.line("--bootstrap-controller %s upgrade --feature group.version=2 --wait --timeout %v",
			q.addresses(2), enough)
		if got.exit != 1 || got.stdout != "group.version was upgraded to 2.\n" ||
			!strings.Contains(got.stderr, "node 1 at ") || strings.Contains(got.stderr, "node 2") ||
			strings.Contains(got.stderr, "node 3") {
			t.Errorf("%+v", got)
		}
	})
}

// If a response is lost, the request is repeated, because an update is idempotent.
func TestLostResponse(t *testing.T) {
	onFakeTime(t, func(t *testing.T, q *quorum) {
		var lost atomic.Bool
		respond := q.nodes[2].Respond
		q.nodes[2].Respond = func(r kmsg.Request) kmsg.Response {
			a := respond(r)
			if r.Key() == kmsg.UpdateFeatures.Int16() && !lost.Swap(true) {
				return nil
			}
			return a
		}
		got := q.line("--bootstrap-controller %s upgrade --feature group.version=2", q.addresses(2))
		if got.exit != 0 || got.stdout != "group.version was upgraded to 2.\n" {
			t.Errorf("%+v", got)
		}
		q.refuse.Store(1000) // its record may be there, and win over the loss of the leadership
		for option, warns := range map[string]bool{"": true, " --dry-run": false} {
			got = q.line("--bootstrap-controller %s upgrade --feature group.version=3%s --timeout %v",
				q.addresses(2), option, enough)
			if got.exit != 1 || strings.Contains(got.stderr, "may have been made anyway") != warns {
				t.Errorf("%+v", got)
			}
		}
	})
}

// Version 1 of the response has a result for each feature.
func TestResultsByFeature(t *testing.T) {
	n := nodetest.StartFake(t, &nodetest.Fake{})
	n.Respond = func(r kmsg.Request) kmsg.Response {
		switch r.(type) {
		case *kmsg.DescribeClusterRequest:
			return nodetest.ClusterResponse(1, nil)
		case *kmsg.ApiVersionsRequest:
			versions := nodetest.VersionsResponse(false, nil)
			for i := range versions.ApiKeys {
				versions.ApiKeys[i].MaxVersion = min(versions.ApiKeys[i].MaxVersion, 1)
			}
			return versions
		}
		out := kmsg.NewPtrUpdateFeaturesResponse()
		out.Results = []kmsg.UpdateFeaturesResponseResult{
			{Feature: "b", ErrorCode: kerr.InvalidUpdateVersion.Code, ErrorMessage: kmsg.StringPtr("No.")},
			{Feature: "a"},
		}
		return out
	}
	got := line("--bootstrap-server %s downgrade --feature b=0 --feature a=1", n.Address())
	want := "a was downgraded to 1.\nCould not downgrade b to 0. No.\n"
	if got.exit != 1 || got.stdout != want || got.stderr != "1 out of 2 operation(s) failed.\n" {
		t.Errorf("%+v", got)
	}
}

// A node that only knows the request from before KRaft would carry out a dry run.
func TestOldUpdateFeatures(t *testing.T) {
	n := nodetest.StartFake(t, &nodetest.Fake{})
	n.Respond = func(r kmsg.Request) kmsg.Response {
		if r.Key() == kmsg.DescribeCluster.Int16() {
			return nodetest.ClusterResponse(1, nil)
		}
		versions := nodetest.VersionsResponse(false, nil)
		for i := range versions.ApiKeys {
			versions.ApiKeys[i].MaxVersion = 0
		}
		return versions
	}
	got := line("--bootstrap-server %s upgrade --feature a=1 --dry-run", n.Address())
	if got.exit != 1 || n.Requests(kmsg.UpdateFeatures) != nil || !strings.Contains(got.stderr, "before KRaft") {
		t.Errorf("%+v", got)
	}
}

// No variable decides what a command changes.
func TestEnvironment(t *testing.T) {
	q := startQuorum(t)
	env := map[string]string{
		"KFEATURES_BOOTSTRAP_CONTROLLER": q.addresses(1), "KFEATURES_FEATURE": "group.version=2", "KFEATURES_METADATA": "4.0",
		"KFEATURES_RELEASE_VERSION": "4.0", "KFEATURES_UNSAFE": "true", "KFEATURES_JSON": "false",
	}
	for _, command := range []string{"upgrade", "downgrade", "disable", "feature-dependencies"} {
		if got := call(env, command); got.exit != 1 || got.stdout != "" || !strings.Contains(got.stderr, "--feature") {
			t.Errorf("%s: %+v", command, got)
		}
	}
	if got := call(env, "downgrade", "--feature", "group.version=0"); got.exit != 0 ||
		q.nodes[2].Requests(kmsg.UpdateFeatures)[0].(*kmsg.UpdateFeaturesRequest).FeatureUpdates[0].UpgradeType != 2 {
		t.Errorf("%+v", got)
	}
	if got := call(env, "version-mapping"); got.exit != 0 ||
		!strings.HasPrefix(got.stdout, "metadata.version=25 (4.0)\n") {
		t.Errorf("%+v", got)
	}
	// An option turns off the variable of the option that it excludes.
	if got := call(env, "--bootstrap-server", q.addresses(1),
		"describe"); !strings.Contains(got.stderr, "is a controller") {
		t.Errorf("%+v", got)
	}
}
