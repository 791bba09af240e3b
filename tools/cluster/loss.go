//go:build linux

package main

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"k8s.io/utils/cpuset"
)

// The state files of a kubelet.
const (
	cpuFile    = "/var/lib/kubelet/cpu_manager_state"
	memoryFile = "/var/lib/kubelet/memory_manager_state"

	deviceFile    = "/var/lib/kubelet/device-plugins/kubelet_internal_checkpoint"
	allocatedFile = "/var/lib/kubelet/allocated_pods_state"
	actuatedFile  = "/var/lib/kubelet/actuated_pods_state"
)

// loss is something that happens to state files.
type loss struct {
	name    string
	kubelet kubeletCondition
	do      func(c *cluster, node string) error
}

// kubeletCondition is how ckpt finds the kubelet after a loss.
type kubeletCondition int

const (
	kubeletStopped  kubeletCondition = iota // if it started without a file, it would take CPUs away
	kubeletRunning                          // it has not noticed the loss
	kubeletCrashing                         // it fails whenever it starts
)

var losses = []loss{
	{"both files lost", kubeletStopped, change(remove, cpuFile, memoryFile)},
	{"CPU file lost", kubeletStopped, change(remove, cpuFile)},
	{"memory file lost", kubeletStopped, change(remove, memoryFile)},
	{"both files lost while the kubelet runs", kubeletRunning, func(c *cluster, node string) error {
		return errors.Join(remove(c.root(node)+cpuFile), remove(c.root(node)+memoryFile))
	}},
	{"both files truncated", kubeletCrashing, change(truncate, cpuFile, memoryFile)},
	{"CPU file half-made", kubeletCrashing, func(c *cluster, node string) error { return c.killHalfway(node, cpuFile) }},
	{"memory file half-made", kubeletCrashing, func(c *cluster, node string) error { return c.killHalfway(node, memoryFile) }},
}

func remove(path string) error { return os.Remove(path) }

func truncate(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	return os.Truncate(path, info.Size()/3) // from 1.37 on, half a file says everything
}

// change does something to files while the kubelet does not run.
func change(do func(path string) error, files ...string) func(*cluster, string) error {
	return func(c *cluster, node string) error {
		err := c.stopKubelet(node)
		for _, file := range files {
			err = errors.Join(err, do(c.root(node)+file))
		}
		return err
	}
}

func (c *cluster) stopKubelet(node string) error {
	_, err := c.output(node, "systemctl", "stop", "kubelet")
	return err
}

// startKubelet starts a kubelet that may have been killed.
func (c *cluster) startKubelet(node string) error {
	_, err := c.output(node, "systemctl", "start", "kubelet")
	return err
}

// crash starts a kubelet, and waits until it has ended. Systemd will start it again.
func (c *cluster) crash(node string) error {
	if err := c.startKubelet(node); err != nil {
		return err
	}
	return eventually("the kubelet to crash", func() error {
		if now, err := os.ReadFile(c.root(node) + state); err != nil || isActive(string(now)) {
			return errors.Join(err, errors.New("it runs"))
		}
		return nil
	})
}

// root is where the files of a node are, as it sees them.
func (c *cluster) root(node string) string { return filepath.Join("/proc", c.pid(node), "root") }

// errMissed says that a file was not seen between two writes. On a full node there are
// none.
var errMissed = errors.New("missed")

// killHalfway kills the kubelet of a node while it gives CPUs and memory to a new pod:
// for about a millisecond, one of its files contradicts itself.
func (c *cluster) killHalfway(node, file string) error {
	root := c.root(node)
	kubelet, err := c.kubeletOf(node)
	if err != nil {
		return err
	}
	if err := os.WriteFile(root+stopped, nil, 0o644); err != nil { // not started again
		return err
	}
	online, err := os.ReadFile(root + "/sys/devices/system/cpu/online")
	if err != nil {
		return err
	}
	all, err := cpuset.Parse(strings.TrimSpace(string(online)))
	if err != nil {
		return err
	}
	found := make(chan error, 1)
	go func() {
		// It only runs for moments between two looks, however busy the machine is.
		for end := time.Now().Add(10 * time.Second); time.Now().Before(end); time.Sleep(200 * time.Microsecond) {
			syscall.Kill(kubelet, syscall.SIGSTOP)
			if text, err := os.ReadFile(root + file); err == nil && halfway(text, all) {
				found <- syscall.Kill(kubelet, syscall.SIGKILL)
				return
			}
			syscall.Kill(kubelet, syscall.SIGCONT)
		}
		found <- errMissed
	}()
	if err := c.send(node, oneCPU(node)); err != nil {
		return err
	}
	if err := <-found; err != nil {
		return err
	}
	if err := c.stopKubelet(node); err != nil {
		return err
	}
	if text, _ := os.ReadFile(root + file); !halfway(text, all) { // a rename was under way
		return errMissed
	}
	return nil
}

// halfway reports whether a state file contradicts itself.
func halfway(text []byte, online cpuset.CPUSet) bool {
	var s struct {
		DefaultCPUSet string
		Entries       map[string]map[string]any
		MachineState  map[string]struct{ NumberOfAssignments int }
	}
	if json.Unmarshal(text, &s) != nil {
		return false
	}
	known, _ := cpuset.Parse(s.DefaultCPUSet)
	assigned := 0
	for _, containers := range s.Entries {
		for _, has := range containers {
			if set, ok := has.(string); ok {
				cpus, _ := cpuset.Parse(set)
				known = known.Union(cpus)
				continue
			}
			for _, block := range has.([]any) {
				assigned += len(block.(map[string]any)["numaAffinity"].([]any))
			}
		}
	}
	if s.MachineState == nil {
		return s.DefaultCPUSet != "" && !known.Union(cpuset.New(0)).Equals(online) // a file need not list the reserved CPU
	}
	for _, node := range s.MachineState {
		assigned -= node.NumberOfAssignments
	}
	return assigned != 0 && !strings.Contains(string(text), "podEntries") // which a kubelet counts instead of their containers
}

// kubeletOf finds the process, which has another number on the node.
func (c *cluster) kubeletOf(node string) (int, error) {
	own, err := os.Readlink(filepath.Join("/proc", c.pid(node), "ns/pid"))
	if err != nil {
		return 0, err
	}
	names, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, name := range names {
		dir := filepath.Dir(name)
		line, _ := os.ReadFile(name)
		program, _, _ := strings.Cut(string(line), "\x00")
		if its, _ := os.Readlink(dir + "/ns/pid"); its == own && strings.HasPrefix(filepath.Base(program), "kubelet") {
			return strconv.Atoi(filepath.Base(dir))
		}
	}
	return 0, errors.New("no kubelet runs on " + node)
}
