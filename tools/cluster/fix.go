//go:build linux

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"k8s.io/utils/cpuset"
)

// fix runs a command line that ends with ckpt fix, agrees to its plan, and records what a replay needs.
func (op *operator) fix(line string) error {
	r := op.record
	archive, pods := nodeArchive, podsFile
	if !r.Question.Kind.runsFix() {
		archive, pods = fixArchive, fixPodsFile
		if err := op.collect(archive, pods); err != nil {
			return err
		}
	}
	r.Fix = fixFlags(line)
	onCopy, err := programAt(op.path("bin/ckpt")).fixCopy(r.files[archive], r.files[pods], r.Fix)
	if err != nil {
		return err
	}
	worked, err := op.kubeletWorks()
	if err != nil {
		return err
	}
	service := op.serviceState()
	real := &repair{rehearsal: onCopy.rehearsal}
	real.exit, err = op.shell(line).run(real, "--yes")
	if err != nil {
		return fmt.Errorf("%w: %w", errStepFailed, err)
	}
	op.said.repair = real
	if !real.refused() { // on a copy, ckpt fix may write what it refuses beside a working kubelet
		r.Plan = onCopy.plan
	}
	op.last = objection{Exit: real.exit, Text: fmt.Sprintf("ckpt fix exited with %d. %s", real.exit, real.Error)}
	if real.refused() && r.DrainFailed {
		r.HeldBack = &op.last
	}
	r.FixStoppedKubelet = worked && op.serviceState() != service
	op.started = op.serviceState() != service && op.kubeletRuns()
	r.FixStartedKubelet = op.started
	// Before an upgrade, fix leaves the kubelet stopped on purpose, so that it does not write the old format again.
	awaitsUpgrade := real.Written && r.Question.NextRelease != ""
	if !worked || awaitsUpgrade {
		return nil
	}
	works, err := op.kubeletWorks()
	r.Stranded = !works
	return err
}

// reseal keeps the edit of the CPU file. If ckpt refuses an edit that concerns a pod, the operator accepts the risk.
func (op *operator) reseal() error {
	const command = "ckpt fix " + resealFlag + " " + cpuFile
	if err := op.fix(command); err != nil || op.record.Stranded {
		return err
	}
	if op.said.repair.refused() && op.record.Question.Edit.Change != cpusListed {
		return op.fix(command + " " + allowLossFlag)
	}
	return nil
}

var (
	// impactRow matches a row with the label "impact", and the lines that continue it.
	impactRow        = regexp.MustCompile(`(?m)^  impact  .*(\n   .*)*`)
	rejectionWarning = regexp.MustCompile(`reject|(will|may) stop`)
)

// namedInPlan returns the harmed pods that an impact row of the plan has named. A warning of other CPUs does not announce a rejection.
func (r rehearsal) namedInPlan(harms []harm) (named []threat) {
	for _, row := range impactRow.FindAllString(r.planText, -1) {
		for _, h := range harms {
			isUnderstated := h.Kind == podStopped && !rejectionWarning.MatchString(row)
			if strings.Contains(row, "/"+h.Pod) && !isUnderstated {
				named = append(named, threat{Pod: h.UID})
			}
		}
	}
	return named
}

// handEdit is a deliberate edit of the CPU file.
type handEdit struct {
	Change cpuChange `json:"change"`
	// InData says that the edit is made in the field "data" if the file has one, and not at the top level.
	InData bool `json:"inData,omitempty"`
}

type cpuChange string

const (
	cpusListed   cpuChange = "cpus-listed"   // the shared CPUs are written one by one, which changes nothing
	cpusMoved    cpuChange = "cpus-moved"    // a container swaps one of its CPUs for a shared one
	cpusReleased cpuChange = "cpus-released" // a container's entry is removed, and its CPUs are shared
)

// cpuEdit is the new content of a CPU file.
type cpuEdit struct {
	shared cpuset.CPUSet
	// uid and container name the entry that gets the CPUs in own. uid is "" if no entry changes.
	uid, container string
	own            cpuset.CPUSet
}

// planEdit makes a change to the first running container that has exclusive CPUs. It returns false if the node has no such
// container, or no CPU to move it to.
func (v view) planEdit(change cpuChange, reserved cpuset.CPUSet) (cpuEdit, bool) {
	e := cpuEdit{shared: cpusOf(v.sharedCPUs)}
	free := e.shared.Difference(reserved).List()
	if change == cpusListed || (change == cpusMoved && len(free) == 0) {
		return e, false
	}
	for _, name := range slices.Sorted(maps.Keys(v.held)) {
		p := v.pods[podOf(name)]
		// An init container shares its CPUs with the containers after it, so its entry would have to change too.
		if !v.exclusive(name) || v.held[name].transient || len(p.Spec.InitContainers) > 0 {
			continue
		}
		had := cpusOf(v.assigned[name].cpus)
		if change == cpusMoved {
			e.own = cpuset.New(append(had.List()[1:], free[len(free)-1])...)
		}
		e.shared = e.shared.Union(had).Difference(e.own)
		e.uid, e.container = p.Metadata.UID, strings.TrimPrefix(name, podOf(name)+"/")
		return e, true
	}
	return e, false
}

// apply returns the edited file, indented as jq would leave it.
func (e cpuEdit) apply(text []byte, inData bool) ([]byte, error) {
	var file object
	if err := json.Unmarshal(text, &file); err != nil {
		return nil, err
	}
	if data, hasData := file["data"].(string); hasData && inData {
		edited, err := e.apply([]byte(data), false)
		if err != nil {
			return nil, err
		}
		file["data"] = strings.Join(strings.Fields(string(edited)), "") // no name or value has a space
		return json.MarshalIndent(file, "", "  ")
	}
	var shared []string
	for _, cpu := range e.shared.List() {
		shared = append(shared, fmt.Sprint(cpu))
	}
	file["defaultCpuSet"] = strings.Join(shared, ",")
	entries, _ := file["entries"].(object)
	containers, hasPod := entries[e.uid].(object)
	switch {
	case e.uid == "":
	case !hasPod:
		return nil, errors.New("the CPU file has lost the entry to edit")
	case !e.own.IsEmpty():
		containers[e.container] = e.own.String()
	case len(containers) > 1:
		delete(containers, e.container)
	default:
		delete(entries, e.uid)
	}
	return json.MarshalIndent(file, "", "  ")
}

// editByHand edits the CPU file, and leaves its checksums as they are.
func (op *operator) editByHand(edit handEdit) error {
	reserved, _ := op.plan.config["reservedSystemCPUs"].(string)
	planned, changesEntry := op.remaining.planEdit(edit.Change, cpusOf(reserved).Union(cpuset.New(0)))
	if !changesEntry {
		op.record.Question.Edit.Change = cpusListed
	}
	path := op.path(op.node, cpuFile)
	text, err := os.ReadFile(path)
	if err == nil {
		text, err = planned.apply(text, edit.InData)
	}
	if err != nil {
		return err
	}
	return os.WriteFile(path, text, 0)
}
