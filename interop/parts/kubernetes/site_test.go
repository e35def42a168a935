//go:build parts && linux

package kubernetes

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"kstorage/internal/testing/cluster"
	"kstorage/interop/examples/recipes"
	"kstorage/interop/parts"
)

const root = "../../.."

// prelude precedes each script. Since no container runs, kubectl exec only requires a running pod, and prints what that
// pod runs. A failed call ends the script even before && or ||, where bash -e would go on. After set +e, it only fails.
//
// To learn which pod of a StatefulSet kubectl chooses, inPod names a container that is missing, and reads the error.
const prelude = `
kubectl() {
	if [ "$1" = exec ]; then inPod "$@"; else command kubectl --warnings-as-errors "$@"; fi || {
		echo "failed: kubectl $*" >&2
		[[ $- = *e* ]] && kill $$
	}
}
inPod() {
	shift
	if [ "$1" = -i ]; then shift; cat; fi
	local fields='{.status.phase}{.metadata.deletionTimestamp} {.spec.containers[0].args[0]}' state
	local pod=$1
	if [[ $pod = statefulset/* ]]; then
		pod=$(command kubectl exec "$1" -c missing -- true 2>&1 | grep -o "${1#*/}-[0-9]*") || return
	fi
	state=$(command kubectl get pod "$pod" -o jsonpath="$fields") || return
	echo "$pod is $state: ${*:3}"
	[ "${state% *}" = Running ]
}
`

// site is a namespace that enforces the restricted Pod Security Standard, on machines of its own. The scheduler sees
// all machines, so only one site may exist at a time.
type site struct {
	*testing.T
	plane     *controlPlane
	namespace string
	dir       string // a copy of examples/, in which commands run
	page      recipes.Page
	kubelet   *kubelet
}

// newSite creates workers, and a machine for the control plane with the taint that kubeadm sets.
func newSite(t *testing.T, plane *controlPlane, workers int) *site {
	namespace := strings.ReplaceAll(filepath.Base(t.Name()), "_", "-")
	s := &site{T: t, plane: plane, namespace: namespace, dir: t.TempDir()}
	s.page = recipes.Page(read(t, root+"/docs/kubernetes.md"))
	must(t, os.CopyFS(s.dir, os.DirFS(root+"/examples")))
	write(t, s.dir+"/config", plane.kubeconfig(namespace))
	must(t, plane.change("POST", "/api/v1/namespaces", `{"metadata": {"name": %q, "labels": {
		"pod-security.kubernetes.io/enforce": "restricted", "pod-security.kubernetes.io/warn": "restricted"}}}`,
		namespace))

	s.addMachine("control-plane", `[{"key": "node-role.kubernetes.io/control-plane", "effect": "NoSchedule"}]`)
	for i := range workers {
		s.addMachine(fmt.Sprint("worker-", i), "[]")
	}

	s.kubelet = &kubelet{plane: plane, namespace: namespace}
	var running sync.WaitGroup
	running.Go(func() { s.kubelet.run(t.Context(), t.Log) })
	t.Cleanup(running.Wait)
	return s
}

func (s *site) addMachine(name, taints string) {
	name = s.namespace + "-" + name
	must(s.T, s.plane.change("POST", "/api/v1/nodes", `{
		"metadata": {"name": %[1]q, "labels": {"kubernetes.io/hostname": %[1]q}}, "spec": {"taints": %s},
		"status": {"allocatable": {"cpu": "4", "memory": "8Gi", "pods": "110"}}}`, name, taints))
	s.Cleanup(func() { must(s.T, s.plane.change("DELETE", "/api/v1/nodes/"+name, "")) })
}

// sh runs a script, and returns its output. It fails the test if any call of kubectl fails.
func (s *site) sh(script string) string {
	s.Helper()
	kubectl := parts.Program(s, "kubectl", install)
	cmd := exec.Command("bash", "-ec", prelude+script)
	cmd.Dir = s.dir
	cmd.Env = []string{"PATH=" + filepath.Dir(kubectl) + ":/usr/bin:/bin", "HOME=" + s.dir, "KUBECONFIG=config"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	p, err := cluster.Start("the script", cmd)
	must(s.T, err)
	defer p.Kill()
	code, err := p.End()
	if err != nil || code != 0 {
		s.Fatalf("this script fails or hangs:\n%s\n%s\n%s", script, p.Tail(), describe(s.objects().pods))
	}
	out, _ := p.Read()
	s.Logf("\n%s\n%s", script, out)
	return string(out)
}

// requireFailure pastes a block, which must fail with a message.
func (s *site) requireFailure(block, message string) {
	s.Helper()
	if out := s.sh(recipes.Pasted(block)); !strings.Contains(out, message) || !strings.HasSuffix(out, recipes.Failed) {
		s.Fatalf("the block does not fail with %q", message)
	}
}

// edit replaces the first occurrence of old in the copy of an example.
func (s *site) edit(name, old, new string) {
	s.Helper()
	path := filepath.Join(s.dir, name)
	text := read(s.T, path)
	if !strings.Contains(text, old) {
		s.Fatalf("%s lacks %q", name, old)
	}
	write(s.T, path, strings.Replace(text, old, new, 1))
}

func (s *site) objects() objects {
	s.Helper()
	o, err := s.plane.objects(s.namespace)
	must(s.T, err)
	return o
}

// install starts the cluster as the page says.
func (s *site) install() objects {
	s.Helper()
	s.sh(s.page.Blocks("Start a cluster")[0])
	return s.awaitReady(3, 3)
}

// awaitReady waits until the namespace has exactly these numbers of pods, and all are ready.
func (s *site) awaitReady(controllers, brokers int) objects {
	s.Helper()
	var want []string
	for i := range brokers {
		want = append(want, fmt.Sprint("broker-", i))
	}
	for i := range controllers {
		want = append(want, fmt.Sprint("controller-", i))
	}
	return s.await(fmt.Sprint("exactly these pods are ready: ", want), func(o objects) bool {
		return slices.EqualFunc(o.pods, want, func(p pod, name string) bool {
			return p.Metadata.Name == name && p.ready() && !p.Metadata.deleted()
		})
	})
}

// await waits until ok accepts the objects, and the StatefulSets report the same.
func (s *site) await(what string, ok func(objects) bool) (o objects) {
	s.Helper()
	s.plane.await(s.T, func() error {
		o = s.objects()
		if ok(o) && o.statusIsCurrent("controller") && o.statusIsCurrent("broker") {
			return nil
		}
		return fmt.Errorf("%s\n%s", what, describe(o.pods))
	})
	return o
}

// describe lists the pods, with the scheduler's reason for each that has no machine.
func describe(pods []pod) string {
	var lines []string
	for _, p := range pods {
		place := p.Spec.NodeName + p.condition("PodScheduled").Message
		lines = append(lines, fmt.Sprintf("%s: %s, ready=%v: %s", p.Metadata.Name, p.Status.Phase, p.ready(), place))
	}
	return strings.Join(lines, "\n")
}

// requireSpread checks how many pods of a StatefulSet share each machine. want is in ascending order.
func (s *site) requireSpread(o objects, set string, want ...int) {
	s.Helper()
	counts := map[string]int{}
	for _, p := range o.pods {
		if p.set() == set {
			counts[p.Spec.NodeName]++
		}
	}
	if got := slices.Sorted(maps.Values(counts)); !slices.Equal(got, want) {
		s.Fatalf("the machines have %v pods of %s, want %v:\n%s", got, set, want, describe(o.pods))
	}
}

// requireReplaced checks which claims and pods of before are gone, or have a successor with their name.
func (s *site) requireReplaced(before, after objects, want ...string) {
	s.Helper()
	var got []string
	remaining := after.names()
	for uid, name := range before.names() {
		if remaining[uid] == "" {
			got = append(got, name)
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		s.Fatalf("%q are gone or replaced, want %q", got, want)
	}
}
