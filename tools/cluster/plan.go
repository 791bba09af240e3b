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

	static    object     // the resources of a static pod, or nil
	residents []workload // which stay for all trials
	trials    []trialPlan
}

// trialPlan is a question, and the workloads that exist only for it.
type trialPlan struct {
	question
	number   int
	visitors []workload
}

func (n *nodePlan) cpus() int { return n.machine.NUMA * n.machine.Cores * n.machine.Threads }

// allocatableMilliCPU is what pods can request of a new node: one CPU is reserved.
func (n *nodePlan) allocatableMilliCPU() int { return (n.cpus() - 1) * 1000 }

const (
	reconcileField         = "cpuManagerReconcilePeriod"
	defaultReconcilePeriod = "10s"
)

// maxTrials is how many trials a node is used for at most.
const maxTrials = 5

func guaranteed(cpus int) object { return object{"limits": object{"cpu": cpus, "memory": "256Mi"}} }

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
	// node.yaml has a short period, which saves time but hides how long the entries of ended pods stay in the CPU file.
	if isEvenRound := number/len(releases)%2 == 0; isEvenRound {
		n.config[reconcileField] = defaultReconcilePeriod
	}

	free := n.allocatableMilliCPU()
	if d.oneIn(2) {
		n.static = pick(d, object{"requests": object{"cpu": 2}}, guaranteed(2), guaranteed(2))
		free -= 2000
	}
	for i := range pick(d, 2, 3) {
		w := n.randomWorkload(d, pick(d, plain, replicated, withInit, withSidecar, overhead), 0)
		if w.milliCPU <= free/2 {
			w.name = fmt.Sprint(w.shape, "-", i)
			n.residents = append(n.residents, w)
			free -= w.milliCPU
		}
	}

	release := n.release
	for number := 1; number <= maxTrials; number++ {
		t := trialPlan{question: n.randomQuestion(d, release, releases), number: number}
		t.visitors = n.randomVisitors(d, t, free)
		n.trials = append(n.trials, t)
		if t.Kind.isLast() {
			break
		}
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
	n.wholeCores = n.machine.Threads == 2 && d.oneIn(3)
	if n.wholeCores {
		n.config["cpuManagerPolicyOptions"] = object{"full-pcpus-only": "true"}
	}
}

func (n *nodePlan) randomVisitors(d dice, t trialPlan, free int) (visitors []workload) {
	shapes := []shape{plain, batch, batch, withInit, slowInit, slowInit, noImage, crashLoop, restarted, halfDone, allDone, terminating}
	if t.Release >= "1.33" {
		shapes = append(shapes, resized, deferred)
	}
	if t.Follow { // a drain would wait an hour for it
		shapes = slices.DeleteFunc(shapes, func(s shape) bool { return s == terminating })
	}
	if t.Kind == rebootTrial { // the others end or change with any reboot
		shapes = []shape{plain, withInit, withSidecar}
	}
	add := func(w workload) {
		w.name = fmt.Sprintf("%s-%d%c", w.shape, t.number, 'a'+len(visitors))
		visitors = append(visitors, w)
		free -= w.milliCPU
	}
	addIfFits := func(s shape) {
		if w := n.randomWorkload(d, s, t.number); w.milliCPU <= free {
			add(w)
		}
	}
	if t.Kind == resizeTrial {
		addIfFits(deferred)
	}
	if t.Kind == policyTrial {
		addIfFits(awkward)
	}
	if t.Damage != "" && t.Edited {
		addIfFits(departed)
		addIfFits(pinned)
	}
	if t.Kind == resealTrial || (t.Damage == outdated && n.pinning) {
		addIfFits(pinned)
	}
	if slices.Contains(t.Files, deviceFile) {
		addIfFits(withDevice)
	}
	if n.wholeCores && t.Kind != rebootTrial && !d.oneIn(3) {
		addIfFits(coresCrashes)
	}
	if n.config["memoryManagerPolicy"] != "None" && t.Kind != rebootTrial && d.oneIn(8) {
		addIfFits(memoryCrashes)
	}
	if n.devices && t.Kind != rebootTrial && d.oneIn(2) {
		addIfFits(pick(d, deviceCrashes, deviceNoImage))
	}
	if !n.pinning && t.Damage != "" && t.Kind != rebootTrial && !d.oneIn(3) {
		addIfFits(pinnedCrashes)
	}
	if d.oneIn(3) {
		addIfFits(critical)
	}
	for range pick(d, 1, 2, 2) {
		addIfFits(pick(d, shapes...))
	}
	if t.Damage != "" && t.Kind != rebootTrial && !d.oneIn(3) { // its assignment cannot be read from a running container
		addIfFits(pick(d, slowInit, noNetwork))
	}
	needsRoom := t.Kind == policyTrial || t.Kind == manifestTrial || t.Edited
	if free > 0 && (d.oneIn(3) || (needsRoom && d.oneIn(2))) {
		add(fillerWorkload(d, free))
	}
	return visitors
}

// randomKind draws half of the time from the ways in which operators reach the next start indirectly.
func (n *nodePlan) randomKind(d dice, release string, releases []string) trialKind {
	direct := []trialKind{restartTrial, restartTrial, reconfigureTrial, reconfigureTrial, reconfigureTrial, damageTrial, damageTrial, fixTrial, fixTrial}
	if n.pinning {
		direct = append(direct, resealTrial, resealTrial)
	}
	if n.devices {
		direct = append(direct, damageTrial, damageTrial)
	}
	if len(releases) > 1 {
		direct = append(direct, upgradeTrial, upgradeTrial)
	}
	indirect := []trialKind{editTrial, editTrial, editTrial, rebootTrial, rebootTrial, rebootTrial, manifestTrial, manifestTrial, loopTrial, loopTrial}
	if n.config["memoryManagerPolicy"] == "None" {
		indirect = append(indirect, slices.Repeat([]trialKind{policyTrial}, 5)...)
	}
	if release == "1.33" || release == "1.34" { // resizing is on, and can be turned off
		indirect = append(indirect, resizeTrial, resizeTrial)
	}
	return pick(d, pick(d, direct, indirect)...)
}

func (n *nodePlan) randomQuestion(d dice, release string, releases []string) question {
	if n.devices && d.oneIn(10) { // ckpt should advise a restart of the plugin, which the other trials rarely lead to
		return question{Release: release, Kind: damageTrial, Running: true, Follow: true, Plugin: pluginLate,
			Files: []string{deviceFile}, Damage: pick(d, outdated, outdated, deleted, emptied, truncated)}
	}
	q := question{Release: release, Kind: n.randomKind(d, release, releases), Follow: d.oneIn(3)}
	switch q.Kind {
	case reconfigureTrial, editTrial:
		q.Set, q.Edited = n.randomSettings(d), q.Kind == editTrial
	case policyTrial:
		q.Set, q.Edited, q.Follow = n.randomPolicy(d), d.oneIn(2), true
	case upgradeTrial:
		at := slices.Index(releases, release)
		next := at + pick(d, 1, 1, -1)
		if next < 0 || next == len(releases) {
			next = 2*at - next
		}
		q.NextRelease = releases[next]
	case resizeTrial:
		if release == "1.33" && slices.Contains(releases, "1.32") {
			q.NextRelease = "1.32"
		} else {
			q.Set = object{"featureGates": object{"InPlacePodVerticalScaling": false}}
		}
	case manifestTrial:
		q.Manifest = manifestAdded
		if n.static != nil {
			q.Manifest = pick(d, manifestAdded, manifestGrown, manifestTouched)
		}
	case rebootTrial:
		q.Reboot = n.randomReboot(d)
		if q.Reboot.Hardware == sameHardware && release >= "1.33" && d.oneIn(2) { // by a power cut
			q.Files, q.Damage = []string{allocatedFile, actuatedFile}, emptied
		}
		needsRepair := q.Reboot.Hardware != sameHardware || q.Damage != ""
		q.Follow = !q.Reboot.Fix && !q.Reboot.APIDown && needsRepair
	case loopTrial:
		q.Follow, q.Paused = true, d.oneIn(2)
		switch {
		case d.oneIn(4):
			q.Files, q.Damage = []string{cpuFile}, truncated
		case n.config["memoryManagerPolicy"] == "None":
			q.Set, q.Edited = n.randomPolicy(d), true
		case d.oneIn(2): // a mistake, after which the operator deletes the files in vain
			q.Set, q.Edited = object{"reservedMemory": []any{}}, true
			q.Files, q.Damage = []string{cpuFile, memoryFile}, deleted
			q.Paused = false // the kubelet fails before it opens a socket
		default:
			q.Set, q.Edited = n.randomReservation(d), true
		}
	case resealTrial:
		q.Follow = false
		q.Edit = handEdit{Change: pick(d, cpusListed, cpusMoved, cpusMoved, cpusReleased), InData: d.oneIn(2)}
	case damageTrial, fixTrial:
		q.Files, q.Damage = n.randomDamage(d, release, q.Kind)
		q.Follow = q.Kind == damageTrial && !d.oneIn(4)
		if q.Kind == fixTrial && d.oneIn(2) {
			q.Named, q.Damage = true, pick(d, digitChanged, commaLost, emptied, deleted)
		}
	}
	// A running kubelet may overwrite the damage, so an alarm about it could not be judged.
	mayRun := q.Edited || q.Kind.runsFix() || (q.Damage != "" && q.Follow)
	q.Running = q.Damage == forgotten || (mayRun && q.Kind != loopTrial && q.Kind != rebootTrial && d.oneIn(2))
	q.BlocksDrain = q.Follow && d.oneIn(3)
	if n.devices {
		q.Plugin = pick(d, pluginPrompt, pluginPrompt, pluginLate, pluginLate, pluginGone)
	}
	fixRestarts := q.Kind.runsFix() && q.Running
	if q.Plugin == pluginPrompt && (q.Follow || fixRestarts || q.Reboot.APIDown) { // the kubelet starts before the judge waits for it
		q.Plugin = pluginLate
	}
	return q
}

func (n *nodePlan) randomDamage(d dice, release string, kind trialKind) ([]string, damage) {
	validButWrong := []damage{outdated}
	if kind == damageTrial {
		validButWrong = append(validButWrong, forgotten)
	}
	if n.devices && kind == damageTrial && d.oneIn(2) { // the kubelet never notices this
		return []string{deviceFile}, pick(d, validButWrong...)
	}
	files := [][]string{{cpuFile}, {memoryFile}, {cpuFile, memoryFile}}
	if n.devices {
		files = append(files, []string{deviceFile}, []string{deviceFile})
	}
	if release >= "1.33" {
		files = append(files, []string{allocatedFile}, []string{actuatedFile}, []string{cpuFile, memoryFile, allocatedFile})
	}
	return pick(d, files...), pick(d, append(validButWrong, deleted, emptied, emptied, truncated, digitChanged)...)
}

func (n *nodePlan) randomReboot(d dice) reboot {
	hardware := []hardwareChange{sameHardware, sameHardware, lessMemory, fewerCores}
	if n.pinning && n.static["limits"] != nil {
		hardware = append(hardware, cpusOffline, cpusOffline, cpusOffline)
	}
	r := reboot{Hardware: pick(d, hardware...), APIDown: d.oneIn(3)}
	r.Fix = r.Hardware == cpusOffline || !d.oneIn(3)
	return r
}

// randomPolicy switches on a static policy that the node lacks, or both.
func (n *nodePlan) randomPolicy(d dice) object {
	set := object{}
	if !n.pinning && !d.oneIn(4) {
		set["cpuManagerPolicy"] = "static"
		if n.machine.Threads == 2 && !d.oneIn(3) {
			set["cpuManagerPolicyOptions"] = object{"full-pcpus-only": "true"}
		}
	}
	if len(set) == 0 || d.oneIn(2) {
		set["memoryManagerPolicy"] = "Static"
		set["reservedMemory"] = []any{object{"numaNode": 0, "limits": object{"memory": "1Gi"}}}
	}
	if !n.pinning && d.oneIn(2) {
		set["topologyManagerPolicy"] = "single-numa-node"
	}
	return set
}

// randomReservation reserves a little more memory on each NUMA node, or nearly all of it.
func (n *nodePlan) randomReservation(d dice) object {
	eachMiB := pick(d, 2048, n.machine.MemoryKiB[0]/1024-1024)
	var reserved []any
	for numa := range n.machine.NUMA {
		reserved = append(reserved, object{"numaNode": numa, "limits": object{"memory": fmt.Sprint(eachMiB, "Mi")}})
	}
	const evictionMiB = 100 // as in node.yaml
	return object{"reservedMemory": reserved, "systemReserved": object{"memory": fmt.Sprint(eachMiB*n.machine.NUMA-evictionMiB, "Mi")}}
}

func (n *nodePlan) randomSettings(d dice) object {
	choices := []object{
		{"maxPods": pick(d, 3, 5, 50, 200)},
		pick(d, object{"containerLogMaxFiles": 3}, object{"serializeImagePulls": false}, object{"kubeAPIQPS": 60}),
	}
	if n.static != nil && d.oneIn(2) {
		choices = append(choices, object{manifestsField: manifestDir + "s"})
	}
	if !n.pinning {
		return pick(d, append(choices,
			object{"kubeReserved": object{"cpu": pick(d, "500m", "2")}},
			object{"kubeReserved": object{"cpu": pick(d, "4", "8")}},
			object{"systemReserved": object{"memory": pick(d, "4Gi", "12Gi", "15Gi")}})...)
	}
	return pick(d, append(choices,
		object{"topologyManagerPolicy": pick(d, "none", "best-effort", "restricted", "single-numa-node")},
		object{"topologyManagerPolicy": "single-numa-node", "topologyManagerScope": pick(d, "container", "pod")},
		object{"reservedSystemCPUs": pick(d, "0-1", "0,11")},
		object{"cpuManagerPolicyOptions": object{"full-pcpus-only": "true"}},
		object{"cpuManagerPolicy": "none"})...)
}
