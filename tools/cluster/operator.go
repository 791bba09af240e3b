//go:build linux

package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/kubeckpt/ckpt/tools/machine"
)

var errStepFailed = errors.New("the step has failed")

// operator changes a node, asks ckpt and follows its instructions, and does nothing else that could help.
type operator struct {
	*bench
	record *recording
	said   answers
	// remaining is the node before the trial, without the pods that instructions have taken off it.
	remaining view
	// started is set if the kubelet was started after the last change to its files.
	started bool
	// failing is set from a crash of the kubelet until it works again.
	failing bool
	// last is the answer of the last step that ran ckpt.
	last objection
	// resume brings back each pod that a step has stopped, by its name.
	resume map[string]func() error
	// lastSteps are those of the first advice that remain while the operator follows new advice.
	lastSteps []action
}

// work does all that comes before the start of the kubelet that is judged.
func (op *operator) work() error {
	q := op.record.Question
	if err := op.changeFirst(q); err != nil {
		return err
	}
	ask := op.ask
	if q.Kind == loopTrial {
		ask = op.askInCrashLoop
	}
	if err := ask(q); err != nil {
		return err
	}
	var err error
	switch {
	case op.record.Steps != nil:
		err = op.follow()
	case q.Kind == resealTrial:
		err = op.reseal()
	case q.Named:
		err = op.fix("ckpt fix " + strings.Join(q.Files, " "))
	case q.Kind == fixTrial:
		err = op.fix("ckpt fix")
	case q.Set != nil && !q.Edited:
		err = op.edit(q.Set)
	}
	if err != nil || op.gaveUp() {
		return err
	}
	if q.Kind == policyTrial && !q.Follow {
		if err := op.deleteFilesOfOldPolicies(q.Set); err != nil {
			return err
		}
	}
	return op.prepareLastStart(q)
}

// gaveUp reports whether the operator could not go on, so that there is no outcome.
func (op *operator) gaveUp() bool {
	refused := op.said.repair != nil && op.said.repair.refused()
	endedEarly := refused || op.record.HeldBack != nil
	return endedEarly || op.record.Stranded || op.record.FailedStep != "" || slices.ContainsFunc(op.record.Steps, action.needsPerson)
}

// changeFirst does to the node what happens before ckpt is asked.
func (op *operator) changeFirst(q question) (err error) {
	if q.changesFirst() && !q.Running {
		if err := op.stopKubelet(op.node); err != nil {
			return err
		}
	}
	switch {
	case q.Edited:
		err = op.edit(q.Set)
	case q.Kind == resealTrial:
		return op.editByHand(q.Edit)
	case q.Manifest != "":
		return op.changeManifest(q.Manifest)
	case q.Kind == rebootTrial:
		return op.reboot(q)
	}
	return errors.Join(err, op.damageFiles(q))
}

// ask records the node, asks ckpt verify, and chooses the advice to take.
func (op *operator) ask(q question) error {
	r := op.record
	if err := within(settleLimit, "answers about the same containers", func() error { return op.askOnce(q) }); err != nil {
		return err
	}
	if !q.changesFirst() {
		// The answer is about the pods as they were, so they must not have changed since.
		still, err := op.look(op.node)
		if err != nil || still.summary() != op.remaining.summary() {
			return cmp.Or(err, errors.New("the pods changed while ckpt was asked"))
		}
	}
	if !q.Follow {
		return nil
	}
	op.said.advised = op.said.chooseAdvice(r.files[podsFile])
	r.Steps = op.said.advised.steps()
	if slices.ContainsFunc(r.Steps, action.restartsPlugin) {
		return op.askAfterPluginRestart(q)
	}
	line := verifyWithPods.FindString(op.said.alone.text)
	comesAfterChanges := slices.ContainsFunc(op.said.alone.steps(), action.isCheck)
	if line != "" && !comesAfterChanges {
		printed, err := op.shell(line).run(&answer{})
		if err != nil || printed != op.said.withPods.exit {
			r.FailedStep = fmt.Sprintf("%s: exit code %d, but %d with a file of the pods. %v", line, printed, op.said.withPods.exit, err)
		}
	}
	return nil
}

// askOnce records the node and asks ckpt verify. It fails if a container starts or ends meanwhile, as one in a crash loop
// does, because the recording and the two answers could then not be compared.
func (op *operator) askOnce(q question) error {
	before, list := op.containerTraces(), op.path(op.node, podsFile)
	err := op.collect(nodeArchive, podsFile)
	if err == nil {
		err = machine.Put(list, op.record.files[podsFile])
	}
	if err == nil {
		op.said.alone, op.said.withPods, err = op.ckptOn(op.node).verifyBothWays(list, q.flags()...)
	}
	if err != nil {
		return errors.Join(err, errFinal)
	}
	if !slices.Equal(before, op.containerTraces()) {
		return errors.New("a container has started or ended")
	}
	return nil
}

// collect puts the node and its pods into two files of the recording.
func (op *operator) collect(archive, pods string) (err error) {
	op.record.files[pods], err = op.podList()
	if err == nil {
		op.record.files[archive], err = output(op.ckptOn(op.node)("collect", "-"))
	}
	return err
}

// follow takes the steps of the advice, until one cannot be taken.
func (op *operator) follow() error {
	for _, step := range op.record.Steps {
		if op.gaveUp() {
			break
		}
		if op.record.HeldBack = op.objectionTo(step); op.record.HeldBack != nil {
			break
		}
		if err := op.noteFailure(step, op.do(step)); err != nil {
			return err
		}
		if err := op.awaitAutomaticRestart(); err != nil {
			return fmt.Errorf("after %s: %w", step.Text, err)
		}
	}
	return nil
}

// noteFailure records the error of a step if ckpt is to blame for it, and returns it otherwise.
func (op *operator) noteFailure(step action, err error) error {
	if errors.Is(err, errStepFailed) {
		op.record.FailedStep = fmt.Sprintf("%s: %v", step.Text, err)
	} else if err != nil {
		return fmt.Errorf("%s: %w", step.Text, err)
	}
	return nil
}

// do follows one instruction.
func (op *operator) do(step action) error {
	switch step.Kind {
	case "drain":
		return op.drain(step)
	case "stop-pods":
		return op.stopPods(step)
	case "set-config", "remove-config":
		op.started = false
		return op.editConfig(step)
	case "run-fix":
		return op.fix(cmp.Or(step.Run, step.Command))
	case "delete-file":
		op.started = false
		return errors.Join(op.stopKubelet(op.node), op.runOn(op.node, step.Run))
	case "start-service":
		return op.start()
	case "restart-service":
		op.started = false // so prepareLastStart restarts the kubelet
		return nil
	case "restart-pods", "resume-pods", "uncordon":
		return nil // see finish
	}
	if step.isLaterCheck() || step.isWait() {
		return nil // see finish
	}
	if step.isCheck() {
		return op.check(step)
	}
	if step.isCordon() {
		return op.runKubectl(step)
	}
	op.started = false
	return op.runOn(op.node, step.Run)
}

// asRoot is a printed command for a shell that needs no sudo.
func asRoot(command string) string { return strings.ReplaceAll(command, "sudo ", "") }

// shell runs a printed line that ends with ckpt, on the node.
func (op *operator) shell(line string) program {
	return func(args ...string) *exec.Cmd {
		return op.on(op.node, append([]string{"sh", "-c", asRoot(line) + ` "$@"`, "sh"}, args...)...)
	}
}

// runOn runs a printed command as root.
func (op *operator) runOn(where, command string) error {
	if _, err := op.output(where, "sh", "-c", asRoot(command)); err != nil {
		return fmt.Errorf("%w: %w", errStepFailed, err)
	}
	return nil
}

// runKubectl runs the command of a step on the control plane.
func (op *operator) runKubectl(step action) error {
	return op.runOn("control", "timeout 180 "+step.Run)
}

// finish takes the steps that bring pods back. It comes after the outcome has been observed, since the new pods would
// hide what the old ones lost.
func (op *operator) finish() error {
	for _, step := range slices.Concat(op.record.Steps, op.lastSteps) {
		var err error
		switch {
		case step.Kind == "restart-pods":
			err = op.restartPods(step)
		case step.Kind == "resume-pods":
			err = op.resumePods(step)
		case step.Kind == "uncordon":
			err = op.runKubectl(step)
		case step.isLaterCheck():
			err = op.checkLater(step)
		}
		if err != nil {
			return op.noteFailure(step, err)
		}
	}
	return nil
}

// resumePods undoes stopPods. A pod that the drain has evicted was never stopped, and needs nothing. If no kubelet ran at that
// step, the pods have run on until its start, so resumePods waits for them.
func (op *operator) resumePods(step action) error {
	err := op.awaitStop(step.Pods)
	for _, named := range step.Pods {
		if resume := op.resume[named.Name]; resume != nil {
			err = errors.Join(err, resume())
		}
	}
	return err
}

func (op *operator) kubeletRuns() bool { return isActive(op.serviceState()) }

// start starts the kubelet, unless it runs.
func (op *operator) start() error {
	if op.kubeletRuns() {
		return nil
	}
	op.started = true
	return op.startKubelet(op.node)
}

// editConfig sets or removes a field in the file that the instruction names.
func (op *operator) editConfig(step action) error {
	path := op.root(op.node) + step.File
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	text, err = editYAML(text, step)
	if err != nil {
		return err
	}
	return os.WriteFile(path, text, 0o644)
}

// editYAML returns a configuration with the field of an instruction set or removed.
func editYAML(text []byte, step action) ([]byte, error) {
	var config object
	if err := yaml.Unmarshal(text, &config); err != nil {
		return nil, err
	}
	parent, name := config, step.Field
	if field, key, nested := strings.Cut(step.Field, "."); nested {
		group, _ := config[field].(object)
		if group == nil {
			group = object{}
		}
		config[field] = group
		parent, name = group, key
	}
	delete(parent, name)
	if step.Kind == "set-config" {
		var value any
		if err := yaml.Unmarshal([]byte(step.YAML), &value); err != nil {
			return nil, fmt.Errorf("%w: %w", errStepFailed, err)
		}
		parent[name] = value
	}
	return yaml.Marshal(config)
}

// stopPods takes the pods that a drain has left off the node: it removes their manifests or their DaemonSets.
func (op *operator) stopPods(step action) error {
	pods, err := op.pods(op.node)
	if err != nil {
		return err
	}
	var stopped []string
	for _, named := range step.Pods {
		stopped = append(stopped, named.Name)
		if named.Static {
			op.resume[named.Name], err = op.removeManifest(strings.TrimSuffix(named.Name, "-"+op.node))
		} else if p, exists := pods[named.Name]; exists {
			if p.Spec.PriorityClassName == criticalClass {
				op.record.StoppedCritical = p.Metadata.Labels[workloadLabel]
			}
			op.resume[named.Name], err = op.removeWorkload(p.Metadata.Labels[workloadLabel])
		}
		if err != nil {
			return err
		}
	}
	if !op.kubeletRuns() { // they stop when it starts
		op.forget(func(name string) bool { return slices.Contains(stopped, name) })
		return nil
	}
	return errors.Join(op.awaitStop(step.Pods), op.forgetRemovedPods())
}

// awaitStop waits until the node no longer has these pods.
func (op *operator) awaitStop(pods []namedPod) error {
	return within(settleLimit, "the pods to stop", func() error {
		now, err := op.pods(op.node)
		for _, named := range pods {
			if _, exists := now[named.Name]; exists {
				return fmt.Errorf("%s is still there", named.Name)
			}
		}
		return err
	})
}

// removeManifest removes the manifest of a static pod, and returns the function that puts it back.
func (op *operator) removeManifest(name string) (putBack func() error, err error) {
	path := op.manifestPath(op.node, name)
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return func() error { return os.WriteFile(path, text, 0o644) }, os.Remove(path)
}

// removeWorkload deletes a workload of the trial, and returns the function that creates it again.
func (op *operator) removeWorkload(name string) (create func() error, err error) {
	all := slices.Concat(op.plan.residents, op.visitors)
	i := slices.IndexFunc(all, func(w workload) bool { return w.name == name })
	if i < 0 {
		return nil, op.undeploy(op.node, workload{kind: "DaemonSet", name: name})
	}
	w := all[i]
	return func() error { return op.api("POST", collection(op.node, w.kind), w.manifest(op.node), nil) }, op.undeploy(op.node, w)
}

// forgetRemovedPods takes the pods that are gone out of op.remaining.
func (op *operator) forgetRemovedPods() error {
	now, err := op.pods(op.node)
	if err != nil {
		return err
	}
	op.forget(func(name string) bool {
		_, exists := now[name]
		return !exists
	})
	return nil
}

func (op *operator) forget(isGone func(name string) bool) {
	maps.DeleteFunc(op.remaining.pods, func(name string, _ pod) bool { return isGone(name) })
	maps.DeleteFunc(op.remaining.held, func(container string, _ held) bool { return isGone(podOf(container)) })
}

// prepareLastStart does what the question was about and advice leaves to the operator: it stops the kubelet for a
// restart, unless a step has just restarted it, and installs the next release.
func (op *operator) prepareLastStart(q question) error {
	defer op.plugin.stop() // it registers with the new kubelet
	if op.started && q.NextRelease == "" {
		return nil
	}
	if err := op.stopKubelet(op.node); err != nil || q.NextRelease == "" {
		return err
	}
	return link(op.binary(q.NextRelease), op.path(op.node, kubeletLink))
}
