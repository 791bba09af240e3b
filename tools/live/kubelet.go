//go:build linux

package main

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"

	"sigs.k8s.io/yaml"

	"github.com/kubeckpt/ckpt/tools/machine"
)

// kubelet is a process on a node.
type kubelet struct {
	*awaited
	cmd   *exec.Cmd
	log   []byte
	ended bool
}

// Write keeps what the kubelet logs.
func (k *kubelet) Write(p []byte) (int, error) {
	k.change(func() { k.log = append(k.log, p...) })
	return len(p), nil
}

// errEnded says that a kubelet ended before it came to where it should.
var errEnded = errors.New("the kubelet has ended")

// says waits until the kubelet has logged a text.
func (k *kubelet) says(text string) error {
	said := false
	over := k.await(func() bool {
		said = bytes.Contains(k.log, []byte(text))
		return said || k.ended
	})
	switch {
	case said:
		return nil
	case over:
		return errEnded
	}
	return fmt.Errorf("the kubelet has neither said %q nor ended", text)
}

// stop ends the kubelet as a power cut does, so that it writes nothing more.
func (k *kubelet) stop() {
	k.cmd.Process.Kill()
	k.await(func() bool { return k.ended })
}

// run starts a kubelet, waits until its managers have started, has it run pods,
// calls during, and ends it. If it ends by itself, failure says why.
func (n *node) run(binary string, pods map[string]pod, during func(*kubelet) error) (failure string, err error) {
	k := &kubelet{awaited: n.runtime.awaited}
	args := append([]string{"-v=3"}, n.flags...) // which logs events
	if pods != nil {
		args = append(args, "--pod-manifest-path=/var/lib/kubelet/manifests")
		if err := os.MkdirAll(n.path("manifests"), 0o755); err != nil {
			return "", err
		}
	}
	k.cmd = command(n.dir, append([]string{binary}, args...)...)
	k.cmd.Stdout, k.cmd.Stderr = k, k
	if err := k.cmd.Start(); err != nil {
		return "", err
	}
	go func() {
		k.cmd.Wait()
		k.change(func() { k.ended = true })
	}()
	defer func() {
		k.stop()
		talk(k.log)
		// Without its sockets, ckpt need not wait to see whether it comes back.
		for _, dir := range []string{"device-plugins", "pod-resources"} {
			os.Remove(n.path(dir + "/kubelet.sock"))
		}
	}()
	err = k.says("Starting Kubelet Plugin Manager") // just after the last manager
	if err == errEnded {
		return why(string(k.log)), nil
	}
	if err == nil && pods != nil {
		err = n.admit(k, pods)
	}
	if err == nil {
		err = during(k)
	}
	if err != nil {
		k.stop()
		return "", fmt.Errorf("%w; the kubelet's log:\n%s", err, k.log)
	}
	return "", nil
}

// admit has the kubelet run pods, one after the other. The last name comes
// first, so that another kubelet, which reads them in order, would not give each
// the same.
func (n *node) admit(k *kubelet, pods map[string]pod) error {
	if len(pods) == 0 {
		return nil
	}
	end, err := n.offerDevices()
	if err != nil {
		return err
	}
	defer end()
	if err := k.says("Processed device updates for resource"); err != nil {
		return err
	}
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(pods))) {
		if err := n.addPod(name, pods[name]); err != nil {
			return err
		}
		if err := n.awaitPod(k, name, len(pods[name].Containers)); err != nil {
			return err
		}
	}
	return nil
}

// addPod writes the manifest of a static pod.
func (n *node) addPod(name string, spec pod) error {
	text, err := manifest(name, spec)
	if err != nil {
		return err
	}
	// Renamed into place, since the kubelet reads a file as soon as it is there.
	return errors.Join(machine.Put(n.path("pod"), text), os.Rename(n.path("pod"), n.path("manifests/"+name+".yaml")))
}

// refusal is why a kubelet does not run a pod.
type refusal struct{ pod, why string }

func (r *refusal) Error() string { return "pod " + r.pod + " does not run: " + r.why }

var refuses = regexp.MustCompile(`"Event occurred" object="default/([^"]+)-node".* reason="?(?:UnexpectedAdmissionError|OutOf\w+|TopologyAffinityError)"? message="(.*)"`)

// awaitPod waits until so many containers of a pod run, or the kubelet refuses it.
func (n *node) awaitPod(k *kubelet, name string, containers int) error {
	r, seen, running := &refusal{pod: name}, 0, false
	n.runtime.await(func() bool {
		running = n.runtime.running(uid(name)) == containers
		lines := k.log[seen : bytes.LastIndexByte(k.log, '\n')+1]
		if seen += len(lines); r.why == "" {
			if m := refuses.FindSubmatch(lines); m != nil {
				r.pod, r.why = string(m[1]), string(m[2])
			}
		}
		return running || r.why != ""
	})
	if running {
		return nil
	}
	return r
}

func manifest(name string, spec pod) (string, error) {
	text, err := yaml.Marshal(map[string]any{
		"apiVersion": "v1", "kind": "Pod", "spec": spec,
		// Without a uid, each release would make another one.
		"metadata": map[string]any{"name": name, "namespace": "default", "uid": uid(name)},
	})
	return string(text), err
}

func uid(pod string) string {
	return fmt.Sprintf("%08x-0000-4000-8000-000000000000", crc32.ChecksumIEEE([]byte(pod)))
}
