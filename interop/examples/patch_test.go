//go:build interop && linux

package examples

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// setPatch has the fields of a strategic merge patch that the test models.
type setPatch struct {
	Spec struct {
		Ordinals ordinals
		Replicas int
		Template struct {
			Spec struct {
				Containers [1]struct {
					Name           string
					Args           []string
					LivenessProbe  yaml.Node `yaml:"livenessProbe"`
					ReadinessProbe yaml.Node `yaml:"readinessProbe"`
				}
			}
		}
	}
}

type updateStrategy struct {
	Type          string
	RollingUpdate yaml.Node `yaml:"rollingUpdate"`
}

// switchesToOnDelete reports whether apply can replace a rolling update. The API server refuses OnDelete beside a
// rollingUpdate, which apply removes only for a null.
func (s updateStrategy) switchesToOnDelete() bool {
	return s.Type == "OnDelete" && s.RollingUpdate.Tag == "!!null"
}

// patch changes a StatefulSet until the next apply. As with the strategy OnDelete, it replaces no pod.
func (k *kubernetes) patch(name, file string) error {
	var patch setPatch
	decoder := yaml.NewDecoder(strings.NewReader(k.read(file)))
	decoder.KnownFields(true)
	if err := decoder.Decode(&patch); err != nil {
		return err
	}
	o, err := k.statefulSet(name)
	if err != nil {
		return err
	}
	set := &o.Spec
	main := &set.Template.Spec.Containers[0]
	change := patch.Spec.Template.Spec.Containers[0]
	removesProbes := change.LivenessProbe.Tag == "!!null" && change.ReadinessProbe.Tag == "!!null"
	if change.Name != main.Name || !removesProbes {
		return errors.New("the test does not model this patch")
	}
	set.Ordinals = patch.Spec.Ordinals
	set.Replicas = patch.Spec.Replicas
	main.Args = change.Args
	main.LivenessProbe = probe{}
	main.ReadinessProbe = probe{}
	return k.reconcile()
}

// scale changes the replicas of a StatefulSet until the next apply.
func (k *kubernetes) scale(name, replicas string) error {
	o, err := k.statefulSet(name)
	if err != nil {
		return err
	}
	o.Spec.Replicas, err = strconv.Atoi(replicas)
	if err != nil {
		return err
	}
	return k.reconcile()
}

func (k *kubernetes) statefulSet(name string) (*object, error) {
	i := slices.IndexFunc(k.objects, func(o object) bool { return o.Kind == "StatefulSet" && o.Metadata.Name == name })
	if i < 0 {
		return nil, errors.New("no such StatefulSet")
	}
	return &k.objects[i], nil
}
