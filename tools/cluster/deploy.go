//go:build linux

package main

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"
)

const (
	runtimeClass     = "sandboxed"
	overheadMilliCPU = 250
	workloadLabel    = "app"
)

// settleLimit is how long pods may take to reach a state. After that, a trial is unsettled.
const settleLimit = 90 * time.Second

func (c *cluster) addRuntimeClass() error {
	class := object{"metadata": object{"name": runtimeClass}, "handler": "runc",
		"overhead": object{"podFixed": object{"cpu": fmt.Sprint(overheadMilliCPU, "m"), "memory": "64Mi"}}}
	return c.api("POST", "/apis/node.k8s.io/v1/runtimeclasses", class, nil)
}

// collection is the path of the objects of a kind that belong to a node.
func collection(node, kind string) string {
	group := "/apis/apps/v1"
	switch kind {
	case "Pod":
		group = "/api/v1"
	case "Job":
		group = "/apis/batch/v1"
	}
	return group + "/namespaces/" + node + "/" + strings.ToLower(kind) + "s"
}

// manifest leaves it to the scheduler to put the pods on the node, so that they only get there if they fit.
func (w workload) manifest(node string) object {
	spec := manifest(w.name, node, w.spec)["spec"].(object)
	if w.shape != noNetwork { // the scheduler avoids a node without a network
		delete(spec, "nodeName")
	}
	if spec["nodeSelector"] == nil { // the namespace has the name of the node
		spec["nodeSelector"] = object{"kubernetes.io/hostname": node}
	}
	labels := object{workloadLabel: w.name}
	template := object{"metadata": object{"labels": labels}, "spec": spec}
	switch w.kind {
	case "Deployment":
		spec = object{"template": template, "selector": object{"matchLabels": labels}, "replicas": w.replicas}
	case "DaemonSet":
		spec = object{"template": template, "selector": object{"matchLabels": labels}}
	case "Job":
		spec = object{"template": template}
	}
	return object{"metadata": object{"name": w.name, "labels": labels}, "spec": spec}
}

func (w workload) podsAmong(all map[string]pod) (pods []pod) {
	for _, p := range all {
		if p.Metadata.Labels[workloadLabel] == w.name {
			pods = append(pods, p)
		}
	}
	return pods
}

// deploy creates workloads and waits until their pods are in place. It returns those that
// the scheduler and the kubelet took, and removes the others.
func (c *cluster) deploy(node string, workloads []workload) ([]workload, error) {
	for _, w := range workloads {
		if err := c.api("POST", collection(node, w.kind), w.manifest(node), nil); err != nil {
			return nil, err
		}
	}
	turnedAway := func(p pod) bool {
		return p.Status.Phase == "Failed" || p.Status.Reason != "" || p.hasCondition("PodScheduled", "Unschedulable")
	}
	taken := slices.Clone(workloads)
	err := within(settleLimit, "the workloads", func() error {
		all, err := c.pods(node)
		if err != nil {
			return err
		}
		for _, w := range slices.Clone(taken) {
			pods := w.podsAmong(all)
			switch {
			case slices.ContainsFunc(pods, turnedAway), c.daemonFailed(node, w, pods):
				taken = slices.DeleteFunc(taken, func(other workload) bool { return other.name == w.name })
				return errors.Join(c.undeploy(node, w), fmt.Errorf("%s was turned away", w.name))
			case len(pods) != w.replicas, slices.ContainsFunc(pods, func(p pod) bool { return !p.inPlace() }):
				err = fmt.Errorf("%s is not in place", w.name)
			}
		}
		return err
	})
	return taken, err
}

// daemonFailed reports whether the pod of a DaemonSet was rejected. Its controller deletes
// such a pod at once.
func (c *cluster) daemonFailed(node string, w workload, pods []pod) bool {
	if w.kind != "DaemonSet" || len(pods) > 0 {
		return false
	}
	var set struct{ Metadata struct{ UID string } }
	if c.api("GET", collection(node, w.kind)+"/"+w.name, nil, &set) != nil {
		return false
	}
	return strings.Contains(c.warnings(node, set.Metadata.UID), "FailedDaemonPod")
}

// warnings are the reasons of the events that warn about an object, as far as they can be read. A reason
// with several causes is followed by its message.
func (c *cluster) warnings(node, uid string) string {
	var events struct {
		Items []struct{ Reason, Message string }
	}
	c.api("GET", "namespaces/"+node+"/events?fieldSelector=type=Warning,involvedObject.uid="+uid, nil, &events)
	var reasons []string
	for _, event := range events.Items {
		if event.Reason == unexpectedError {
			event.Reason += " (" + event.Message + ")"
		}
		reasons = append(reasons, event.Reason)
	}
	slices.Sort(reasons)
	return strings.Join(slices.Compact(reasons), " ")
}

// undeploy deletes workloads, and waits until their pods are gone.
func (c *cluster) undeploy(node string, workloads ...workload) error {
	for _, w := range workloads {
		err := c.api("DELETE", collection(node, w.kind)+"/"+w.name, object{"propagationPolicy": "Background"}, nil)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return within(settleLimit, "pods to end", func() error {
		all, err := c.pods(node)
		for _, w := range workloads {
			if len(w.podsAmong(all)) > 0 {
				return fmt.Errorf("%s has pods", w.name)
			}
		}
		return err
	})
}

// clear deletes a node that has ended, with all its workloads.
func (c *cluster) clear(node string) error {
	return eventually("the pods of "+node+" to be deleted", func() error {
		for _, kind := range []string{"Deployment", "ReplicaSet", "DaemonSet", "Job"} {
			if err := c.api("DELETE", collection(node, kind), object{"propagationPolicy": "Background"}, nil); err != nil {
				return err
			}
		}
		if err := c.forget(node); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		pods, err := c.pods(node)
		if len(pods) > 0 {
			return errors.New("some are left")
		}
		return err
	})
}

// disturb does to a running pod what its shape asks for: it deletes or resizes it.
func (c *cluster) disturb(node string, w workload, allocatableMilliCPU int) error {
	at := collection(node, "Pod") + "/" + w.name
	var request string
	switch w.shape {
	case terminating:
		return c.api("DELETE", at, object{"gracePeriodSeconds": 3600}, nil)
	case resized:
		request = "50m"
	case deferred:
		request = fmt.Sprint(allocatableMilliCPU-50, "m")
	default:
		return nil
	}
	patch := object{"spec": object{"containers": []any{object{"name": "app", "resources": object{"requests": object{"cpu": request}}}}}}
	if err := c.api("PATCH", at+"/resize", patch, nil); err != nil {
		return err
	}
	return within(settleLimit, "the resize of "+w.name, func() error {
		var p pod
		if err := c.api("GET", at, nil, &p); err != nil {
			return err
		}
		done := slices.ContainsFunc(p.containers(), func(c container) bool { return c.Resources.Requests["cpu"] == request })
		if done || p.hasCondition("PodResizePending", "Deferred", "Infeasible") {
			return nil
		}
		return errors.New("the kubelet has not answered")
	})
}

// nodeStatus is what the scheduler knows of a node.
type nodeStatus struct {
	Spec   struct{ Taints []struct{ Key string } }
	Status struct{ Allocatable map[string]string }
}

// schedulable lifts the cordon of a node, and waits until the scheduler can use all of it.
func (c *cluster) schedulable(node string, devices bool) (status nodeStatus, err error) {
	if err := c.cordon(node, false); err != nil {
		return status, err
	}
	err = within(settleLimit, node+" to be schedulable", func() error {
		status = nodeStatus{}
		if err := c.api("GET", "nodes/"+node, nil, &status); err != nil {
			return err
		}
		if len(status.Spec.Taints) > 0 {
			return fmt.Errorf("it has the taint %s", status.Spec.Taints[0].Key)
		}
		if devices && !status.hasAllDevices() {
			return errors.New("it has no devices")
		}
		return nil
	})
	return status, err
}

func (s nodeStatus) hasAllDevices() bool {
	return s.Status.Allocatable[deviceResource] == fmt.Sprint(deviceCount)
}

func (s nodeStatus) milliCPU() int {
	var amount int
	var unit string
	fmt.Sscanf(s.Status.Allocatable["cpu"], "%d%s", &amount, &unit)
	if unit == "m" {
		return amount
	}
	return amount * 1000
}

func (c *cluster) cordon(node string, on bool) error {
	return c.api("PATCH", "nodes/"+node, object{"spec": object{"unschedulable": on}}, nil)
}
