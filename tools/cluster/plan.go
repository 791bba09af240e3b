//go:build linux

package main

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/kubeckpt/ckpt/tools/machine"
)

// nodePlan is a random node, and the trials to run on it.
type nodePlan struct {
	name    string
	release string
	machine machine.Machine
	config  object

	pinning    bool // it has a static policy
	wholeCores bool
	devices    bool

	static    object     // the specification of a static pod, or nil
	residents []workload // which stay for all trials
	trials    []trialPlan
}

// trialPlan is a question, and the workloads that exist only for it.
type trialPlan struct {
	question
	number   int
	visitors []workload
}

// allocatableMilliCPU is what pods can request of a new node: one CPU is reserved.
func (n *nodePlan) allocatableMilliCPU() int {
	return (n.machine.NUMA*n.machine.Cores*n.machine.Threads - 1) * 1000
}

// planNode makes the same plan for the same arguments. Nodes take turns with the releases.
func planNode(seed uint64, number int, releases []string) *nodePlan {
	d := dice{rand.New(rand.NewPCG(seed, uint64(number)))}
	n := &nodePlan{name: fmt.Sprintf("%d-%03d", seed, number), release: releases[number%len(releases)], devices: d.oneIn(3)}
	n.machine = machine.Machine{NUMA: pick(d, 1, 2, 2, 2), Threads: pick(d, 1, 2)}
	n.machine.Cores = pick(d, 12, 16, 24) / n.machine.NUMA / n.machine.Threads
	n.machine.MemoryKiB = slices.Repeat([]int{(16 << 20) / n.machine.NUMA}, n.machine.NUMA)
	if d.oneIn(4) {
		n.machine.Huge2M = slices.Repeat([]int{256}, n.machine.NUMA)
	}
	n.choosePolicies(d)

	free := n.allocatableMilliCPU()
	if d.oneIn(3) {
		resources := pick(d, object{"requests": object{"cpu": 2}}, object{"limits": object{"cpu": 2, "memory": "256Mi"}})
		n.static = object{"terminationGracePeriodSeconds": 1, "containers": []any{object{"name": "app", "resources": resources}}}
		free -= 2000
	}
	for i := range pick(d, 2, 3) {
		w := n.randomWorkload(d, pick(d, plain, plain, withInit, withSidecar, overhead), 0)
		if w.milliCPU <= free/2 {
			w.name = fmt.Sprint(w.shape, "-", i)
			n.residents = append(n.residents, w)
			free -= w.milliCPU
		}
	}

	release := n.release
	count := pick(d, 2, 3, 4, 4)
	for number := 1; number <= count; number++ {
		t := trialPlan{question: n.randomQuestion(d, release, releases, number == count), number: number}
		t.visitors = n.randomVisitors(d, t, free)
		n.trials = append(n.trials, t)
		if t.NextRelease != "" {
			release = t.NextRelease
		}
	}
	return n
}

func (n *nodePlan) choosePolicies(d dice) {
	n.config = object{"nodeStatusUpdateFrequency": "2s"} // the scheduler learns of devices sooner
	n.pinning = !d.oneIn(3)
	if !n.pinning || d.oneIn(4) {
		n.config["memoryManagerPolicy"], n.config["reservedMemory"] = "None", []any{}
	}
	if !n.pinning {
		n.config["cpuManagerPolicy"], n.config["reservedSystemCPUs"] = "none", ""
		n.config["kubeReserved"] = object{"cpu": "1"}
		return
	}
	n.config["topologyManagerPolicy"] = pick(d, "none", "best-effort", "restricted", "single-numa-node")
	n.config["topologyManagerScope"] = pick(d, "container", "container", "pod")
	n.wholeCores = n.machine.Threads == 2 && d.oneIn(5)
	if n.wholeCores {
		n.config["cpuManagerPolicyOptions"] = object{"full-pcpus-only": "true"}
	}
}

func (n *nodePlan) randomVisitors(d dice, t trialPlan, free int) (visitors []workload) {
	shapes := []shape{plain, withInit, slowInit, slowInit, noImage, crashLoop, restarted, halfDone, allDone, terminating}
	if t.Release >= "1.33" {
		shapes = append(shapes, resized, deferred)
	}
	add := func(w workload) {
		w.name = fmt.Sprintf("%s-%d%c", w.shape, t.number, 'a'+len(visitors))
		visitors = append(visitors, w)
		free -= w.milliCPU
	}
	for range pick(d, 1, 2, 2, 3) {
		if w := n.randomWorkload(d, pick(d, shapes...), t.number); w.milliCPU <= free {
			add(w)
		}
	}
	if free > 0 && d.oneIn(3) {
		add(fillerWorkload(d, free))
	}
	return visitors
}

// randomQuestion damages a file only in the last trial of a node: after that, the files
// may no longer be as a kubelet would have written them.
func (n *nodePlan) randomQuestion(d dice, release string, releases []string, last bool) question {
	q := question{Release: release, Kind: pick(d, restartTrial, restartTrial, restartTrial, reconfigureTrial, upgradeTrial)}
	if last {
		q.Kind = pick(d, fixTrial, fixTrial, fixTrial, damageTrial)
	}
	if q.Kind == upgradeTrial && len(releases) == 1 {
		q.Kind = restartTrial
	}
	if n.devices {
		q.Plugin = pick(d, pluginPrompt, pluginPrompt, pluginLate, pluginLate, pluginGone)
	}
	switch q.Kind {
	case reconfigureTrial:
		q.Set = n.randomSettings(d)
	case upgradeTrial:
		next := slices.Index(releases, release) + 1
		if next == len(releases) {
			next -= 2
		}
		q.NextRelease = releases[next]
	case damageTrial, fixTrial:
		files := [][]string{{cpuFile}, {memoryFile}, {cpuFile, memoryFile}}
		if n.devices {
			files = append(files, []string{deviceFile}, []string{deviceFile})
		}
		if release >= "1.33" {
			files = append(files, []string{pick(d, allocatedFile, allocatedFile, actuatedFile)})
		}
		q.Files, q.Damage = pick(d, files...), pick(d, deleted, deleted, emptied, truncated, digitChanged)
	}
	return q
}

func (n *nodePlan) randomSettings(d dice) object {
	choices := []object{{"maxPods": pick(d, 3, 5, 200)}, {"containerLogMaxFiles": 3}}
	if !n.pinning {
		return pick(d, append(choices,
			object{"kubeReserved": object{"cpu": pick(d, "500m", "2")}},
			object{"kubeReserved": object{"cpu": pick(d, "4", "8")}},
			object{"systemReserved": object{"memory": pick(d, "4Gi", "12Gi")}},
			object{"cpuManagerPolicy": "static"})...)
	}
	return pick(d, append(choices,
		object{"topologyManagerPolicy": pick(d, "none", "best-effort", "restricted", "single-numa-node")},
		object{"topologyManagerPolicy": "single-numa-node", "topologyManagerScope": pick(d, "container", "pod")},
		object{"reservedSystemCPUs": pick(d, "0-1", "0,11")},
		object{"cpuManagerPolicyOptions": object{"full-pcpus-only": "true"}},
		object{"cpuManagerPolicy": "none"})...)
}
