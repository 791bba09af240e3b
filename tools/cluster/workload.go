//go:build linux

package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
)

// Containers with these names do not simply run.
const (
	gatedContainer     = "gated"     // runs until its gate opens
	crashingContainer  = "crashing"  // fails until its gate opens
	restartedContainer = "restarted" // fails once
	imagelessContainer = "imageless"
	finishedContainer  = "finished"
	// unconnectedContainer is in a pod that waits for the network.
	unconnectedContainer = "unconnected"
)

// A gate is a file on the node that containers wait for. Each trial has its own.
type gate string

const (
	crashGate gate = "crash"
	initGate  gate = "init"
	endGate   gate = "end"
)

func (g gate) file(trial int) string { return fmt.Sprintf("/var/lib/gates/%s-%d", g, trial) }

// lateImage is missing until the end of a trial.
func lateImage(trial int) string { return fmt.Sprintf("docker.io/library/late:%d", trial) }

// shape is what is special about the pods of a workload.
type shape string

const (
	plain       shape = "plain"
	withInit    shape = "init"
	withSidecar shape = "sidecar"
	overhead    shape = "overhead"
	slowInit    shape = "slow-init"
	noImage     shape = "no-image"
	noNetwork   shape = "no-network"
	crashLoop   shape = "crash-loop"
	restarted   shape = "restarted"
	halfDone    shape = "half-done"
	allDone     shape = "done"
	terminating shape = "terminating"
	resized     shape = "resized"
	deferred    shape = "deferred"   // its resize does not fit
	awkward     shape = "awkward"    // it runs without a static policy, and perhaps not with one
	filler      shape = "filler"     // requests the CPUs that are left
	batch       shape = "batch"      // a running Job with restartPolicy Never
	replicated  shape = "replicated" // two replicas
	critical    shape = "critical"   // a DaemonSet for which the kubelet preempts other pods
	pinned      shape = "pinned"     // it has exclusive CPUs under the static policy
	withDevice  shape = "device"
	departed    shape = "departed" // like pinned, but deleted once the others run, so that a new assignment would differ
	// These pods have one container, which does not run.
	deviceCrashes shape = "device-crashes"
	deviceNoImage shape = "device-no-image"
	pinnedCrashes shape = "pinned-crashes" // it is Guaranteed
	// A restart can reject these crashing pods, although no device plugin is late.
	coresCrashes  shape = "cores-crashes"  // it has half of the CPUs, which full-pcpus-only demands again before 1.37
	memoryCrashes shape = "memory-crashes" // the memory of its completed init container does not fit a second time
)

const criticalClass = "system-node-critical"

// workload is a controller with its pods, or a single pod.
type workload struct {
	name     string
	kind     string // Deployment, DaemonSet, Job or Pod
	shape    shape
	replicas int
	spec     object
	milliCPU int // of all its pods, at most
}

// dice makes the choices of a plan.
type dice struct{ *rand.Rand }

func pick[T any](d dice, from ...T) T { return from[d.IntN(len(from))] }

func (d dice) oneIn(n int) bool { return d.IntN(n) == 0 }

// podMaker makes the containers of a pod, which are all of one class.
type podMaker struct {
	dice
	node     *nodePlan
	class    string
	milliCPU int
}

func (m *podMaker) container(name string, command ...string) object {
	cpu := pick(m.dice, 100, 250, 500, 1000)
	if m.class == "Guaranteed" && !m.oneIn(5) {
		cpu = pick(m.dice, 1000, 1000, 2000)
		if m.node.wholeCores {
			cpu = 2000
		}
	}
	amounts := object{"cpu": fmt.Sprint(cpu, "m"), "memory": pick(m.dice, "64Mi", "64Mi", "256Mi", "1Gi", "3Gi")}
	requests, limits := object{}, object{}
	switch m.class {
	case "Guaranteed":
		limits = amounts
	case "Burstable":
		requests = amounts
		if m.oneIn(2) {
			limits["memory"] = amounts["memory"]
		}
	default:
		cpu = 0
	}
	if m.node.devices && m.oneIn(4) {
		limits[deviceResource] = 1
	}
	if m.node.machine.Huge2M != nil && cpu > 0 && m.oneIn(4) {
		limits["hugepages-2Mi"] = pick(m.dice, "2Mi", "100Mi", "300Mi")
	}
	m.milliCPU += cpu
	c := object{"name": name, "resources": object{"requests": requests, "limits": limits}}
	if command != nil {
		c["command"] = command
	}
	return c
}

// script makes a container that can see the gates.
func (m *podMaker) script(spec object, name, script string) object {
	const dir = "/var/lib/gates"
	c := m.container(name, "sh", "-c", script)
	c["volumeMounts"] = []any{object{"name": "gates", "mountPath": dir}}
	spec["volumes"] = []any{object{"name": "gates", "hostPath": object{"path": dir}}}
	return c
}

func waitFor(file string) string { return "until [ -e " + file + " ]; do sleep 0.5; done" }

// randomWorkload makes a workload whose waiting containers are released by a trial.
func (n *nodePlan) randomWorkload(d dice, s shape, trial int) workload {
	m := &podMaker{dice: d, node: n, class: pick(d, "Guaranteed", "Guaranteed", "Burstable", "Burstable", "Burstable", "BestEffort")}
	if n.pinning && d.oneIn(2) {
		m.class = "Guaranteed"
	}
	if s == pinnedCrashes {
		m.class = "Guaranteed"
	}
	if s == resized || s == deferred {
		m.class = "Burstable"
	}
	w := workload{kind: pick(d, "Deployment", "Deployment", "DaemonSet", "Pod"), shape: s, replicas: 1}
	spec := object{"terminationGracePeriodSeconds": 1}
	var inits, containers []any
	switch s {
	case withInit:
		inits = append(inits, m.container(finishedContainer, "true"))
	case withSidecar:
		sidecar := m.container("sidecar")
		sidecar["restartPolicy"] = "Always"
		inits = append(inits, sidecar)
	case overhead:
		spec["runtimeClassName"] = runtimeClass
		m.milliCPU += overheadMilliCPU
	case slowInit:
		inits = append(inits, m.script(spec, gatedContainer, waitFor(initGate.file(trial))))
	case noImage, deviceNoImage:
		c := m.container(imagelessContainer)
		c["image"], c["imagePullPolicy"] = lateImage(trial), "Never"
		containers = append(containers, c)
	case noNetwork:
		w.kind, spec["hostNetwork"] = "Pod", false
		containers = append(containers, m.container(unconnectedContainer))
	case crashLoop, deviceCrashes, pinnedCrashes, coresCrashes, memoryCrashes:
		containers = append(containers, m.script(spec, crashingContainer, "[ -e "+crashGate.file(trial)+" ] && exec sleep inf"))
	case restarted:
		marker := fmt.Sprint(crashGate.file(trial), "-once-", d.Uint32())
		containers = append(containers, m.script(spec, restartedContainer, "[ -e "+marker+" ] && exec sleep inf; ! touch "+marker))
	case halfDone, allDone:
		w.kind, spec["restartPolicy"] = "Job", pick(d, "Never", "OnFailure")
		containers = append(containers, m.container(finishedContainer, "true"))
	case terminating:
		w.kind = "Pod"
		containers = append(containers, m.script(spec, gatedContainer, waitFor(endGate.file(trial))))
	case awkward:
		cpus := pick(d, 1, 1, 3, 7)
		limits := object{"cpu": cpus, "memory": pick(d, "64Mi", "9Gi")} // more than one of two NUMA nodes has
		containers = append(containers, object{"name": "app", "resources": object{"limits": limits}})
		m.milliCPU += cpus * 1000
	case batch:
		w.kind, spec["restartPolicy"] = "Job", "Never"
	case replicated:
		w.kind, w.replicas = "Deployment", 2
	case critical: // it is as small as a network plugin
		w.kind, spec["priorityClassName"] = "DaemonSet", criticalClass
		containers = append(containers, object{"name": "app", "resources": object{"requests": object{"cpu": "250m", "memory": "64Mi"}}})
		m.milliCPU += 250
	case pinned, departed:
		containers = append(containers, object{"name": "app", "resources": guaranteed(2)})
		m.milliCPU += 2000
	case withDevice:
		containers = append(containers, usingDevice(m.container("app")))
	case resized, deferred:
		w.kind = "Pod"
	}
	switch s {
	case deviceCrashes, deviceNoImage:
		usingDevice(containers[0].(object))
	case coresCrashes:
		cpus := n.cpus() / 2
		containers[0].(object)["resources"], m.milliCPU = guaranteed(cpus), cpus*1000
	case memoryCrashes:
		overHalfOfNUMANode := fmt.Sprint(n.machine.MemoryKiB[0]*5/8, "Ki")
		resources := object{"limits": object{"cpu": "100m", "memory": overHalfOfNUMANode}}
		inits = append(inits, object{"name": finishedContainer, "command": []string{"true"}, "resources": resources})
		containers[0].(object)["resources"], m.milliCPU = resources, 100
	}
	alone := slices.Contains([]shape{allDone, terminating, noNetwork, awkward, critical, pinned, departed, withDevice,
		deviceCrashes, deviceNoImage, pinnedCrashes, coresCrashes, memoryCrashes}, s)
	if containers == nil || s == halfDone || (!alone && d.oneIn(2)) {
		containers = append(containers, m.container("app"))
	}
	if s == plain && d.oneIn(4) {
		helper := m.container("helper")
		helper["resizePolicy"] = []any{object{"resourceName": "memory", "restartPolicy": "RestartContainer"}}
		containers = append(containers, helper)
	}
	spec["initContainers"], spec["containers"] = inits, containers
	w.spec, w.milliCPU = spec, m.milliCPU*w.replicas
	return w
}

// fillerWorkload requests what is left of a node's CPUs.
func fillerWorkload(d dice, milliCPU int) workload {
	resources := object{"requests": object{"cpu": fmt.Sprint(milliCPU, "m")}}
	if milliCPU >= 1000 && d.oneIn(2) {
		resources = object{"limits": object{"cpu": milliCPU / 1000, "memory": "64Mi"}}
	}
	spec := object{"terminationGracePeriodSeconds": 1, "containers": []any{object{"name": "app", "resources": resources}}}
	return workload{kind: "Deployment", shape: filler, replicas: 1, spec: spec, milliCPU: milliCPU}
}

// inPlace reports whether each container of a pod has reached the state that its name stands for.
func (p pod) inPlace() bool {
	for _, c := range p.containers() {
		var reached bool
		switch c.Name {
		case gatedContainer: // those after it wait
			return c.State.Running != nil
		case crashingContainer:
			reached = c.RestartCount > 0 && c.State.Running == nil
		case restartedContainer:
			reached = c.RestartCount > 0 && c.State.Running != nil
		case imagelessContainer:
			reached = c.State.Waiting != nil && c.State.Waiting.Reason == "ErrImageNeverPull"
		case unconnectedContainer:
			reached = c.State.Waiting != nil
		case finishedContainer:
			reached = c.State.Terminated != nil && (len(p.containers()) > 1 || p.Status.Phase == "Succeeded")
		default:
			reached = c.State.Running != nil
		}
		if !reached {
			return false
		}
	}
	return len(p.containers()) > 0
}
