//go:build linux

package main

import (
	"cmp"
	"fmt"
	"strings"
)

// harm is what a pod lost.
type harm struct {
	Pod  string   `json:"pod"`
	UID  string   `json:"uid"`
	Kind harmKind `json:"kind"`
	Text string   `json:"text"`
	// Workload identifies the pod on a twin of the node, where its name and UID differ.
	Workload string `json:"workload,omitempty"`
}

type harmKind string

const (
	podStopped harmKind = "stopped"
	podMoved   harmKind = "moved" // or it lost an assignment
	// podRestarted is for a pod that goes on with a new container, and has lost nothing else.
	podRestarted harmKind = "restarted"
	// podIntrudes is for a pod of the shared pool that runs on the CPUs of another.
	podIntrudes harmKind = "intrudes"
	// podReplaced is for a static pod that got a new UID and, by luck, an assignment like
	// its old one. That justifies an alarm but does not call for one.
	podReplaced harmKind = "replaced"
	// podLockedOut is for a static pod that was rejected, and ran once the state files were deleted.
	podLockedOut harmKind = "locked out"
)

// harms has the first harm that was found for each pod, by its name.
type harms map[string]harm

func (h harms) add(p pod, kind harmKind, format string, args ...any) {
	name := p.Metadata.Name
	old, found := h[name]
	if !found || old.Kind == podReplaced || old.Kind == podRestarted {
		h[name] = harm{name, p.Metadata.UID, kind, fmt.Sprintf(format, args...), cmp.Or(p.Metadata.Labels[workloadLabel], name)}
	}
}

// addEnded adds the pods that have ended since before, and new static pods that were rejected.
func (h harms) addEnded(before, after view) {
	for name, was := range before.pods {
		is, exists := after.pods[name]
		switch {
		case !was.live():
		case !exists:
			h.add(was, podStopped, "%s is gone", name)
		case !is.live():
			h.add(was, podStopped, "%s is %s: %s %s", name, is.Status.Phase, is.Status.Reason, is.Status.Message)
		}
	}
	for name, is := range after.pods {
		_, existed := before.pods[name]
		if !existed && is.staticUID() != "" && !is.live() {
			h.add(is, podStopped, "the new %s is %s: %s %s", name, is.Status.Phase, is.Status.Reason, is.Status.Message)
		}
	}
}

// compare says what pods and their running containers have lost.
func compare(before, after view) harms {
	lost := harms{}
	lost.addEnded(before, after)
	for name, was := range before.held {
		if was.transient {
			continue
		}
		p := before.pods[podOf(name)]
		is, runs := after.held[name]
		had, has := before.assigned[name], after.assigned[name]
		replaced := p.staticUID() != after.pods[podOf(name)].staticUID()
		gainsMemory := had.memory == "" && has.memory != "" // which a policy was switched on for
		switch {
		case !runs: // if its pod has ended too, that is known already
			lost.add(p, podRestarted, "%s has ended", name)
		case before.exclusive(name) && is.cpus != was.cpus:
			lost.add(p, podMoved, "%s had CPUs %s, now %s", name, was.cpus, is.cpus)
		case is.mems != was.mems && !gainsMemory:
			lost.add(p, podMoved, "%s had NUMA nodes %s, now %s", name, was.mems, is.mems)
		case had.memory != has.memory && !gainsMemory && !after.reusesMemoryOf(name, had):
			lost.add(p, podMoved, "%s had memory %q, now %q", name, had.memory, has.memory)
		case had.devices != has.devices:
			lost.add(p, podMoved, "%s had devices %q, now %q", name, had.devices, has.devices)
		case is.id != was.id && !replaced:
			lost.add(p, podRestarted, "%s was restarted", name)
		case replaced && had != assignment{}:
			lost.add(p, podReplaced, "%s was replaced, and has the same assignment again", name)
		}
		if owner := intrudesOn(before, after, name); owner != "" {
			lost.add(p, podIntrudes, "%s runs on CPUs %s, of which %s owns some", name, is.cpus, owner)
		}
	}
	return lost
}

// reusesMemoryOf reports whether the memory that a gated init container had is still reserved for its pod, on the same NUMA
// nodes. The kubelet moves such memory to the entry of a later container, which runs only after the init container has ended.
func (v view) reusesMemoryOf(name string, had assignment) bool {
	var reserved int64
	for other, has := range v.assigned {
		_, runs := v.held[other]
		if podOf(other) == podOf(name) && has.memoryNodes == had.memoryNodes && (other == name || !runs) {
			reserved += has.memoryBytes
		}
	}
	return v.pods[podOf(name)].gatedInit(name) && reserved >= had.memoryBytes
}

// intrudesOn returns a container of another pod that still runs on its exclusive CPUs, and
// has come to share them with this one; or "".
func intrudesOn(before, after view, name string) string {
	gained := cpusOf(after.held[name].cpus).Difference(cpusOf(before.held[name].cpus))
	for other, was := range before.held {
		owns := before.exclusive(other) && after.held[other] == was
		if owns && podOf(other) != podOf(name) && !gained.Intersection(cpusOf(was.cpus)).IsEmpty() {
			return other
		}
	}
	return ""
}

// addStarted adds what the containers lack that were waiting before and run now. They have
// not used their assignments yet, so others of the same size will do.
func (h harms) addStarted(before, after view) {
	for _, name := range before.waiting() {
		p := before.pods[podOf(name)]
		is, runs := after.held[name]
		had, has := before.assigned[name], after.assigned[name]
		pinned := after.exclusive(name) && cpusOf(is.cpus).Size() == cpusOf(had.cpus).Size()
		switch {
		case !runs:
		case before.exclusive(name) && !pinned:
			h.add(p, podMoved, "%s was assigned CPUs %s, and started on %s", name, had.cpus, is.cpus)
		case has.memoryBytes < had.memoryBytes:
			h.add(p, podMoved, "%s was assigned memory %q, and started with %q", name, had.memory, has.memory)
		case len(strings.Fields(has.devices)) < len(strings.Fields(had.devices)):
			h.add(p, podMoved, "%s was assigned devices %q, and started with %q", name, had.devices, has.devices)
		}
	}
}

// waiting are the containers that will run for good once the gates are open.
func (v view) waiting() (names []string) {
	for name, p := range v.pods {
		for _, c := range p.containers() {
			h, runs := v.held[name+"/"+c.Name]
			steady := runs && !h.transient
			willRun := p.lasts(c.Name) || c.Name == crashingContainer
			if p.live() && willRun && !steady {
				names = append(names, name+"/"+c.Name)
			}
		}
	}
	return names
}
