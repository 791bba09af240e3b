//go:build linux

package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"
)

var (
	errNeedsPerson = errors.New("no program can follow this instruction")
	errStepFailed  = errors.New("the step has failed")
)

// operator follows instructions on a node, and does nothing else that could help.
type operator struct {
	*bench
	// remaining is the node before the trouble, without the pods that instructions have taken off it.
	remaining view
	// started is set if the kubelet was started after the last change to its files.
	started bool
}

// do follows one instruction.
func (op *operator) do(step action) error {
	switch step.Kind {
	case "drain":
		if err := op.runKubectl(step); err != nil {
			return err
		}
		return op.forgetRemovedPods()
	case "stop-pods":
		return op.stopPods(step)
	case "set-config", "remove-config":
		op.started = false
		return op.editConfig(step)
	case "run-fix":
		return op.fix(step)
	case "delete-file":
		op.started = false
		return errors.Join(op.stopKubelet(op.node), op.runOn(op.node, step.Run))
	case "start-service":
		return op.start()
	case "restart-pods":
		return nil // see restartPods
	}
	if step.Run == "" {
		return errNeedsPerson
	}
	op.started = false
	return op.runOn(op.node, step.Run)
}

// runOn runs a printed command as root.
func (op *operator) runOn(where, command string) error {
	if _, err := op.output(where, "sh", "-c", strings.TrimPrefix(command, "sudo ")); err != nil {
		return fmt.Errorf("%w: %w", errStepFailed, err)
	}
	return nil
}

// runKubectl runs the command of a step on the control plane.
func (op *operator) runKubectl(step action) error {
	return op.runOn("control", "timeout 180 "+step.Run)
}

// restartPods runs the command of a restart-pods step. It comes after the outcome has been observed, since it helps only
// the pods that may lose something, and would hide what they lost.
func (op *operator) restartPods(step action) error {
	pods, err := op.pods(op.node)
	if err != nil {
		return err
	}
	// kubectl fails for a pod that its controller has replaced already, and deletes the others.
	isReplaced := func(named struct{ UID, Name string }) bool { return pods[named.Name].Metadata.UID != named.UID }
	if err := op.runKubectl(step); err != nil && !slices.ContainsFunc(step.Pods, isReplaced) {
		return err
	}
	return nil
}

// fix runs ckpt fix with the printed flags, and agrees to its plan.
func (op *operator) fix(step action) error {
	service := op.serviceState()
	var result struct {
		Written bool
		Error   string
	}
	exit, err := op.ckptOnNode().run(&result, append(strings.Fields(step.Command)[1:], "--yes")...)
	if err != nil || (exit != 0 && !result.Written) {
		return errors.Join(fmt.Errorf("%w: exit code %d, and nothing was written. %s", errStepFailed, exit, result.Error), err)
	}
	op.started = op.serviceState() != service && op.kubeletRuns()
	return nil
}

func (op *operator) kubeletRuns() bool { return strings.HasPrefix(op.serviceState(), "active ") }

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
	if step.Flag != "" || step.File == "" {
		return errNeedsPerson
	}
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
	for name, p := range pods {
		if !slices.ContainsFunc(step.Pods, func(named struct{ UID, Name string }) bool { return named.UID == p.Metadata.UID }) {
			continue
		}
		stopped = append(stopped, name)
		if p.staticUID() != "" {
			manifest := strings.TrimSuffix(name, "-"+op.node) + ".yaml"
			err = os.Remove(filepath.Join(op.path(op.node, "var/lib/kubelet/manifests"), manifest))
		} else {
			err = op.undeploy(op.node, workload{kind: "DaemonSet", name: p.Metadata.Labels[workloadLabel]})
		}
		if err != nil {
			return err
		}
	}
	err = within(settleLimit, "the pods to stop", func() error {
		now, err := op.pods(op.node)
		for _, name := range stopped {
			if _, exists := now[name]; exists {
				return fmt.Errorf("%s is still there", name)
			}
		}
		return err
	})
	return errors.Join(err, op.forgetRemovedPods())
}

// forgetRemovedPods takes the pods that are gone out of op.remaining.
func (op *operator) forgetRemovedPods() error {
	now, err := op.pods(op.node)
	if err != nil {
		return err
	}
	isGone := func(name string) bool {
		_, exists := now[name]
		return !exists
	}
	maps.DeleteFunc(op.remaining.pods, func(name string, _ pod) bool { return isGone(name) })
	maps.DeleteFunc(op.remaining.held, func(container string, _ held) bool { return isGone(podOf(container)) })
	return nil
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
