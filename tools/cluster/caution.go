//go:build linux

package main

import (
	"regexp"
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

// idleAtRisk returns the idle pods that the kubelet rejects whenever their device plugin returns late. No step can end that
// risk, so it deserves a warning, but no alarm.
func (r *recording) idleAtRisk() []pod {
	if r.Question.Kind == rebootTrial { // the list is from before the reboot
		return nil
	}
	return slices.DeleteFunc(r.listedPods(), func(p pod) bool { return !p.isIdle() || !p.requestsDevice() })
}

// initializingAtRisk returns the pods of idleAtRisk that run an init container. Waiting would save that container's work.
func (r *recording) initializingAtRisk() []pod {
	runs := func(c container) bool { return c.State.Running != nil }
	return slices.DeleteFunc(r.idleAtRisk(), func(p pod) bool { return !slices.ContainsFunc(p.Status.InitContainerStatuses, runs) })
}

// awaitsInit reports whether an answer names an init container's pod, for whose sake ckpt fix must leave the kubelet running.
func (r *recording) awaitsInit(a answer) bool {
	kubeletWorks := r.Question.Running || !r.Question.changesFirst()
	isNamed := func(p pod) bool { return strings.Contains(a.text, "/"+p.Metadata.Name) }
	return kubeletWorks && slices.ContainsFunc(r.initializingAtRisk(), isNamed)
}

// endedInitWork describes the rejection of a pod whose init container ckpt fix has put at risk without consent; or returns "".
func (r *recording) endedInitWork() string {
	if !r.FixStoppedKubelet || slices.Contains(r.Fix, allowLossFlag) {
		return ""
	}
	for _, h := range r.Outcome.Harms {
		if slices.ContainsFunc(r.initializingAtRisk(), h.stops) {
			return "fix stopped a working kubelet without consent, while an init container ran: " + h.Text
		}
	}
	return ""
}

func (h harm) stops(p pod) bool { return h.Kind == podStopped && h.UID == p.Metadata.UID }

// unexpectedError is the kubelet's reason for a late device plugin, but also for a lack of CPUs or memory.
const unexpectedError = "UnexpectedAdmissionError"

// latePluginError matches the kubelet's messages for a late device plugin. Some recordings have only the reason.
var latePluginError = regexp.MustCompile(unexpectedError + `($|.*cannot allocate (unhealthy|unregistered) device)`)

func (h harm) isForLatePlugin() bool { return latePluginError.MatchString(h.Text) }

func (t threat) isForLatePlugin() bool {
	return t.Rejection.Reason == unexpectedError && strings.Contains(t.Rejection.Detail, "must register")
}

func (f finding) warnsOf(p pod) bool {
	return f.Severity == "warning" && strings.Contains(f.Message, "/"+p.Metadata.Name)
}

func (a answer) warnsOf(p pod) bool {
	return slices.ContainsFunc(a.Findings, func(f finding) bool { return f.warnsOf(p) })
}

// outcomeBeyondWarnings returns the outcome without the idle pods that were rejected for a late plugin, if one of the answers
// has warned of them.
func (r *recording) outcomeBeyondWarnings(said ...answer) outcome {
	o := r.Outcome
	o.Harms = slices.Clone(o.Harms)
	for _, p := range r.idleAtRisk() {
		if slices.ContainsFunc(said, func(a answer) bool { return a.warnsOf(p) }) {
			o.Harms = slices.DeleteFunc(o.Harms, func(h harm) bool { return h.stops(p) && h.isForLatePlugin() })
		}
	}
	return o
}

// judgeCaution returns the verdict on an answer whose alarm or --allow-loss protects nothing, and v for any other answer.
func (r *recording) judgeCaution(a answer, v verdict) verdict {
	switch {
	case v.class.wrong(), v.class == unsettled:
		return v
	case r.isNeedlessAlarm(a):
		return verdict{falseAlarm, "exit code 1 for a late plugin, although the pod runs no app container"}
	case !slices.ContainsFunc(a.steps(), func(step action) bool { return step.AllowLoss }), r.awaitsInit(a):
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
	return r.namesOnlyLatePlugins(a)
}

// namesOnlyLatePlugins reports whether each threat in an answer is that of a late plugin to an idle pod.
func (r *recording) namesOnlyLatePlugins(a answer) bool {
	idle := r.idleAtRisk()
	for _, t := range a.Admission {
		if !t.isForLatePlugin() || !slices.ContainsFunc(idle, t.isAbout) {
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
	if !r.namesOnlyLatePlugins(a) {
		return ""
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
		return "for a late plugin, although the pod runs no app container"
	case !hasPolicy:
		return "for a loss that the policy rules out"
	}
	return ""
}
