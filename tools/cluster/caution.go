//go:build linux

package main

import (
	"slices"
	"strings"
)

// listedPods are those that the API server had when ckpt was asked.
func (r *recording) listedPods() []pod { return parsePods(r.files[podsFile]) }

// isIdle reports whether a pod is on the node, but runs no app container. A crashing container runs only for moments.
// The status of a static pod's mirror may be outdated.
func (p pod) isIdle() bool {
	runs := func(c container) bool { return c.State.Running != nil && c.Name != crashingContainer }
	return p.live() && p.staticUID() == "" && !slices.ContainsFunc(p.Status.ContainerStatuses, runs)
}

func (p pod) requestsDevice() bool {
	for _, c := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
		if c.Resources.Limits[deviceResource] != "" {
			return true
		}
	}
	return false
}

// idleAtRisk returns the idle pods whose risk is one that every restart has. Such a pod deserves a warning, but no alarm.
func (r *recording) idleAtRisk() (pods []pod) {
	if r.Question.Kind == rebootTrial { // the list is from before the reboot
		return nil
	}
	for _, p := range r.listedPods() {
		isStoppedOnTwin := slices.ContainsFunc(r.RestartHarms, func(h harm) bool {
			return h.Workload == p.Metadata.Labels[workloadLabel] && h.Kind == podStopped
		})
		// The kubelet rejects a waiting container with a device whenever the plugin returns late.
		if p.isIdle() && (r.Question.Kind == restartTrial || p.requestsDevice() || isStoppedOnTwin) {
			pods = append(pods, p)
		}
	}
	return pods
}

func (f finding) warnsOf(p pod) bool {
	return f.Severity == "warning" && strings.Contains(f.Message, "/"+p.Metadata.Name)
}

func (a answer) warnsOf(p pod) bool {
	return slices.ContainsFunc(a.Findings, func(f finding) bool { return f.warnsOf(p) })
}

// outcomeBeyondWarnings returns the outcome without the rejections of idle pods that one of the answers has warned of.
func (r *recording) outcomeBeyondWarnings(said ...answer) outcome {
	o := r.Outcome
	o.Harms = slices.Clone(o.Harms)
	for _, p := range r.idleAtRisk() {
		if slices.ContainsFunc(said, func(a answer) bool { return a.warnsOf(p) }) {
			o.Harms = slices.DeleteFunc(o.Harms, func(h harm) bool { return h.UID == p.Metadata.UID && h.Kind == podStopped })
		}
	}
	return o
}

// stoppedIdlePod reports whether the kubelet has rejected a pod that ran no app container.
func (r *recording) stoppedIdlePod() bool {
	return slices.ContainsFunc(r.listedPods(), func(p pod) bool {
		isStopped := func(h harm) bool { return h.UID == p.Metadata.UID && h.Kind == podStopped }
		return p.isIdle() && slices.ContainsFunc(r.Outcome.Harms, isStopped)
	})
}

// judgeCaution returns the verdict on an answer whose alarm or --allow-loss protects nothing, and v for any other answer.
func (r *recording) judgeCaution(a answer, v verdict) verdict {
	switch {
	case v.class.wrong(), v.class == unsettled:
		return v
	case r.isNeedlessAlarm(a):
		return verdict{falseAlarm, "exit code 1 for a risk that every restart has, to a pod that runs no app container"}
	case !slices.ContainsFunc(a.steps(), func(step action) bool { return step.AllowLoss }):
		return v
	}
	if why := r.whyNoLossIsPossible(a); why != "" {
		return verdict{badAdvice, "--allow-loss " + why}
	}
	return v
}

// isNeedlessAlarm reports whether a bad answer is only about the risks that idleAtRisk stands for.
func (r *recording) isNeedlessAlarm(a answer) bool {
	isRestart := r.Question.Kind == restartTrial
	if a.exit != 1 || !a.promisesStart() || len(a.Admission) == 0 || !(isRestart || r.Question.isEverydayChange()) {
		return false
	}
	idle := r.idleAtRisk()
	for _, t := range a.Admission {
		// A change can put the same pod at another risk, which deserves the alarm.
		mayBeForDevice := !t.Certain && t.Rejection.Reason == "UnexpectedAdmissionError"
		if !slices.ContainsFunc(idle, t.isAbout) || !(isRestart || mayBeForDevice) {
			return false
		}
	}
	return true
}

// whyNoLossIsPossible says why the repair of the damaged files can cost the pods that an answer names nothing; or "".
func (r *recording) whyNoLossIsPossible(a answer) string {
	q := r.Question
	if q.Damage == "" || q.Set != nil {
		return ""
	}
	if q.Kind == rebootTrial {
		return "for allocation files after a boot, when no pod runs"
	}
	hasPolicy := false
	for _, file := range q.Files {
		if file != cpuFile && file != memoryFile {
			return ""
		}
		hasPolicy = hasPolicy || !slices.Contains(r.WithoutPolicy, file)
	}
	// Some pods are named for the kubelet's start, and the others for the repair itself.
	var byRepair []threat
	byStart := slices.Clone(a.Admission)
	for _, step := range a.steps() {
		for _, p := range step.Pods {
			if step.IfRejected {
				byStart = append(byStart, threat{Pod: p.UID})
			} else {
				byRepair = append(byRepair, threat{Pod: p.UID})
			}
		}
	}
	// A static policy assigns something only to Guaranteed pods.
	safe := slices.DeleteFunc(r.idleAtRisk(), func(p pod) bool { return hasPolicy && p.Status.QOSClass == "Guaranteed" })
	isReal := func(t threat) bool { return !slices.ContainsFunc(safe, t.isAbout) }
	switch {
	case slices.ContainsFunc(byStart, isReal), hasPolicy && slices.ContainsFunc(byRepair, isReal):
		return ""
	case len(byStart) > 0:
		return "for a risk that every restart has, to a pod that runs no app container"
	case !hasPolicy:
		return "for a loss that the policy rules out"
	}
	return ""
}
