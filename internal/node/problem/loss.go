package problem

import (
	"fmt"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// lossByKind is what happens to pods that keep running while a file is deleted and the
// kubelet restarts. It admits them again as if they had nothing, and moves containers
// to other CPUs, but not to other memory.
var lossByKind = map[kubelet.Kind]string{
	kubelet.CPU:       "may get other CPUs, or be stopped if no suitable CPUs are free",
	kubelet.Memory:    "may lose guaranteed memory to other pods",
	kubelet.Device:    "may lose their devices to other pods",
	kubelet.DRA:       "cannot restart a container, and will not release claimed devices when deleted",
	kubelet.Allocated: "may have a pending resize, which the kubelet would grant even if it then has to reject other pods",
}

// WaitingLoss is what happens to a pod that lacks an entry for a container that does not run.
const WaitingLoss = "may be stopped or rejected, or start without assignments"

// Loss says what happens to running pods that lose their entries in a state file, as the end of a sentence, such as
// "may lose their devices to other pods".
func Loss(file string) string {
	if file == startup.ActuatedPods { // admission does not read it
		return "may restart containers that have resizePolicy RestartContainer"
	}
	return lossByKind[kubelet.KindOfName(file)]
}

// LossOf returns a clause that says what pods risk if their entries in a state file are lost, such as "2 pods, if they
// go on running, may lose their devices to other pods". pods is their number, or 0 if that is unknown.
func LossOf(pods int, file string) string { return describeLoss(pods, Loss(file)) }

// describeLoss returns a clause such as "2 pods, if they go on running, " followed by predicate. An n of 0 stands for
// an unknown number.
func describeLoss(n int, predicate string) string {
	if n == 0 {
		return "pods, if they go on running, " + predicate
	}
	if n == 1 {
		return "1 pod, if it goes on running, " + predicate
	}
	return fmt.Sprintf("%d pods, if they go on running, %s", n, predicate)
}

// lossFinding returns the finding for a missing file, a missing entry or ignored pod-level resources.
func (p *Problem) lossFinding() kubelet.Finding {
	switch p.Code {
	case finding.PodLevelIgnored.Code:
		return finding.PodLevelIgnored.At(p.Path, p.File, describeLoss(len(p.Pods), "may get other CPUs, or be stopped"))
	case finding.EntryMissing.Code:
		return finding.EntryMissing.At(p.Path, p.File, LossOf(len(p.Pods), p.File))
	}
	return finding.FileMissing.At(p.Path, p.File, LossOf(len(p.Pods), p.File))
}
