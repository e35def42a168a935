//go:build interop && linux

package examples

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"kstorage/internal/testing/cluster"
	"kstorage/interop/examples/recipes"
	"kstorage/interop/sweep"
)

// requireVoters checks the output of kstorage status: these nodes are up, and no others are voters.
func requireVoters(t *testing.T, status string, ids ...string) {
	t.Helper()
	lastTable := status[max(strings.LastIndex(status, "\nNODE "), 0):]
	var got []string
	for _, row := range regexp.MustCompile(`(?m)^(\d+) +voter +(\w+)`).FindAllStringSubmatch(lastTable, -1) {
		got = append(got, strings.TrimSuffix(strings.Join(row[1:], " "), " up"))
	}
	slices.Sort(got)
	if !slices.Equal(got, ids) {
		t.Fatalf("the voters are %q, want %q:\n%s", got, ids, status)
	}
}

func TestKubernetes(t *testing.T) {
	if ranInNamespaces(t) {
		return
	}
	k := newKubernetes(newHost(t))
	install := k.blocks("Start a cluster")[0]
	replace := k.blocks("Replace a volume")[0]
	client := newTraffic(k.site, "broker:9092", kgo.Dialer(k.dialAsPod))

	// A controller that waits for an unscheduled peer is alive, but not ready.
	k.pending = []string{"controller-2"}
	k.sh("kubectl apply -f kubernetes.yaml")
	p := k.pods["controller-0"]
	k.must(cluster.Until("the container starts", func() bool { return p.main.Load() != nil }))
	k.must(p.main.Load().process.Await(regexp.MustCompile("controller-1.controller:9093 is empty")))
	probes := p.spec.Containers[0]
	k.must(p.main.Load().await(func() error { return probes.LivenessProbe.check(p.ip) }))
	if probes.ReadinessProbe.check(p.ip) == nil {
		t.Fatal("controller-0 is ready without a cluster")
	}
	k.pending = nil
	k.sh(install)
	k.must(k.awaitReady(""))
	client.check("first")
	client.requireDefaults(3, "2")

	k.sh(install)
	requireVoters(t, k.sh(replace), "0", "1", "2")
	client.check("after a lost controller volume")

	k.sh(strings.ReplaceAll(replace, "controller-0", "broker-0"))
	k.must(k.awaitReady(""))
	client.check("after a lost broker volume")

	k.restartWithoutTopicID()
	k.correctMistypedSetting()

	scale := k.blocks("Scale the controllers")
	for range 2 { // the second time, the node ids have been used before
		k.edit("kubernetes.yaml", "replicas: 3", "replicas: 5")
		requireVoters(t, k.sh(scale[0]), "0", "1", "2", "3", "4")
		k.edit("kubernetes.yaml", "replicas: 5", "replicas: 3")
		k.sh(scale[1])
		requireVoters(t, k.sh("kubectl exec controller-0 -- kstorage status --partitions --wait"), "0", "1", "2")
		for _, id := range []string{"3", "4"} {
			var out strings.Builder
			err := k.run(strings.Fields("exec controller-0 -- kstorage unregister --dry-run "+id), nil, combined(&out))
			if err == nil || !strings.Contains(out.String(), "not registered") {
				t.Fatalf("controller %s is still registered: %v\n%s", id, err, &out)
			}
		}
	}
	k.edit("kubernetes.yaml", "replicas: 3 # Kafka", "replicas: 4 # Kafka")
	k.sh(strings.Replace(install, "=3", "=4", 1))
	k.edit("kubernetes.yaml", "replicas: 4", "replicas: 3")
	k.sh(install + k.blocks("Scale the brokers")[0])
	client.check("after scaling")

	// All pods get new addresses, and one controller comes back without its volume.
	k.killAll()
	k.sh("kubectl delete pvc data-controller-2")
	k.sh(install)
	requireVoters(t, k.sh("kubectl exec controller-0 -- kstorage status --voters 3 --partitions --wait --timeout 3m"),
		"0", "1", "2")
	client.check("after a crash of everything")
}

// correctMistypedSetting runs the update loop with a setting on which controller-0 crashes, and again without it.
func (k *kubernetes) correctMistypedSetting() {
	const right, mistyped = `REPLICATION_FACTOR, value: "3"`, `REPLICATION_FACTOR, value: three`
	loop := k.blocks("Update the pods")[0]
	k.edit("kubernetes.yaml", right, mistyped)
	k.allowCrashes = true
	out, _ := k.try(recipes.Pasted(loop))
	k.allowCrashes = false
	if !strings.Contains(out, "controller-0 has crashed") || !strings.HasSuffix(out, recipes.Failed) {
		k.Fatalf("the loop does not fail for controller-0:\n%s", out)
	}

	k.edit("kubernetes.yaml", mistyped, right)
	k.sh(recipes.ForPods(loop, "controller-0=0")) // TestKubernetesUpdate has time for all pods
	requireVoters(k.T, k.sh("kubectl exec controller-0 -- kstorage status --partitions --wait"), "0", "1", "2")
}

var expiredSession = regexp.MustCompile(`Broker fenced.*session`)

// Each new pod has a new address, and the JVMs of the brokers cache the old one for 30 seconds.
func TestKubernetesUpdate(t *testing.T) {
	sweep.Only(t)
	if ranInNamespaces(t) {
		return
	}
	k := newKubernetes(newHost(t))
	client := newTraffic(k.site, "broker:9092", kgo.Dialer(k.dialAsPod))
	k.sh(k.blocks("Start a cluster")[0])
	client.check("first")
	client.requireDefaults(3, "2")

	before := maps.Clone(k.pods)
	k.delayReadiness = true
	k.sh(k.blocks("Update the pods")[0])
	for name, p := range before {
		if k.pods[name] == p {
			t.Errorf("%s was not replaced", name)
		}
	}
	requireVoters(t, k.sh("kubectl exec controller-0 -- kstorage status --partitions --wait"), "0", "1", "2")
	client.check("after the update")
	for _, p := range k.logs {
		if log, _ := p.Read(); expiredSession.Match(log) {
			t.Error(p.Fault("has fenced a running broker"))
		}
	}
}
