package problem

import (
	"fmt"
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// finder knows the question, and reads each file once.
type finder struct {
	q       *startup.Input
	answers []startup.Result
	held    map[string][]startup.Holder
}

func (a *finder) holders(name string) []startup.Holder {
	if a.held == nil {
		a.held = map[string][]startup.Holder{}
	}
	held, known := a.held[name]
	if !known {
		held, _ = a.q.Holders(name)
		a.held[name] = held
	}
	return held
}

// lossByKind is what becomes of pods that go on running while a file is deleted and the
// kubelet started again. It admits them anew, as if they had nothing, and gives
// containers other CPUs, but not other memory.
var lossByKind = map[kubelet.Kind]string{
	kubelet.CPU:       "may get other CPUs, or be stopped if none fit",
	kubelet.Memory:    "may have to share memory with other pods",
	kubelet.Device:    "may lose their devices to others",
	kubelet.DRA:       "may lose their devices to others",
	kubelet.Allocated: "may be resized again",
}

// Loss says what becomes of pods that lose their entries in a state file.
func Loss(file string) string { return lossByKind[kubelet.KindOfName(file)] }

// LossOf says the same of so many pods.
func LossOf(pods int, file string) string { return undrainedPods(pods, Loss(file)) }

// undrainedPods says what pods meet that are not drained.
func undrainedPods(n int, what string) string {
	if n == 0 {
		return "pods, if they go on running, " + what
	}
	if n == 1 {
		return "1 pod, if it goes on running, " + what
	}
	return fmt.Sprintf("%d pods, if they go on running, %s", n, what)
}

// judged returns what a file says; nil if it is not as it was written.
func (a *finder) judged(name string) any {
	v := a.q.Verdict(name)
	if v.State != kubelet.StateOK {
		return nil
	}
	return v.Content
}

func fileOf(st startup.Step) string {
	if st.Stage == startup.StageMemoryStart {
		return startup.MemoryManagerState
	}
	return startup.CPUManagerState
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
