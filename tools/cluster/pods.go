//go:build linux

package main

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
)

// pod is one as the API server knows it, with what trials look at.
type pod struct {
	Metadata struct {
		Name, UID, DeletionTimestamp string
		Labels, Annotations          map[string]string
		OwnerReferences              []struct{ UID string }
	}
	Spec struct {
		NodeName, RestartPolicy, PriorityClassName string
		Containers, InitContainers                 []struct {
			Name      string
			Command   []string
			Resources struct{ Limits map[string]string }
		}
	}
	Status struct {
		Phase, Reason, Message, QOSClass, StartTime string
		Conditions                                  []struct{ Type, Reason string }
		ContainerStatuses, InitContainerStatuses    []container
	}
}

type container struct {
	Name, ContainerID string
	RestartCount      int
	State             struct {
		Running, Terminated *struct{}
		Waiting             *struct{ Reason string }
	}
	Resources struct{ Requests map[string]string }
}

// containers are all of a pod.
func (p pod) containers() []container {
	return slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses)
}

// lasts reports whether a container runs until somebody ends it or opens its gate. Other
// commands end by themselves.
func (p pod) lasts(name string) bool {
	for _, c := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
		if c.Name == name {
			return c.Command == nil || name == gatedContainer || name == restartedContainer
		}
	}
	return false
}

// live reports whether a pod is on a node and has not ended.
func (p pod) live() bool {
	starting := p.Status.Phase == "Pending" && p.Spec.NodeName != ""
	return starting || p.Status.Phase == "Running"
}

// isBeingRejected reports whether the kubelet has rejected a pod, and has yet to report it as failed. Until its containers
// have stopped, such a pod keeps its phase, but has no container statuses.
func (p pod) isBeingRejected() bool {
	return p.live() && p.Status.StartTime != "" && len(p.containers()) == 0
}

// isBare reports whether a pod has not ended, and neither a controller nor a manifest would replace it.
func (p pod) isBare() bool {
	return p.live() && len(p.Metadata.OwnerReferences) == 0 && p.staticUID() == ""
}

// staticUID is the UID that a static pod has on its node, or "" for other pods.
func (p pod) staticUID() string { return p.Metadata.Annotations["kubernetes.io/config.hash"] }

// hasCondition reports whether a pod has a condition for one of some reasons.
func (p pod) hasCondition(kind string, reasons ...string) bool {
	for _, c := range p.Status.Conditions {
		if c.Type == kind && slices.Contains(reasons, c.Reason) {
			return true
		}
	}
	return false
}

// settled reports whether all containers of a pod have run, or never will.
func (p pod) settled() bool {
	waits := func(c container) bool { return c.State.Waiting != nil && c.RestartCount == 0 }
	ended := p.Status.Phase == "Succeeded" || p.Status.Phase == "Failed"
	return ended || p.Status.Phase == "Running" && !slices.ContainsFunc(p.Status.ContainerStatuses, waits)
}

// makeNamespace makes the namespace for the pods of a node, and waits until it can have
// some.
func (c *cluster) makeNamespace(name string) error {
	return eventually("namespace "+name, func() error {
		err := c.api("POST", "namespaces", map[string]any{"metadata": map[string]any{"name": name}}, nil)
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
		return c.api("GET", "namespaces/"+name+"/serviceaccounts/default", nil, nil)
	})
}

// pods are those of a node, by name.
func (c *cluster) pods(node string) (map[string]pod, error) {
	var list struct{ Items []pod }
	if err := c.api("GET", "namespaces/"+node+"/pods", nil, &list); err != nil {
		return nil, err
	}
	all := map[string]pod{}
	for _, p := range list.Items {
		if uid := p.staticUID(); uid != "" {
			p.Metadata.UID = uid
		}
		all[p.Metadata.Name] = p
	}
	return all, nil
}

// manifest completes the specification of a pod: what a trial is about is in its file.
func manifest(name, node string, spec map[string]any) map[string]any {
	full := map[string]any{"nodeName": node, "terminationGracePeriodSeconds": 0, "enableServiceLinks": false,
		"automountServiceAccountToken": false, "hostNetwork": true}
	maps.Copy(full, spec)
	for _, kind := range []string{"initContainers", "containers"} {
		list, _ := full[kind].([]any)
		var all []any
		for i, c := range list {
			with := map[string]any{"name": fmt.Sprintf("%c%d", kind[0], i), "image": "busybox:1", "terminationMessagePath": "/tmp/end"}
			maps.Copy(with, c.(map[string]any))
			all = append(all, with)
		}
		full[kind] = all
	}
	return map[string]any{"apiVersion": "v1", "kind": "Pod", "metadata": map[string]any{"name": name, "namespace": node}, "spec": full}
}

// send gives pods to the API server, unless it has them.
func (c *cluster) send(node string, pods ...map[string]any) error {
	for _, p := range pods {
		if err := c.api("POST", "namespaces/"+node+"/pods", p, nil); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	return nil
}

// create makes pods, and waits until all of the node have settled.
func (c *cluster) create(node string, pods ...map[string]any) error {
	if err := c.send(node, pods...); err != nil {
		return err
	}
	return eventually("pods", func() error {
		now, err := c.pods(node)
		if err != nil {
			return err
		}
		for name, p := range now {
			if !p.settled() {
				return fmt.Errorf("pod %s is %s", name, p.Status.Phase)
			}
		}
		return nil
	})
}

// deletePod deletes a pod, and waits until it has ended.
func (c *cluster) deletePod(node, name string) error {
	at := "namespaces/" + node + "/pods/" + name
	return eventually("pod "+name+" to end", func() error {
		err := c.api("DELETE", at, map[string]any{"gracePeriodSeconds": 1}, nil)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return errors.Join(err, errors.New("it is there"))
	})
}
