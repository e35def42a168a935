//go:build interop && linux

package examples

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"go.yaml.in/yaml/v3"

	"kstorage/internal/testing/cluster"
	"kstorage/interop/examples/recipes"
)

const namespace = "shop"

var searchDomains = []string{namespace + ".svc.cluster.local", "svc.cluster.local", "cluster.local"}

type metadata struct {
	Name   string
	Labels map[string]string
}

// object is a Service or a StatefulSet.
type object struct {
	Kind     string
	Metadata metadata
	Spec     struct {
		ClusterIP                string `yaml:"clusterIP"`
		PublishNotReadyAddresses bool   `yaml:"publishNotReadyAddresses"`
		Selector                 map[string]any
		ServiceName              string `yaml:"serviceName"`
		Replicas                 int
		Ordinals                 ordinals
		PodManagementPolicy      string                        `yaml:"podManagementPolicy"`
		UpdateStrategy           updateStrategy                `yaml:"updateStrategy"`
		VolumeClaimTemplates     []struct{ Metadata metadata } `yaml:"volumeClaimTemplates"`
		Template                 struct {
			Metadata metadata
			Spec     podSpec
		}
	}
}

// ordinals has no start if the manifest has none. apply then leaves that of a patch.
type ordinals struct{ Start *int }

type podSpec struct {
	SecurityContext struct {
		RunAsUser  int `yaml:"runAsUser"`
		RunAsGroup int `yaml:"runAsGroup"`
		FSGroup    int `yaml:"fsGroup"`
	} `yaml:"securityContext"`
	InitContainers []containerSpec `yaml:"initContainers"`
	Containers     [1]containerSpec
	Volumes        []struct{ Name string } // all are emptyDir
}

type containerSpec struct {
	Name, Image   string
	Command, Args []string
	Env           []struct {
		Name, Value string
		ValueFrom   map[string]map[string]string `yaml:"valueFrom"`
	}
	VolumeMounts    []volumeMount `yaml:"volumeMounts"`
	LivenessProbe   probe         `yaml:"livenessProbe"`
	ReadinessProbe  probe         `yaml:"readinessProbe"`
	SecurityContext struct {
		ReadOnly bool `yaml:"readOnlyRootFilesystem"`
	} `yaml:"securityContext"`
}

type volumeMount struct {
	Name     string
	Path     string `yaml:"mountPath"`
	ReadOnly bool   `yaml:"readOnly"`
}

type probe struct {
	HTTPGet   struct{ Path, Port string } `yaml:"httpGet"`
	TCPSocket struct{ Port string }       `yaml:"tcpSocket"`
	Delay     int                         `yaml:"initialDelaySeconds"`
}

// check probes the pod's address, as the kubelet does.
func (p probe) check(ip string) error {
	if p == (probe{}) { // a container without a probe is ready when it runs
		return nil
	}
	if port := p.TCPSocket.Port; port != "" {
		conn, err := net.DialTimeout("tcp", net.JoinHostPort(ip, port), time.Second)
		if err != nil {
			return err
		}
		return conn.Close()
	}
	client := http.Client{Timeout: time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get("http://" + net.JoinHostPort(ip, p.HTTPGet.Port) + p.HTTPGet.Path)
	if err != nil {
		return err
	}
	if response.Body.Close(); response.StatusCode >= 400 {
		return errors.New(response.Status)
	}
	return nil
}

// kubernetes models StatefulSets with headless Services. It follows "DNS for Services and Pods" in the documentation
// of Kubernetes: /etc/hosts has a pod's full name and its host name, and the DNS has only pods that are ready, unless
// their Service publishes the others too.
type kubernetes struct {
	*host
	objects []object
	pods    map[string]*pod
	claims  map[string]string // their directories
	starts  map[string]int    // the first ordinal of each StatefulSet
	pending []string          // pods that the scheduler cannot place

	delayReadiness bool // to save time, only an update waits for the initial delay of the readiness probe
	allowCrashes   bool // new pods may crash without failing the test
}

type pod struct {
	sandbox
	spec  podSpec
	ready atomic.Bool
	init  atomic.Pointer[container] // the init container that has started last
	main  atomic.Pointer[container] // nil until the init containers have completed
	stop  chan syscall.Signal
	ended chan struct{}

	restart chan syscall.Signal // ends the running container, and starts only that one again
}

// hasCrashed reports whether a kubelet would restart one of the pod's containers.
func (p *pod) hasCrashed() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

// exec serves kubectl exec. args are those after the pod's name.
func (p *pod) exec(args []string, out output) error {
	switch {
	case cut(&args, "--"):
		return p.main.Load().exec(args, nil, out)
	case len(p.spec.InitContainers) == 1 && cut(&args, "-c "+p.spec.InitContainers[0].Name+" --"):
		return p.init.Load().exec(args, nil, out)
	}
	return errors.New("the container does not exist, or the test does not model this command")
}

func newKubernetes(h *host) *kubernetes {
	k := &kubernetes{host: h, pods: map[string]*pod{}, claims: map[string]string{}, starts: map[string]int{}}
	h.page = recipes.Page(h.readPage("kubernetes.md"))
	h.serve("kubectl", k.run)
	h.Cleanup(k.killAll)
	return k
}

const readyReplicas = "--for=jsonpath={.status.readyReplicas}="

func (k *kubernetes) run(args []string, stdin []byte, out output) error {
	switch {
	case cut(&args, "apply -f"):
		return k.apply(args[0])
	case len(args) > 2 && args[0] == "wait" && strings.HasPrefix(args[1], readyReplicas):
		return k.awaitReplicas(strings.TrimPrefix(args[2], "statefulset/"), strings.TrimPrefix(args[1], readyReplicas))
	case cut(&args, "patch statefulset") && args[1] == "--patch-file":
		return k.patch(args[0], args[2])
	case cut(&args, "scale statefulset"):
		return k.scale(args[0], strings.TrimPrefix(args[1], "--replicas="))
	case cut(&args, "exec statefulset/controller --"):
		return k.readyController().exec(args, nil, out)
	case cut(&args, "exec -i") && k.pods[args[0]] != nil && args[1] == "--":
		return k.pods[args[0]].main.Load().exec(args[2:], stdin, out)
	case cut(&args, "exec") && k.pods[args[0]] != nil:
		return k.pods[args[0]].exec(args[1:], out)
	case cut(&args, "delete pvc") && k.claims[args[0]] != "":
		delete(k.claims, args[0]) // a running pod keeps the volume
		return nil
	case cut(&args, "delete pod") && k.pods[args[0]] != nil:
		k.delete(syscall.SIGTERM, args[0])
		return k.reconcile()
	case cut(&args, "wait --for=delete"): // apply or scale has waited
		if slices.ContainsFunc(args, func(arg string) bool { return k.pods[strings.TrimPrefix(arg, "pod/")] != nil }) {
			return errors.New("the pod still exists")
		}
		return nil
	}
	return errors.New("the object does not exist, or the test does not model this command")
}

// readyController returns the container of a ready controller, or nil. interop/parts/kubernetes checks that kubectl
// chooses such a pod.
func (k *kubernetes) readyController() *container {
	for _, name := range slices.Sorted(maps.Keys(k.pods)) {
		if p := k.pods[name]; strings.HasPrefix(name, "controller-") && p.ready.Load() {
			return p.main.Load()
		}
	}
	return nil
}

func (k *kubernetes) apply(name string) error {
	file, err := os.Open(k.dir + "/" + name)
	if err != nil {
		return err
	}
	defer file.Close()
	k.objects = nil
	for decoder := yaml.NewDecoder(file); ; {
		var o object
		if err := decoder.Decode(&o); err == io.EOF {
			return k.reconcile()
		} else if err != nil {
			return err
		}
		if o.Kind == "StatefulSet" && !o.Spec.UpdateStrategy.switchesToOnDelete() {
			return errors.New(o.Metadata.Name + " needs the strategy OnDelete, with rollingUpdate: null")
		}
		k.objects = append(k.objects, o)
	}
}

// reconcile creates the missing pods, and deletes those beyond the number of replicas.
func (k *kubernetes) reconcile() error {
	surplus := maps.Clone(k.pods)
	for _, set := range k.objects {
		if start := set.Spec.Ordinals.Start; start != nil {
			k.starts[set.Metadata.Name] = *start
		}
		for i := range set.Spec.Replicas {
			index := k.starts[set.Metadata.Name] + i
			name := fmt.Sprintf("%s-%d", set.Metadata.Name, index)
			delete(surplus, name)
			if k.pods[name] == nil && !slices.Contains(k.pending, name) {
				if err := k.create(set, name, index); err != nil {
					return err
				}
			}
		}
	}
	k.delete(syscall.SIGTERM, slices.Collect(maps.Keys(surplus))...)
	return nil
}

func (k *kubernetes) create(set object, name string, index int) error {
	i := slices.IndexFunc(k.objects, func(o object) bool {
		return o.Kind == "Service" && o.Metadata.Name == set.Spec.ServiceName && o.Spec.ClusterIP == "None" &&
			fmt.Sprint(o.Spec.Selector) == fmt.Sprint(set.Spec.Template.Metadata.Labels)
	})
	if i < 0 || set.Spec.PodManagementPolicy != "Parallel" {
		return errors.New(name + " needs a headless Service that selects it, and the policy Parallel")
	}
	p := &pod{spec: set.Spec.Template.Spec, stop: make(chan syscall.Signal, 1), ended: make(chan struct{})}
	p.restart = make(chan syscall.Signal, 1)
	domain, always := set.Spec.ServiceName+"."+searchDomains[0], k.objects[i].Spec.PublishNotReadyAddresses
	p.hostname, p.hosts = name, name+"."+domain+" "+name
	p.resolv = "search " + strings.Join(searchDomains, " ") + "\noptions ndots:5"
	p.names = func() []string {
		if always || p.ready.Load() {
			return []string{name + "." + domain, domain}
		}
		return nil
	}
	err, volumes := k.connect(&p.sandbox), map[string]string{}
	for _, v := range p.spec.Volumes {
		volumes[v.Name] = newDir()
		err = errors.Join(err, os.Chmod(volumes[v.Name], 0o777))
	}
	for _, template := range set.Spec.VolumeClaimTemplates {
		claim := template.Metadata.Name + "-" + name
		k.claims[claim] = cmp.Or(k.claims[claim], newDir())
		volumes[template.Metadata.Name] = k.claims[claim]
		// A new file system belongs to root and has lost+found. The kubelet gives all its files to fsGroup.
		err = errors.Join(err, shell(`mkdir -p "$1/lost+found"; chgrp -R $2 "$1"; chmod -R g+rwX "$1"; chmod g+s "$1"`,
			k.claims[claim], fmt.Sprint(p.spec.SecurityContext.FSGroup)))
	}
	if err != nil {
		return err
	}
	fields := map[string]string{
		"metadata.namespace": namespace, "metadata.labels['apps.kubernetes.io/pod-index']": fmt.Sprint(index),
	}
	k.pods[name] = p
	mayCrash := k.allowCrashes
	go func() {
		defer close(p.ended)
		defer p.close()
		if err := k.runPod(p, fields, volumes); err != nil && !mayCrash {
			k.Error(err)
		}
	}()
	return nil
}

// runPod runs the containers in turn, until the pod is deleted. No example may rely on a restart, so only the test
// causes one.
func (k *kubernetes) runPod(p *pod, fields, volumes map[string]string) error {
	specs := slices.Concat(p.spec.InitContainers, p.spec.Containers[:])
containers:
	for i := 0; i < len(specs); {
		c, isMain := p.container(specs[i], fields, volumes), i == len(p.spec.InitContainers)
		if err := k.start(c, &p.sandbox); err != nil {
			return err
		}
		if isMain {
			p.main.Store(c)
		} else {
			p.init.Store(c)
		}
		for !c.process.Ended() {
			select {
			case signal := <-p.stop:
				p.ready.Store(false)
				return c.stop(signal)
			case signal := <-p.restart:
				p.ready.Store(false)
				if err := c.stop(signal); err != nil {
					return err
				}
				continue containers
			case <-c.process.Done():
			case <-time.After(500 * time.Millisecond):
				p.ready.Store(isMain && specs[i].ReadinessProbe.check(p.ip) == nil)
			}
		}
		if err := completes(c.process); err != nil {
			return err
		}
		i++
	}
	return p.main.Load().process.Fault("has ended")
}

func (p *pod) container(spec containerSpec, fields, volumes map[string]string) *container {
	c := &container{
		name: p.hostname + "/" + spec.Name, image: spec.Image, entrypoint: spec.Command, args: spec.Args,
		user:   fmt.Sprintf("%d:%d", p.spec.SecurityContext.RunAsUser, p.spec.SecurityContext.RunAsGroup),
		mounts: map[string]string{}, readOnly: spec.SecurityContext.ReadOnly,
	}
	var earlier []string // $(NAME) stands only for a variable further up
	for _, v := range spec.Env {
		value := cmp.Or(fields[v.ValueFrom["fieldRef"]["fieldPath"]], strings.NewReplacer(earlier...).Replace(v.Value))
		c.env, earlier = append(c.env, v.Name+"="+value), append(earlier, "$("+v.Name+")", value)
	}
	for _, mount := range spec.VolumeMounts {
		c.mounts[mount.Path] = volumes[mount.Name]
		if mount.ReadOnly {
			c.readOnlyMounts = append(c.readOnlyMounts, mount.Path)
		}
	}
	return c
}

func (k *kubernetes) delete(signal syscall.Signal, names ...string) {
	for _, name := range names {
		k.pods[name].stop <- signal
	}
	for _, name := range names {
		<-k.pods[name].ended
		delete(k.pods, name)
	}
}

func (k *kubernetes) killAll() { k.delete(syscall.SIGKILL, slices.Collect(maps.Keys(k.pods))...) }

// awaitReplicas waits until a StatefulSet has this number of ready pods.
func (k *kubernetes) awaitReplicas(set, replicas string) error {
	if err := k.awaitReady(set + "-"); err != nil {
		return err
	}
	ready := 0
	for name, p := range k.pods {
		if !strings.HasPrefix(name, set+"-") {
			continue
		}
		if p.hasCrashed() {
			return errors.New(name + " has crashed")
		}
		ready++
		if k.delayReadiness {
			delay := time.Duration(p.spec.Containers[0].ReadinessProbe.Delay) * time.Second
			time.Sleep(time.Until(p.created.Add(delay)))
		}
	}
	if fmt.Sprint(ready) != replicas {
		return fmt.Errorf("%s has %d pods", set, ready)
	}
	return nil
}

// awaitReady waits until each pod whose name begins with prefix is ready, or has crashed.
func (k *kubernetes) awaitReady(prefix string) error {
	err := cluster.Poll(100*time.Millisecond, func(context.Context) error {
		for name, p := range k.pods {
			if strings.HasPrefix(name, prefix) && !p.ready.Load() && !p.hasCrashed() && !k.Failed() {
				return errors.New(name + " is not ready")
			}
		}
		return nil
	})
	if k.Failed() {
		return errors.New("a pod has failed")
	}
	return err
}
