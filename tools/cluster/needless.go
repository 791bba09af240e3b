//go:build linux

package main

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strings"
)

// needlessHarm says how the advice or ckpt fix did more harm than the fault; or "". Announcing such harm is no excuse.
func (r *recording) needlessHarm() string {
	switch {
	case r.Stranded:
		return "fix found the kubelet working, and left it failing"
	case r.Deleted != nil:
		return "a step deleted or restarted healthy pods: " + strings.Join(r.Deleted, ", ")
	case r.Destroyed != nil:
		return "a step deleted running pods that do not come back, or several replicas at once: " + strings.Join(r.Destroyed, ", ")
	case r.StoppedCritical != "" && r.Unheeded != nil && r.Unheeded.spares(r.StoppedCritical):
		return "a step took " + r.StoppedCritical + " off the node, but the kubelet keeps that critical pod"
	case r.neededNoAdvice() && slices.ContainsFunc(r.Steps, action.removesPods):
		return "a step took pods off the node, but they keep running without that step"
	}
	return ""
}

// neededNoAdvice reports whether a twin of the node lost nothing, although the advice was ignored there.
func (r *recording) neededNoAdvice() bool {
	return r.Unheeded != nil && r.Unheeded.isHarmless()
}

// spares reports whether the kubelet started, and the pods of a workload lost nothing.
func (o outcome) spares(workload string) bool {
	return o.Started && !slices.ContainsFunc(o.Harms, func(h harm) bool { return h.Workload == workload })
}

// destroyedPods returns the sorted names of the pods that one command must not delete, even if they have lost something.
// deleted are all running pods that the command has deleted.
func destroyedPods(deleted []pod) (names []string) {
	for _, p := range deleted {
		isOtherReplica := func(other pod) bool {
			return other.Metadata.Name != p.Metadata.Name && slices.Equal(other.Metadata.OwnerReferences, p.Metadata.OwnerReferences)
		}
		if p.isBare() || p.Spec.RestartPolicy == "Never" || slices.ContainsFunc(deleted, isOtherReplica) {
			names = append(names, p.Metadata.Name)
		}
	}
	slices.Sort(names)
	return names
}

// healthyPods returns the sorted names of the pods that no step has a reason to delete or restart. before is the node
// before the trial.
func (r *recording) healthyPods(before, now view) (names []string) {
	for name, p := range before.pods {
		hasLost := slices.ContainsFunc(r.Outcome.Harms, func(h harm) bool {
			return h.Pod == name && (h.Kind == podStopped || h.Kind == podMoved || h.Kind == podLockedOut)
		})
		if p.remainsAmong(now.pods) && !hasStopped(name, before, now) && !hasLost {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// hasStopped reports whether a lasting container of a pod runs no more. The kubelet stops a rejected pod some seconds
// before it reports the pod as failed.
func hasStopped(pod string, before, now view) bool {
	for container, was := range before.held {
		if _, runs := now.held[container]; podOf(container) == pod && !was.transient && !runs {
			return true
		}
	}
	return false
}

// remainsAmong reports whether a later list has the pod, and the pod has neither ended nor been deleted.
func (p pod) remainsAmong(later map[string]pod) bool {
	is := later[p.Metadata.Name]
	return is.Metadata.UID == p.Metadata.UID && is.live() && is.Metadata.DeletionTimestamp == ""
}

// restartPods takes a restart-pods step, and records the pods that it should have spared. A step without a command
// is not taken, but judged by the pods that it names.
func (op *operator) restartPods(step action) error {
	before, err := op.pods(op.node)
	if err != nil {
		return err
	}
	now := op.viewOf(op.node, before)
	healthy := op.record.healthyPods(op.remaining, now)
	var failure error
	if step.Run != "" {
		failure = op.runKubectl(step)
	}
	after, err := op.pods(op.node)
	if err != nil {
		return err
	}
	for _, name := range healthy {
		if step.restartsByHand(name) || !before[name].remainsAmong(after) {
			op.record.Deleted = append(op.record.Deleted, name)
		}
	}
	var deleted []pod
	for name, p := range op.remaining.pods {
		ran := p.remainsAmong(before) && !hasStopped(name, op.remaining, now)
		if ran && !p.remainsAmong(after) {
			deleted = append(deleted, p)
		}
	}
	op.record.Destroyed = append(op.record.Destroyed, destroyedPods(deleted)...)
	// kubectl fails for a pod that its controller has replaced already, and deletes the others.
	isReplaced := func(named namedPod) bool { return before[named.Name].Metadata.UID != named.UID }
	if !step.IfRejected && slices.ContainsFunc(step.Pods, isReplaced) {
		return nil
	}
	return failure
}

// kubeletWorks reports whether the kubelet runs and serves its pods. It waits for a kubelet that has only just started.
func (b *bench) kubeletWorks() (bool, error) {
	service := b.serviceState()
	err := awaitDeviceManager(b.root(b.node), func() bool { return b.hasEnded(service) })
	if err == nil {
		err = b.awaitStaticPods(service)
	}
	if errors.Is(err, errKubeletEnded) {
		return false, nil
	}
	return err == nil, err
}

// awaitDeviceManager waits until the kubelet below root listens for device plugins. The kubelet does so only after it has accepted its
// CPU and memory files. Its unit is active and its ports answer before that.
func awaitDeviceManager(root string, hasEnded func() bool) error {
	return within(settleLimit, "the kubelet's device manager", func() error {
		if hasEnded() {
			return errKubeletEnded
		}
		conn, err := net.Dial("unix", filepath.Join(root, filepath.Dir(deviceFile), "kubelet.sock"))
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

// clone returns a plan for a twin of the node as it is now, with a kubelet of the given release.
func (n *nodePlan) clone(release string) *nodePlan {
	twin := *n
	twin.release, twin.config = release, maps.Clone(n.config)
	return &twin
}

// tryWithoutAdvice finds out what would have happened without the advice, if that was a precaution. It replaces the node
// with a twin, which is made from the plan that the node had before the trial.
func (b *bench) tryWithoutAdvice(before *nodePlan, t trialPlan, r *recording) error {
	if !r.Outcome.Started || !slices.ContainsFunc(r.Steps, t.isPrecaution) {
		return nil
	}
	t.Follow = false
	control, saidOfTwin, err := b.tryOnTwin(before, t)
	// A kubelet may admit pods by the limits that the API server still has, so a lower limit can hurt one start later.
	if err == nil && t.Set != nil && control.Outcome.isHarmless() {
		control.Outcome, err = b.restartAgain(t)
	}
	if err != nil {
		return fmt.Errorf("the control without the advice: %w", err)
	}
	// The twin's pods may have got other CPUs, so that ckpt advises no precaution there.
	if slices.ContainsFunc(saidOfTwin.chooseAdvice(control.files[podsFile]).steps(), t.isPrecaution) {
		r.Unheeded = &control.Outcome
	}
	return nil
}

func (b *bench) tryOnTwin(plan *nodePlan, t trialPlan) (*recording, answers, error) {
	if err := b.close(); err != nil {
		return nil, answers{}, err
	}
	b.plan = plan.clone(t.Release)
	b.plan.name += "-twin"
	control := &recording{Question: t.question, files: map[string]string{}}
	said, err := b.try(t, control)
	return control, said, err
}

func (b *bench) restartAgain(t trialPlan) (outcome, error) {
	before, err := b.steadyView()
	if err := errors.Join(err, b.stopKubelet(b.node)); err != nil {
		return outcome{}, err
	}
	b.plugin.stop()
	return b.observe(t, before)
}

// deleteFilesOfOldPolicies does what Kubernetes documents for a change of policy, except for the drain.
func (b *bench) deleteFilesOfOldPolicies(set object) error {
	var files []string
	for field, file := range map[string]string{"cpuManagerPolicy": cpuFile, "memoryManagerPolicy": memoryFile} {
		if set[field] != nil {
			files = append(files, file)
		}
	}
	return change(remove, files...)(b.cluster, b.node)
}
