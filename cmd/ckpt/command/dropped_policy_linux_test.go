package command

import (
	"encoding/json"
	"errors"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const (
	settingsBack    = "settings back and check again"
	unlessTurnedOff = "unless you meant to turn the static policy off, put this node's earlier " + settingsBack + ", instead of taking the next steps"
	ifYouHaveThem   = "if you have the earlier settings, put those " + settingsBack + ", instead of taking the next steps"
	copyOfKubeadm   = "kubeadm upgrade overwrites /var/lib/kubelet/config.yaml, and keeps the old file below /etc/kubernetes/tmp. " +
		"Copy only your own settings from there"
)

// drainedNode returns a kubeadm node without pods, whose files have both static policies.
func drainedNode(t *testing.T) *fakenode.Node {
	n := newFakeNode(t)
	memory := kubelet.Judge(n.Files[fakenode.MemoryFile], kubelet.Options{FileName: fakenode.MemoryFile}).Content.(*kubelet.MemoryState)
	n.MakeIdle()
	memory.Entries = nil
	for id, numa := range memory.MachineState {
		numa.NumberOfAssignments, numa.Cells = 0, []int{id}
		for _, table := range numa.MemoryMap {
			table.Reserved, table.Free = 0, table.Allocatable
		}
	}
	n.Encode(fakenode.MemoryFile, memory)
	n.Encode(fakenode.CPUFile, &kubelet.CPUState{PolicyName: "static", DefaultCPUSet: "0-15"})
	n.LaunchWithFlags("--v=2", "")
	return n
}

func dropCPUPolicy(n *fakenode.Node) {
	delete(n.Config, "cpuManagerPolicy")
	delete(n.Config, "reservedSystemCPUs")
}

func dropMemoryPolicy(n *fakenode.Node) {
	delete(n.Config, "memoryManagerPolicy")
	delete(n.Config, "reservedMemory")
}

// ownFlags name the configuration that withoutKubeadm gives a node.
const ownFlags = "--kubelet-flags=--config=/var/lib/kubelet/config.yaml"

func withoutKubeadm(n *fakenode.Node) {
	delete(n.Others, "var/lib/kubelet/kubeadm-flags.env")
	n.Others[kubeletUnit] = "[Service]\nExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml\n"
}

func changedNode(n *fakenode.Node, changes ...nodeChange) *fakenode.Node {
	for _, change := range changes {
		change(n)
	}
	return n
}

func TestDroppedPolicyThatTheStepsGiveUp(t *testing.T) {
	for fields, changes := range map[string][]nodeChange{
		"cpuManagerPolicy is":                          {dropCPUPolicy},
		"memoryManagerPolicy is":                       {dropMemoryPolicy},
		"cpuManagerPolicy and memoryManagerPolicy are": {dropCPUPolicy, dropMemoryPolicy},
	} {
		t.Run(fields, func(t *testing.T) {
			t.Parallel()
			root := withKubelet(t, changedNode(drainedNode(t), changes...), false)
			for _, args := range []string{"", " --set maxPods=50", " --kubelet 1.36"} {
				saysInOrder(t, "verify --root "+root+args, "fix    "+unlessTurnedOff+". "+copyOfKubeadm+"\n", "ckpt fix")
			}
			if _, out, _ := runCkpt("verify", "--root", root); strings.Count(out, settingsBack) != 1 {
				t.Errorf("want the step once:\n%s", out)
			}
			says(t, "fix --dry-run --root "+root+" --only "+strings.TrimSuffix(strings.Fields(fields)[0], "ManagerPolicy"), exitBad, settingsBack)
			says(t, "fix --yes --root "+root, exitGood, fields+" no longer set, so new pods will not be pinned as before", settingsBack, copyOfKubeadm)
		})
	}
}

func TestDroppedPolicyWithoutKubeadm(t *testing.T) {
	drained := withKubelet(t, changedNode(drainedNode(t), dropCPUPolicy, withoutKubeadm), true)
	saysInOrder(t, "verify --root "+drained, "fix    "+unlessTurnedOff+"\n", "ckpt fix")
	saysNot(t, "fix --dry-run --root "+drained, "kubeadm")
	for _, args := range []string{ownFlags, "--only cpu"} {
		saysInOrder(t, "verify --root "+drained+" "+args, unlessTurnedOff)
	}

	pinned := withKubelet(t, changedNode(nodeWithUnit(t, ""), dropCPUPolicy, withoutKubeadm), true)
	saysInOrder(t, "verify --root "+pinned, "fix    undo the change")
}

func TestDroppedPolicyThatTheStepsTurnOnAgain(t *testing.T) {
	root := withKubelet(t, changedNode(nodeWithUnit(t, ""), dropCPUPolicy), true)
	saysInOrder(t, "verify --root "+root, "fix    "+ifYouHaveThem+". "+copyOfKubeadm+"\n", "undo the change")

	_, out, _ := runCkpt("verify", "--root", root, "-o", "json")
	var answer struct{ Advice []struct{ Code, Do string } }
	if err := json.Unmarshal([]byte(out), &answer); err != nil || len(answer.Advice) == 0 || !strings.HasPrefix(answer.Advice[0].Do, ifYouHaveThem) {
		t.Errorf("want the advice in JSON to begin with the earlier settings: %v\n%s", err, out)
	}
}

func TestDroppedPolicyWithAProblemBehindIt(t *testing.T) {
	// This file fits only the earlier settings, so the guessed undo causes the problem.
	strict := changedNode(nodeWithUnit(t, ""), dropCPUPolicy)
	setSharedPool(strict, "9,11,13-15")
	saysInOrder(t, "verify --root "+withKubelet(t, strict, false), ifYouHaveThem)

	// With its settings back, the kubelet would start without the CPUs of a pod.
	older := changedNode(nodeWithUnit(t, ""), dropCPUPolicy)
	older.RemovePod(fakenode.CPUFile, fakenode.DPDKPod)
	setSharedPool(older, "0-1,8-15")
	saysNot(t, "verify --root "+withKubelet(t, older, false), settingsBack)

	unread := withKubelet(t, changedNode(drainedNode(t), dropCPUPolicy), false)
	deviceFile := unread + "/var/lib/kubelet/" + fakenode.DeviceFile
	if err := errors.Join(os.Remove(deviceFile), syscall.Mkfifo(deviceFile, 0o600)); err != nil {
		t.Fatal(err)
	}
	saysInOrder(t, "verify --root "+unread, "cpuManagerPolicy changed")
	saysNot(t, "verify --root "+unread, settingsBack)
}

// The step replaces the later ones, which include the start.
func TestDroppedPolicyAfterAStop(t *testing.T) {
	n := changedNode(nodeWithUnit(t, "maxPods: 2"), dropCPUPolicy)
	serviceNode(t, "activating auto-restart", func(usual *fakenode.Node) { *usual = *n })
	saysInOrder(t, "verify --root host", "systemctl stop", ifYouHaveThem+". Then start the kubelet, unless the answer is bad", "undo the change")
}

func TestDroppedPolicyInACopyIsFixedThere(t *testing.T) {
	root := withKubelet(t, changedNode(drainedNode(t), dropCPUPolicy), false)
	if err := os.RemoveAll(root + "/proc/self"); err != nil {
		t.Fatal(err)
	}
	saysInOrder(t, "verify "+root, unlessTurnedOff, "ckpt fix "+root)
}

func TestPolicyThatIsNotPutBack(t *testing.T) {
	launch := func(flags, dropIn string) nodeChange {
		return func(n *fakenode.Node) { n.LaunchWithFlags(flags, dropIn) }
	}
	damageMemoryFile := func(n *fakenode.Node) { n.Files[fakenode.MemoryFile] = nil }
	recordOtherPolicy := func(n *fakenode.Node) {
		n.Encode(fakenode.CPUFile, &kubelet.CPUState{PolicyName: "dynamic", DefaultCPUSet: "0-15"})
	}
	withPolicyInUnit := func(n *fakenode.Node) {
		withoutKubeadm(n)
		n.Others[kubeletUnit] = strings.Replace(n.Others[kubeletUnit], "--config", "--cpu-manager-policy=static --reserved-cpus=0-1 --config", 1)
	}
	otherConfig := t.TempDir() + "/config.yaml"
	setContent(t, otherConfig, "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n")
	for title, c := range map[string]struct {
		changes []nodeChange
		args    string
	}{
		"none in the file":          {[]nodeChange{withSetting("cpuManagerPolicy", "none")}, ""},
		"none in a flag":            {[]nodeChange{dropCPUPolicy, launch("--cpu-manager-policy=none", "")}, ""},
		"none in a drop-in":         {[]nodeChange{dropCPUPolicy, launch("", "cpuManagerPolicy: none")}, ""},
		"a planned removal":         {nil, "--set cpuManagerPolicy=null"},
		"--set confirms it":         {[]nodeChange{dropCPUPolicy}, "--set cpuManagerPolicy=none"},
		"--config confirms it":      {[]nodeChange{dropCPUPolicy, dropMemoryPolicy}, "--config " + otherConfig},
		"an unknown field":          {[]nodeChange{dropCPUPolicy, withSetting("pinning", "static")}, ""},
		"a damaged file":            {[]nodeChange{dropCPUPolicy, damageMemoryFile}, ""},
		"a file for less memory":    {[]nodeChange{dropCPUPolicy, func(n *fakenode.Node) { n.MemoryKiB[0] -= 4 }}, ""},
		"damage behind a flag":      {[]nodeChange{dropCPUPolicy, damageMemoryFile, launch("--acme", "")}, ""},
		"files that are unread":     {[]nodeChange{dropCPUPolicy, damageMemoryFile}, "--only cpu"},
		"a file for another policy": {[]nodeChange{dropCPUPolicy, recordOtherPolicy}, ""},
		"a damaged record":          {[]nodeChange{dropCPUPolicy, func(n *fakenode.Node) { n.Files[recordOfCache] = []byte("{") }}, ""},
		"a flag that is left out":   {[]nodeChange{dropCPUPolicy, withPolicyInUnit}, ownFlags},
	} {
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			args := " --root " + withKubelet(t, changedNode(drainedNode(t), c.changes...), false) + " " + c.args
			saysInOrder(t, "verify"+args, "will not start", "ckpt fix")
			saysNot(t, "verify"+args, settingsBack)
			saysNot(t, "fix --dry-run"+args, settingsBack)
		})
	}
}

func TestBootKeepsADroppedPolicy(t *testing.T) {
	const waysOn = " no longer set. Put this node's earlier settings back, or run sudo ckpt fix to turn the static policy off.\n"
	for title, c := range map[string]struct {
		changes []nodeChange
		fields  string
	}{
		"the CPU policy":       {[]nodeChange{dropCPUPolicy}, "cpuManagerPolicy is"},
		"both policies":        {[]nodeChange{dropCPUPolicy, dropMemoryPolicy}, "cpuManagerPolicy and memoryManagerPolicy are"},
		"another damaged file": {[]nodeChange{dropMemoryPolicy, func(n *fakenode.Node) { n.Files[fakenode.CPUFile] = nil }}, "memoryManagerPolicy is"},
		"its own damaged file": {[]nodeChange{dropCPUPolicy, func(n *fakenode.Node) { n.ReplaceText(fakenode.CPUFile, "0-15", "0-14") }}, "cpuManagerPolicy is"},
		"an unknown field":     {[]nodeChange{dropCPUPolicy, withSetting("pinning", "static")}, "cpuManagerPolicy is"},
	} {
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			root := withKubelet(t, changedNode(drainedNode(t), append(c.changes, afterBoot)...), false)
			before, want := contents(t, root), "Nothing was changed, because "+c.fields+waysOn
			if code, out, errs := runCkpt("fix", "--boot", "--root", root); code != exitGood || !strings.HasSuffix(out+errs, want) {
				t.Errorf("exit code %d, want 0 and the last line %q:\n%s%s", code, want, out, errs)
			}
			says(t, "fix --boot -o json --root "+root, exitGood, c.fields+waysOn)
			if contents(t, root) != before {
				t.Error("ckpt fix --boot has changed the node")
			}
			says(t, "fix --yes --root "+root, exitGood, "Done: wrote")
		})
	}
}

func TestBootGivesUpAPolicy(t *testing.T) {
	for _, changes := range [][]nodeChange{{withSetting("cpuManagerPolicy", "none")}, {dropCPUPolicy, withoutKubeadm}} {
		root := withKubelet(t, changedNode(drainedNode(t), append(changes, afterBoot)...), false)
		says(t, "fix --boot --root "+root, exitGood, "Done: wrote cpu_manager_state")
	}
}
