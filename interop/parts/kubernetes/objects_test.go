//go:build parts && linux

package kubernetes

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
)

// These types have the fields of Kubernetes' objects that the tests read.

type metadata struct {
	Name, UID         string
	Labels            map[string]string
	Generation        int
	DeletionTimestamp string
}

func (m metadata) deleted() bool { return m.DeletionTimestamp != "" }

type condition struct{ Type, Status, Message string }

type variable struct{ Name, Value string }

type pod struct {
	Metadata metadata
	Spec     struct {
		NodeName   string
		Containers []struct {
			Env            []variable
			ReadinessProbe *struct{}
		}
	}
	Status struct {
		Phase      string
		Conditions []condition
	}
}

func (p pod) condition(name string) condition {
	i := slices.IndexFunc(p.Status.Conditions, func(c condition) bool { return c.Type == name })
	if i < 0 {
		return condition{}
	}
	return p.Status.Conditions[i]
}

func (p pod) ready() bool { return p.condition("Ready").Status == "True" }

// set returns the name of the pod's StatefulSet.
func (p pod) set() string { return p.Metadata.Labels["app"] }

type claim struct {
	Metadata metadata
	Spec     struct {
		Resources struct{ Requests struct{ Storage string } }
	}
}

type statefulSet struct {
	Metadata metadata
	Spec     json.RawMessage
	Status   struct{ ObservedGeneration, ReadyReplicas int }
}

// objects are those of one namespace, sorted by name.
type objects struct {
	pods   []pod
	claims []claim
	sets   []statefulSet
}

func (c *controlPlane) objects(namespace string) (objects, error) {
	var o objects
	err := errors.Join(
		list(c, "/api/v1/namespaces/"+namespace+"/pods", &o.pods),
		list(c, "/api/v1/namespaces/"+namespace+"/persistentvolumeclaims", &o.claims),
		list(c, "/apis/apps/v1/namespaces/"+namespace+"/statefulsets", &o.sets))
	return o, err
}

func list[T any](c *controlPlane, path string, items *[]T) error {
	var body bytes.Buffer
	if err := c.send("GET", c.url+path, "", &body); err != nil {
		return err
	}
	return json.Unmarshal(body.Bytes(), &struct{ Items *[]T }{items})
}

// statusIsCurrent reports whether the status of a StatefulSet reflects its spec and its pods.
func (o objects) statusIsCurrent(name string) bool {
	ready := 0
	for _, p := range o.pods {
		if p.set() == name && p.ready() {
			ready++
		}
	}
	return slices.ContainsFunc(o.sets, func(s statefulSet) bool {
		hasSeenSpec := s.Status.ObservedGeneration == s.Metadata.Generation
		return s.Metadata.Name == name && hasSeenSpec && s.Status.ReadyReplicas == ready
	})
}

// names returns the names of the pods and claims by their UIDs.
func (o objects) names() map[string]string {
	names := map[string]string{}
	for _, p := range o.pods {
		names[p.Metadata.UID] = p.Metadata.Name
	}
	for _, c := range o.claims {
		names[c.Metadata.UID] = c.Metadata.Name
	}
	return names
}

// pod returns the zero value if no pod has the name.
func (o objects) pod(name string) pod {
	i := slices.IndexFunc(o.pods, func(p pod) bool { return p.Metadata.Name == name })
	if i < 0 {
		return pod{}
	}
	return o.pods[i]
}
