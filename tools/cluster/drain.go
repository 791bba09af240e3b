//go:build linux

package main

import (
	"errors"
	"maps"
	"slices"
	"strings"
)

// drain takes a drain step, and records the pods without a controller that the step deletes.
func (op *operator) drain(step action) error {
	if err := op.deletePodsThatBlock(step); err != nil {
		return err
	}
	before := maps.Clone(op.remaining.pods)
	run := op.runKubectl
	if op.record.Question.BlocksDrain {
		run = op.runBlockedDrain
	}
	if err := run(step); err != nil {
		return err
	}
	err := op.forgetRemovedPods()
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if _, remains := op.remaining.pods[name]; !remains && before[name].isBare() {
			op.record.Destroyed = append(op.record.Destroyed, name)
		}
	}
	return err
}

// deletePodsThatBlock takes the decision that ckpt leaves to the operator: it deletes the pods that a drain step names,
// because kubectl refuses to drain them. Nothing blocks a forced drain.
func (op *operator) deletePodsThatBlock(drain action) error {
	if len(drain.Pods) == 0 || strings.Contains(drain.Run, " --force") {
		return nil
	}
	command := "kubectl delete pod --ignore-not-found -n " + op.node
	for _, named := range drain.Pods {
		command += " " + named.Name
	}
	if err := op.runKubectl(action{Run: command}); err != nil {
		return err
	}
	return op.forgetRemovedPods()
}

// runBlockedDrain runs a drain while a disruption budget protects all running pods, and records whether it has failed.
// kubectl would retry for ever, so it gets a time limit.
func (op *operator) runBlockedDrain(drain action) error {
	budgets := "/apis/policy/v1/namespaces/" + op.node + "/poddisruptionbudgets"
	budget := object{"metadata": object{"name": "all"}, "spec": object{"minAvailable": 1000, "selector": object{}}}
	if err := op.api("POST", budgets, budget, nil); err != nil {
		return err
	}
	err := op.runKubectl(action{Run: drain.Run + " --timeout=10s"})
	op.record.DrainFailed = errors.Is(err, errStepFailed)
	return op.api("DELETE", budgets+"/all", nil, nil)
}
