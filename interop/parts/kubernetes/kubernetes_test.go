//go:build parts && linux

// Package kubernetes gives examples/kubernetes.yaml and the commands of docs/kubernetes.md to a real control plane:
// etcd, an API server, a scheduler and a controller manager, through the real kubectl.
//
// No container runs. So these tests check which pods and claims Kubernetes creates, and where it puts them. Package
// interop/examples checks what the programs in those pods do.
package kubernetes

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"kstorage/interop/examples/recipes"
	"kstorage/interop/parts"
)

const manifest = "kubernetes.yaml"

var allPods = []string{"broker-0", "broker-1", "broker-2", "controller-0", "controller-1", "controller-2"}

func TestKubernetes(t *testing.T) {
	parts.Program(t, "kubectl", install)
	plane := startControlPlane(t)
	for _, test := range []struct {
		name    string
		workers int
		run     func(*site)
	}{
		{"two workers", 2, twoWorkers},
		{"scale", 3, scale},
		{"replace a volume", 3, replaceVolume},
		{"update", 3, update},
		{"drain", 3, drain},
		{"recover", 3, func(s *site) { recovery(s, 0, clientSide) }},
		{"recover another controller", 3, func(s *site) { recovery(s, 2, clientSide) }},
		{"recover with server-side apply", 3, func(s *site) { recovery(s, 1, serverSide) }},
		{"hold restarted brokers", 3, holdBrokers},
	} {
		// A failure may take minutes, and its output should stay at the end.
		if !t.Run(test.name, func(t *testing.T) { test.run(newSite(t, plane, test.workers)) }) {
			return
		}
	}
}

// The scheduler must not wait for a pod on the tainted machine before it gives a worker a second one.
func twoWorkers(s *site) {
	o := s.install()
	s.requireSpread(o, "controller", 1, 2)
	s.requireSpread(o, "broker", 1, 2)
}

func scale(s *site) {
	three := s.install()
	s.requireSpread(three, "controller", 1, 1, 1)
	s.requireSpread(three, "broker", 1, 1, 1)

	page := s.page.Blocks("Scale the controllers")
	s.edit(manifest, "replicas: 3", "replicas: 5")
	s.sh(page[0])
	five := s.awaitReady(5, 3)
	s.requireSpread(five, "controller", 1, 2, 2)

	s.sh(recipes.ForPods(s.page.ScaledLoop("5"), "controller-3=3 controller-4=4"))
	s.requireReplaced(five, s.awaitReady(5, 3), "controller-3", "controller-4")

	s.edit(manifest, "replicas: 5", "replicas: 3")
	s.sh(page[1])
	s.requireReplaced(five, s.awaitReady(3, 3), "controller-3", "controller-4", "data-controller-3", "data-controller-4")

	s.edit(manifest, "replicas: 3 # Kafka", "replicas: 4 # Kafka")
	s.sh("kubectl apply -f " + manifest)
	s.requireSpread(s.awaitReady(3, 4), "broker", 1, 1, 2)

	s.edit(manifest, "replicas: 4", "replicas: 3")
	s.sh("kubectl apply -f " + manifest)
	s.requireReplaced(three, s.awaitReady(3, 3))

	s.sh(s.page.Blocks("Stop the cluster")[0])
	s.awaitReady(0, 0)
	s.requireReplaced(three, s.install(), allPods...)
}

func replaceVolume(s *site) {
	before := s.install()
	for _, name := range []string{"controller-0", "broker-0"} {
		s.sh(strings.ReplaceAll(s.page.Blocks("Replace a volume")[0], "controller-0", name))
		after := s.awaitReady(3, 3)
		s.requireReplaced(before, after, name, "data-"+name)
		before = after
	}

	// No kubelet confirms the end of a pod whose machine is off.
	s.kubelet.abandoned.Store(before.pod("controller-0").Metadata.UID, true)
	s.sh(s.page.Amend(s.page.Blocks("Replace a volume")[0], "Replace a volume", "delete pod"))
	s.requireReplaced(before, s.awaitReady(3, 3), "controller-0", "data-controller-0")
}

func update(s *site) {
	before := s.install()
	s.edit(manifest, "memory: 256Mi", "memory: 512Mi")
	s.edit(manifest, "memory: 2Gi", "memory: 3Gi")
	s.sh("kubectl apply -f " + manifest)
	s.requireReplaced(before, s.awaitReady(3, 3))

	loop := s.page.Blocks("Update the pods")[0]
	s.edit(manifest, "storage: 10Gi", "storage: 11Gi")
	s.requireFailure(loop, "Forbidden")
	s.requireReplaced(before, s.awaitReady(3, 3))
	s.edit(manifest, "storage: 11Gi", "storage: 10Gi")

	s.edit(manifest, `value: "3"`, "value: "+mistyped.Value)
	s.requireFailure(strings.Replace(loop, "--timeout=30m", "--timeout=1s", 1), "failed: kubectl wait")
	crashing := s.await("controller-0 crashes", func(o objects) bool {
		return o.pod("controller-0").condition("Ready").Status == "False"
	})
	s.requireReplaced(before, crashing, "controller-0")
	s.edit(manifest, "value: "+mistyped.Value, `value: "3"`)

	if out := s.sh(loop); strings.Contains(out, "controller-0 is Running start: kstorage status --can-stop 0") {
		s.Fatal("the loop needs the pod that crashes")
	}
	s.requireReplaced(before, s.awaitReady(3, 3), allPods...)
	got := s.sh("kubectl get pods -o jsonpath='{.items[*].spec.containers[0].resources.requests.memory}'; echo")
	if want := "3Gi 3Gi 3Gi 512Mi 512Mi 512Mi\n"; got != want {
		s.Fatalf("the pods request %q, want %q", got, want)
	}
}

// A drained pod moves beside another one, and moves back only when it is deleted.
func drain(s *site) {
	machine := s.install().pod("controller-0").Spec.NodeName
	// The node lifecycle controller would keep this taint on a cordoned machine, but it needs real kubelets.
	taint := "kubectl taint node " + machine + " node.kubernetes.io/unschedulable:NoSchedule"
	s.sh(taint + "; kubectl drain --delete-emptydir-data " + machine)
	drained := s.awaitReady(3, 3)
	s.requireSpread(drained, "controller", 1, 2)

	s.sh(taint + "-; kubectl uncordon " + machine)
	s.requireReplaced(drained, s.awaitReady(3, 3))
	s.sh("kubectl delete pod controller-0")
	s.requireSpread(s.awaitReady(3, 3), "controller", 1, 1, 1)
}

// applyMode has the commands that first apply the manifest, and that later undo the patch.
type applyMode struct{ first, undo string }

var (
	clientSide = applyMode{"kubectl apply", "kubectl apply"}
	serverSide = applyMode{"kubectl apply --server-side", "kubectl apply --server-side --force-conflicts"}
)

// recovery loses the volumes of all controllers but survivor, and follows the page.
func recovery(s *site, survivor int, mode applyMode) {
	name := fmt.Sprint("controller-", survivor)
	adapt := strings.NewReplacer("controller-0", name, "kubectl apply", mode.undo).Replace
	page := s.page.Blocks("Recover the controllers")
	plan, confirm, check := adapt(page[1]), adapt(page[2]), adapt(page[3])
	s.edit("kubernetes-recover.yaml", "start: 0", fmt.Sprint("start: ", survivor))

	s.sh(mode.first + " -f " + manifest)
	s.awaitReady(3, 3)
	before := loseMajority(s, name)

	if out := s.sh(plan); !strings.Contains(out, name+" is Running status: kstorage recover") {
		s.Fatalf("recover does not run in an idle pod:\n%s", out)
	}
	s.await("the other controllers stop", func(o objects) bool { return len(o.pods) == 4 })
	if mode == serverSide { // the page says that the option is needed
		s.sh("command " + mode.first + " --dry-run=server -f " + manifest + " 2>&1 | grep 'conflicts with'")
	}

	s.kubelet.leaderless.Store(false)
	s.sh(confirm)
	after := s.awaitReady(3, 3)
	if out := s.sh(check); !strings.Contains(out, name+" is Running start: kstorage status") {
		s.Fatalf("%s runs no server:\n%s", name, out)
	}
	s.requireReplaced(before, after, "controller-0", "controller-1", "controller-2")
	for i, set := range after.sets {
		if want := before.sets[i].Spec; !slices.Equal(set.Spec, want) {
			s.Fatalf("apply has not undone the patch:\n got %s\nwant %s", set.Spec, want)
		}
	}
}

// holdBrokers keeps two brokers stopped while the manifest is applied, and starts the later one first.
func holdBrokers(s *site) {
	page := s.page.Blocks("If brokers have restarted")
	awaitHeld := func(want ...string) {
		s.await(fmt.Sprint("only these pods have no machine: ", want), func(o objects) bool {
			return !slices.ContainsFunc(allPods, func(name string) bool {
				if slices.Contains(want, name) {
					return o.pod(name).condition("PodScheduled").Status != "False"
				}
				return !o.pod(name).ready()
			})
		})
	}
	before := s.install()
	s.sh(page[0])
	s.sh("kubectl apply -f " + manifest)
	awaitHeld("broker-0", "broker-2")
	s.sh(page[1])
	awaitHeld("broker-0")
	s.sh(strings.Replace(page[1], "broker-2", "broker-0", 1))
	s.requireReplaced(before, s.awaitReady(3, 3), "broker-0", "broker-2")
}

// loseMajority gives all controllers but survivor new volumes, and waits until their pods run without a leader.
func loseMajority(s *site, survivor string) objects {
	s.kubelet.leaderless.Store(true)
	controllers := []string{"controller-0", "controller-1", "controller-2"}
	for _, name := range controllers {
		if name != survivor {
			s.sh("kubectl delete pvc data-" + name + " --wait=false; kubectl delete pod " + name)
		}
	}
	return s.await("the controllers run, but are not ready", func(o objects) bool {
		return !slices.ContainsFunc(controllers, func(name string) bool {
			return o.pod(name).condition("Ready").Status != "False"
		})
	})
}
