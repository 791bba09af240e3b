//go:build linux

package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
)

// devicesVariable is the environment variable in which the plugin tells a container its devices.
const devicesVariable = "GPUS"

// usingDevice gives a container one device.
func usingDevice(container object) object {
	container["resources"].(object)["limits"].(object)[deviceResource] = 1
	return container
}

// devicesInUse returns the devices of each running container. It asks the container's processes, since the kubelet's
// file may be wrong.
func (v view) devicesInUse() map[string][]string {
	devices := map[string][]string{}
	for name, processes := range v.processes {
		for _, pid := range processes {
			environment, _ := os.ReadFile("/proc/" + pid + "/environ") // the process may have ended
			for variable := range strings.SplitSeq(string(environment), "\x00") {
				if list, found := strings.CutPrefix(variable, devicesVariable+"="); found {
					devices[name] = strings.Split(list, ",")
				}
			}
		}
	}
	return devices
}

// askAfterPluginRestart follows the advice to restart the device plugin and check again, and then chooses the new advice.
func (op *operator) askAfterPluginRestart(q question) error {
	r := op.record
	if r.RestartedPlugin {
		r.FailedStep = "the plugin was restarted, but the advice is the same again"
		return nil
	}
	r.RestartedPlugin = true
	for _, step := range r.Steps {
		switch {
		case step.isCordon():
			if err := op.runKubectl(step); err != nil {
				return op.noteFailure(step, err)
			}
		case step.Kind == "uncordon": // it comes after the steps of the new advice
			op.lastSteps = append(op.lastSteps, step)
		}
	}
	path := op.path(op.node, deviceFile)
	damaged, _ := os.ReadFile(path) // it may be missing
	if err := within(settleLimit, "the device plugin", op.plugin.register); err != nil {
		return err
	}
	err := within(settleLimit, "a new device file", func() error {
		now, err := os.ReadFile(path)
		if err == nil && bytes.Equal(now, damaged) {
			return errors.New("the file is as before")
		}
		return err
	})
	if err != nil {
		r.FailedStep = "the plugin was restarted: " + err.Error()
		return nil
	}
	for _, step := range r.Steps {
		if !step.isCheck() {
			continue
		}
		if err := op.check(step); err != nil {
			return op.noteFailure(step, err)
		}
	}
	return op.ask(q)
}

// tryFreeDevices starts a new pod for each device that no container uses. It adds to o what became of the new pods,
// and the harm to the pods whose devices the kubelet has given out again.
func (b *bench) tryFreeDevices(o *outcome) error {
	before, err := b.look(b.node)
	inUse := before.devicesInUse()
	if err != nil || len(inUse) == 0 {
		return err
	}
	if err := b.awaitDevices(); err != nil {
		return err
	}
	var newPods []string
	for i := range deviceCount - len(slices.Concat(slices.Collect(maps.Values(inUse))...)) {
		name := fmt.Sprint(newcomer, "-", i)
		newPods = append(newPods, name)
		container := usingDevice(object{"name": "app", "resources": object{"limits": object{}}})
		if err := b.send(b.node, manifest(name, b.node, object{"containers": []any{container}})); err != nil {
			return err
		}
	}
	err = within(settleLimit, "the new pods with devices", func() error {
		now, err := b.look(b.node)
		if err != nil {
			return err
		}
		devices := now.devicesInUse()
		for _, name := range newPods {
			if now.pods[name].live() && devices[name+"/app"] == nil {
				return fmt.Errorf("%s has no device yet", name)
			}
		}
		for _, name := range newPods {
			o.NewPods = append(o.NewPods, cmp.Or(now.pods[name].Status.Reason, strings.Join(devices[name+"/app"], ",")))
		}
		o.Harms = append(o.Harms, sharedDevices(before, devices)...)
		return nil
	})
	for _, name := range newPods {
		err = errors.Join(err, b.deletePod(b.node, name))
	}
	return err
}

// awaitDevices waits until the node's status has all devices. Until then, the kubelet rejects new pods that need one.
func (b *bench) awaitDevices() error {
	return within(settleLimit, "the devices to be allocatable", func() error {
		var status nodeStatus
		if err := b.api("GET", "nodes/"+b.node, nil, &status); err != nil || status.hasAllDevices() {
			return err
		}
		return errors.New("some are missing")
	})
}

// sharedDevices returns the harm to each pod of a view that has a device in common with another pod. devices are those of
// all running containers.
func sharedDevices(v view, devices map[string][]string) (shared []harm) {
	found, containers := harms{}, slices.Sorted(maps.Keys(devices))
	for _, name := range containers {
		p, existed := v.pods[podOf(name)]
		for _, other := range containers {
			at := slices.IndexFunc(devices[name], func(device string) bool { return slices.Contains(devices[other], device) })
			if existed && at >= 0 && podOf(other) != podOf(name) {
				found.add(p, podMoved, "%s uses %s, which %s has got too", name, devices[name][at], other)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(found)) {
		shared = append(shared, found[name])
	}
	return shared
}
