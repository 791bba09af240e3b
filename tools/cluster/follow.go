//go:build linux

package main

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

// action is one instruction of an answer, as data.
type action struct {
	Kind       string     `json:"kind"`
	Text       string     `json:"text"`
	Run        string     `json:"run,omitempty"`
	Command    string     `json:"command,omitempty"`
	File       string     `json:"file,omitempty"`
	Field      string     `json:"field,omitempty"`
	Flag       string     `json:"flag,omitempty"`
	YAML       string     `json:"yaml,omitempty"`
	Pods       []namedPod `json:"pods,omitempty"`
	AllowLoss  bool       `json:"allowLoss,omitempty"`
	Instead    bool       `json:"instead,omitempty"`
	IfRejected bool       `json:"ifRejected,omitempty"`
}

type namedPod struct {
	UID    string `json:"uid"`
	Name   string `json:"name,omitempty"`
	Static bool   `json:"static,omitempty"`
}

// verifyWithPods finds a printed line that asks again with the list of pods. A semicolon separates the steps in a note.
var verifyWithPods = regexp.MustCompile(`kubectl [^;\n]*\| (sudo )?ckpt verify [^;\n]*--pods -`)

// needsPerson reports whether no program can follow the instruction on these nodes.
func (a action) needsPerson() bool {
	switch a.Kind {
	case "set-config", "remove-config":
		return a.Flag != "" || a.File == ""
	case "stop-pods", "run-fix", "start-service", "restart-service", "restart-plugin", "restart-pods", "resume-pods":
		return false
	case "online-cpus": // they are made up
		return true
	}
	return a.Run == "" && !a.isWait()
}

func (a action) isCordon() bool { return strings.HasPrefix(a.Run, "kubectl cordon ") }

func (a action) restartsPlugin() bool { return a.Kind == "restart-plugin" }

// removesPods reports whether the instruction takes pods off the node before the kubelet restarts.
func (a action) removesPods() bool { return a.Kind == "drain" || a.Kind == "stop-pods" }

// isPrecaution reports whether a step asks more of the operator than the change in the question and a repair: it takes
// pods off the node, or changes another setting.
func (q question) isPrecaution(step action) bool {
	field, _, _ := strings.Cut(step.Field, ".")
	_, isAskedFor := q.Set[field]
	return step.removesPods() || (field != "" && !isAskedFor)
}

// restartsByHand reports whether an instruction without a command tells the operator to restart a healthy pod. An instruction
// with a condition applies only to pods that have lost something.
func (a action) restartsByHand(pod string) bool {
	isNamed := slices.ContainsFunc(a.Pods, func(named namedPod) bool { return named.Name == pod })
	hasCondition := a.IfRejected || strings.HasPrefix(a.Text, "if ")
	return a.Run == "" && isNamed && !hasCondition
}

func (a action) givesPods() bool { return strings.Contains(a.Text, podsFlag) }

// steps returns the instructions in their order, without alternatives.
func (a answer) steps() (steps []action) {
	for _, answer := range a.Answers {
		for _, step := range withoutMakingRoom(answer.Actions) {
			if !step.Instead {
				steps = append(steps, step)
			}
		}
	}
	return steps
}

func (a action) makesRoom() bool {
	return a.Kind == "correct-config" && strings.HasPrefix(a.Text, "make room")
}

// withoutMakingRoom drops the steps that make room, and lets the other steps accept the loss. A program cannot make room, because
// ckpt does not say which values to set. The trial still shows whether ckpt has named the right pods.
func withoutMakingRoom(actions []action) []action {
	if !slices.ContainsFunc(actions, action.makesRoom) {
		return actions
	}
	actions = slices.DeleteFunc(slices.Clone(actions), action.makesRoom)
	needsConsent := slices.ContainsFunc(actions, func(a action) bool { return a.AllowLoss })
	for i, a := range actions {
		switch {
		case a.Kind == "run-fix" && needsConsent:
			actions[i].Instead = !a.AllowLoss
		case a.needsGoodAnswer(), a.stopsAtBadAnswer():
			_, start, _ := strings.Cut(a.Text, ", ")
			actions[i].Text = despiteLoss + ", " + start
		}
	}
	return actions
}

// avoidsLoss reports whether an answer has advice that a program can take, without --allow-loss.
func (a answer) avoidsLoss() bool {
	steps := a.steps()
	return steps != nil && !slices.ContainsFunc(steps, func(step action) bool { return step.AllowLoss || step.needsPerson() })
}

// sameSteps reports whether two pieces of advice do the same. Their words differ between a node and its archive.
func sameSteps(a, b []action) bool {
	return slices.EqualFunc(a, b, func(a, b action) bool {
		sameEdit := a.Field == b.Field && a.YAML == b.YAML
		sameFix := a.AllowLoss == b.AllowLoss && a.givesPods() == b.givesPods()
		sameDeletion := a.Kind != "restart-pods" || a.Run == b.Run
		return a.Kind == b.Kind && sameEdit && sameFix && sameDeletion && slices.Equal(a.Pods, b.Pods)
	})
}

func describe(steps []action) string {
	var texts []string
	for _, step := range steps {
		texts = append(texts, step.Text)
	}
	return strings.Join(texts, "; ")
}

// chooseAdvice returns the answer that an operator acts on. That is the one with --pods if the first asks for the pods,
// or if kubectl would refuse its drain, for which the manual says to ask again.
func (said answers) chooseAdvice(podList string) answer {
	steps := said.alone.steps()
	isPlainDrain := func(step action) bool {
		return strings.HasPrefix(step.Run, "kubectl drain") && !strings.Contains(step.Run, " --force")
	}
	switch {
	case slices.ContainsFunc(steps, action.givesPods) && sameSteps(steps, said.withPods.steps()):
		return said.alone
	case strings.Contains(said.alone.text, podsFlag), slices.ContainsFunc(steps, isPlainDrain) && slices.ContainsFunc(parsePods(podList), pod.isBare):
		return said.withPods
	}
	return said.alone
}

func parsePods(podList string) []pod {
	var list struct{ Items []pod }
	json.Unmarshal([]byte(podList), &list) // ckpt has read it
	return list.Items
}

// costs returns the pods that the steps name as losing something, and whether there is a cost that names none.
func (a answer) costs() (named []threat, hasUnnamed bool) {
	unnamed := 0
	for _, answer := range a.Answers {
		unnamed += len(answer.Costs)
	}
	for _, step := range a.steps() {
		if step.Kind == "drain" && step.Pods != nil { // they are gone, and one of the costs says so
			unnamed--
			continue
		}
		if step.Kind == "resume-pods" { // the step that stopped them has named them
			continue
		}
		for _, p := range step.Pods {
			named = append(named, threat{Pod: p.UID, Name: p.Name})
		}
	}
	return named, len(named) == 0 && unnamed > 0
}

// fixFlags returns the flags and paths of ckpt fix in a command line, without the value of --pods and without --yes.
func fixFlags(line string) (flags []string) {
	_, rest, _ := strings.Cut(line, "ckpt fix")
	words := strings.Fields(rest)
	for i, word := range words {
		isPodList := i > 0 && words[i-1] == podsFlag
		if !isPodList && word != "--yes" {
			flags = append(flags, word)
		}
	}
	return flags
}
