//go:build linux

package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"time"

	cri "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/kubeckpt/ckpt/tools/machine"
)

// live has a process run in the cgroup of pods, as long as containers do.
func (n *node) live() error {
	if n.pause != nil {
		return nil
	}
	n.pause = command(n.dir, "/bin/sh", "-c", "echo 0 >"+cgroups+ofPods+"/cgroup.procs && echo && exec sleep infinity")
	var errs strings.Builder
	n.pause.Stderr = &errs
	out, err := n.pause.StdoutPipe()
	if err == nil {
		err = n.pause.Start()
	}
	if err == nil {
		if _, err = out.Read(make([]byte, 1)); err != nil {
			err = errors.Join(n.pause.Wait(), errors.New(errs.String()))
		}
	}
	return err
}

// end ends all containers, as when the machine is turned off.
func (n *node) end() {
	if n.pause != nil {
		n.pause.Process.Kill()
		n.pause.Wait()
		n.pause = nil
	}
	n.runtime.change(func() {
		for id, c := range n.runtime.containers {
			n.runtime.containers[id] = c.end()
		}
		for id, s := range n.runtime.sandboxes {
			s.state = cri.PodSandboxState_SANDBOX_NOTREADY
			n.runtime.sandboxes[id] = s
		}
	})
}

// beforeStart runs ckpt as the kubelet's unit does, on files of long ago, and reports
// whether it writes.
func (p *player) beforeStart(n *node, release string) (writes bool, err error) {
	before, err := n.state()
	for name := range before {
		err = errors.Join(err, os.Chtimes(n.path(name), time.Time{}, time.Unix(1, 0)))
	}
	if err != nil {
		return false, err
	}
	out, code, err := n.ckpt(p.ckpt, "fix", "--boot", "--kubelet", release, "--kubelet-flags", strings.Join(n.flags, " "))
	if err == nil && code != 0 {
		err = fmt.Errorf("ckpt would keep the kubelet from starting: exit code %d, %s", code, out)
	}
	after, err2 := n.state()
	return !reflect.DeepEqual(before, after), errors.Join(err, err2)
}

// comeBack has a kubelet find pods when it starts, as those of its node after a boot, and
// returns their names. It rejects those with devices, as it knows no devices yet.
func (n *node) comeBack(pods map[string]pod) (names []string, err error) {
	if err := os.RemoveAll(n.path("manifests")); err != nil || n.root != home {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(pods)) {
		text, err := manifest(name, pods[name])
		if err == nil && !strings.Contains(text, "example.com/device") {
			names, err = append(names, name), machine.Put(n.path("manifests/"+name+".yaml"), text)
		}
		if err != nil {
			return nil, err
		}
	}
	return names, nil
}

// boot is the last step on a machine that is started anew: its kubelet starts, unless the
// configuration or a file is wrong that nobody may make anew, and runs the same pods.
func (p *player) boot(n *node, r *release) (does string, different []difference, err error) {
	writes, err := p.beforeStart(n, r.name)
	if err != nil {
		return "", nil, err
	}
	if writes {
		different = append(different, difference{"kubelet started again", "pods are running", "writes"})
	}
	n.end()
	if writes, err = p.beforeStart(n, r.name); err != nil {
		return "", nil, err
	}
	held := n.held()
	said, err := n.ask(p.ckpt, r.name)
	if err != nil {
		return "", nil, err
	}
	pods, err := n.comeBack(r.first.Pods)
	if err != nil {
		return "", nil, err
	}
	failure, err := n.run(r.kubelet, map[string]pod{}, func(k *kubelet) error {
		for _, name := range pods {
			if err := n.awaitPod(k, name, len(r.first.Pods[name].Containers)); err != nil {
				return err
			}
		}
		return nil
	})
	var refused *refusal
	switch {
	case errors.As(err, &refused):
		does = "starts; " + refused.Error()
		if held[refused.pod+" in cpu_manager_state"] != "" && held[refused.pod+" in memory_manager_state"] != "" {
			different = append(different, difference{"boot", refused.Error(), "the files still have it"})
		}
	case err != nil:
		return "", nil, err
	case failure == "":
		does = "starts"
		after := n.held()
		for _, what := range slices.Sorted(maps.Keys(held)) {
			name, _, _ := strings.Cut(what, " ")
			if slices.Contains(pods, name) && after[what] != held[what] {
				different = append(different, difference{what, cmp.Or(after[what], "nothing"), held[what]})
			}
		}
	default:
		does = failure
		stage := said.facts["stage"]
		if (stage == "cpu-start" || stage == "memory-start") && !strings.Contains(failure, "is a directory") {
			different = append(different, difference{"boot", failure, "does not heal it"})
		}
	}
	if writes {
		does = "healed, " + does
	}
	if !said.agrees(failure) {
		different = append(different, difference{"start", does, said.String()})
	}
	return does, different, nil
}
