//go:build parts && linux

package kubernetes

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// mistyped is a setting on which a controller crashes.
var mistyped = variable{"KAFKA_DEFAULT_REPLICATION_FACTOR", "three"}

// kubelet stands in for the kubelets and the volume provisioner of one namespace. It starts no container.
type kubelet struct {
	plane      *controlPlane
	namespace  string
	leaderless atomic.Bool // the controllers fail their readiness probes
	abandoned  sync.Map    // has the UIDs of the pods whose machine is off

	provisioned map[string]bool // by the UID of the claim
}

// run works until ctx ends. It only logs an error, because an object may change between a read and a write.
func (k *kubelet) run(ctx context.Context, log func(...any)) {
	k.provisioned = map[string]bool{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		if err := k.sync(); err != nil {
			log("kubelet:", err)
		}
	}
}

func (k *kubelet) sync() error {
	o, err := k.plane.objects(k.namespace)
	if err != nil {
		return err
	}
	for _, c := range o.claims {
		err = errors.Join(err, k.provision(c))
	}
	for _, p := range o.pods {
		err = errors.Join(err, k.syncPod(p, o))
	}
	return err
}

// provision creates a volume that every node can attach.
func (k *kubelet) provision(c claim) error {
	if k.provisioned[c.Metadata.UID] {
		return nil
	}
	err := k.plane.change("POST", "/api/v1/persistentvolumes", `{"metadata": {"name": "volume-%[1]s"}, "spec": {
		"claimRef": {"uid": %[1]q, "namespace": %q, "name": %q}, "capacity": {"storage": %q},
		"accessModes": ["ReadWriteOnce"], "csi": {"driver": "test", "volumeHandle": %[1]q}}}`,
		c.Metadata.UID, k.namespace, c.Metadata.Name, c.Spec.Resources.Requests.Storage)
	k.provisioned[c.Metadata.UID] = err == nil
	return err
}

func (k *kubelet) syncPod(p pod, o objects) error {
	_, isAbandoned := k.abandoned.Load(p.Metadata.UID)
	if p.Spec.NodeName == "" || isAbandoned {
		return nil
	}
	path := "/api/v1/namespaces/" + k.namespace + "/pods/" + p.Metadata.Name
	hasProbe := p.Spec.Containers[0].ReadinessProbe != nil
	failsProbe := hasProbe && p.set() == "controller" && k.leaderless.Load()
	crashes := slices.Contains(p.Spec.Containers[0].Env, mistyped)
	ready := "True"
	if failsProbe || crashes || p.Metadata.deleted() {
		ready = "False"
	}
	if p.condition("Ready").Status != ready {
		return k.plane.change("PATCH", path+"/status", `{"metadata": {"uid": %q},
			"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": %q}]}}`, p.Metadata.UID, ready)
	}
	// A real container needs longer to stop than the controller manager needs to notice. Without this condition, a busy
	// machine could reverse that order.
	if p.Metadata.deleted() && o.statusIsCurrent(p.set()) {
		return k.plane.change("DELETE", path, `{"gracePeriodSeconds": 0, "preconditions": {"uid": %q}}`, p.Metadata.UID)
	}
	return nil
}
