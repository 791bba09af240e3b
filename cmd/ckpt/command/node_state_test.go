package command

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func wantVerify(t *testing.T, root string, wantCode int, wantText string, args ...string) {
	t.Helper()
	code, out, errs := run(0, nil, append([]string{"verify", "--root", root}, args...)...)
	if code != wantCode || !strings.Contains(out, wantText) {
		t.Errorf("verify %s: exit code %d, want %d and %q:\n%s%s", args, code, wantCode, wantText, out, errs)
	}
}

// busyNode returns a node of 128 GiB, whose pods use 100 GiB. It has 20 GiB of hugepages, and 2 GiB are free.
func busyNode(t *testing.T, change func(*fakenode.Node)) (root string) {
	root = fakenode.Situation{Make: func(n *fakenode.Node) {
		n.UseFilesOf("1.36", "1.29/static-3pods")
		n.StartContainers()
		n.UseMemory(100)
		n.TurnOffMemoryManager()
		n.Files[fakenode.MemoryFile] = n.Recorded("memory/1.29/created-at-start-None")
		change(n)
	}}.Tree(t, runCkpt)
	meminfo := "MemTotal: 134217728 kB\nMemFree: 1048576 kB\nActive(file): 3000000 kB\nInactive(file): 1048576 kB\n"
	if err := os.WriteFile(filepath.Join(root, "proc/meminfo"), []byte(meminfo), 0o644); err != nil {
		t.Fatal(err)
	}
	return root
}

func TestMemoryIsComparedWithItsUse(t *testing.T) {
	for _, c := range effort.Few(2, []struct {
		field, key, value, release string
		code                       int
		says                       string
	}{
		{"systemReserved", "memory", "25Gi", "1.36", exitGood, "will start"},
		{"systemReserved", "memory", "27Gi", "1.36", exitBad, "pods use 100 GiB"},
		{"evictionHard", "memory.available", "25%", "1.36", exitBad, "may evict pods"},
		{"evictionHard", "memory.available", "23Gi", "1.36", exitUndecided, "only 2 GiB is free"},
		{"evictionHard", "memory.available", "3Gi", "1.36", exitGood, "will start"},
		{"evictionHard", "memory.available", "3Gi", "1.37", exitUndecided, "only 2 GiB is free outside hugepages"},
		{"evictionHard", "memory.available", "1Gi", "1.37", exitGood, "will start"},
	}) {
		asked := busyNode(t, func(*fakenode.Node) {})
		wantVerify(t, asked, c.code, c.says, "--kubelet", c.release, "--set", c.field+"."+c.key+"="+c.value)
		edited := busyNode(t, func(n *fakenode.Node) { n.Config[c.field] = map[string]string{c.key: c.value} })
		wantVerify(t, edited, c.code, c.says, "--kubelet", c.release)
	}
}

func TestSoftThresholdDoesNotApplyToTheLimitOfPods(t *testing.T) {
	for gracePeriod, want := range map[string]int{"1m": exitGood, "0s": exitBad} {
		root := busyNode(t, func(n *fakenode.Node) {
			n.Config["systemReserved"] = map[string]string{"memory": "25Gi"}
			n.Config["evictionSoft"] = map[string]string{"memory.available": "1500Mi"}
			n.Config["evictionSoftGracePeriod"] = map[string]string{"memory.available": gracePeriod}
		})
		wantVerify(t, root, want, " start")
	}
}

func TestAmountsOfEnforcedReservation(t *testing.T) {
	enforcing := func(item string) string {
		return busyNode(t, func(n *fakenode.Node) {
			n.EnforceKubeReserved("/kube.slice")
			n.AddCgroup("/kube.slice", "cpuset", "cpu", "memory")
			n.Config["enforceNodeAllocatable"] = []string{"pods", item}
		})
	}
	all, onlyCPU := enforcing("kube-reserved"), enforcing("kube-reserved-compressible")
	wantVerify(t, all, exitGood, "will start", "--set", "kubeReserved.memory=3Gi")
	wantVerify(t, all, exitUndecided, "limit a reserved cgroup", "--set", "kubeReserved.memory=500Mi")
	wantVerify(t, all, exitUndecided, "limit a reserved cgroup", "--set", "kubeReserved.pid=100")
	wantVerify(t, onlyCPU, exitGood, "will start", "--set", "kubeReserved.memory=500Mi")
	for _, root := range effort.Few(2, []string{all, onlyCPU}) {
		wantVerify(t, root, exitBad, "set enforceNodeAllocatable: [pods]", "--set", "kubeReserved=null", "--set", "systemReserved.cpu=2")
	}
}

func TestEnforcedReservationInAnotherConfiguration(t *testing.T) {
	const configFile = "/var/lib/kubelet/config.yaml"
	reserving := func(memory string) string {
		return busyNode(t, func(n *fakenode.Node) {
			n.EnforceKubeReserved("/kube.slice")
			n.AddCgroup("/kube.slice", "cpuset", "cpu", "memory")
			n.Config["kubeReserved"] = map[string]any{"cpu": "2", "memory": memory}
			n.Others["etc/systemd/system/kubelet.service"] = "[Service]\nExecStart=/usr/bin/kubelet --config=" + configFile + "\n"
		})
	}
	root := reserving("2Gi")
	for memory, want := range effort.FewOf(1, map[string]struct {
		code int
		text string
	}{
		"500Mi": {exitUndecided, "limit a reserved cgroup"},
		"2Gi":   {exitGood, "will start"},
		"3Gi":   {exitGood, "will start"},
	}) {
		wantVerify(t, root, want.code, want.text, "--config", filepath.Join(reserving(memory), configFile))
		wantVerify(t, root, want.code, want.text, "--kubelet-flags", "--kube-reserved=cpu=2,memory="+memory)
	}
}

// nodeWithoutPodCgroups returns a node with cgroupsPerQOS false, whose pods are all in actuated_pods_state.
func nodeWithoutPodCgroups(t *testing.T, change func(files map[string][]byte)) (root string) {
	return fakenode.Situation{Make: func(n *fakenode.Node) {
		n.UseFilesOf("1.36", "1.29/static-3pods")
		n.Config["cgroupsPerQOS"], n.Config["enforceNodeAllocatable"] = false, []string{"none"}
		n.Config["cpuManagerPolicy"] = "none"
		n.TurnOffMemoryManager()
		n.Files[fakenode.AllocatedFile], n.Files[fakenode.ActuatedFile] = n.AllocatedState(), n.AllocatedState()
		delete(n.Files, fakenode.CPUFile)
		change(n.Files)
	}}.Tree(t, runCkpt)
}

func TestResizeWithoutPodCgroups(t *testing.T) {
	wantVerify(t, nodeWithoutPodCgroups(t, func(map[string][]byte) {}), exitGood, "will start")
	wantVerify(t, nodeWithoutPodCgroups(t, func(files map[string][]byte) { clear(files) }), exitUndecided, "reboot the node")

	missing := nodeWithoutPodCgroups(t, func(files map[string][]byte) { delete(files, fakenode.ActuatedFile) })
	wantVerify(t, missing, exitUndecided, "sudo cp ")
	wantVerify(t, missing, exitGood, "will start", "--kubelet", "1.37")

	damaged := nodeWithoutPodCgroups(t, func(files map[string][]byte) { files[fakenode.ActuatedFile] = []byte{} })
	if code, out, errs := runCkpt("fix", "--yes", "--root", damaged); code != exitGood {
		t.Errorf("fix: exit code %d, want 0:\n%s%s", code, out, errs)
	}
	wantVerify(t, damaged, exitGood, "will start")
}

func TestAcceptedLossDoesNotHideResizeCrash(t *testing.T) {
	for name, loseAllocated := range map[string]func(map[string][]byte){
		"empty":   func(files map[string][]byte) { files[fakenode.AllocatedFile] = []byte{} },
		"missing": func(files map[string][]byte) { delete(files, fakenode.AllocatedFile) },
	} {
		root := nodeWithoutPodCgroups(t, func(files map[string][]byte) {
			files[fakenode.ActuatedFile] = []byte{}
			loseAllocated(files)
		})
		for _, command := range []string{"verify", "fix --yes --allow-loss", "verify"} {
			code, out, errs := runCkpt(append(strings.Fields(command), "--root", root)...)
			beforeWriting, _, _ := strings.Cut(out, "Done:")
			warns := strings.Contains(beforeWriting, "may crash") && strings.Contains(out, "reboot the node")
			reassures := strings.Contains(out, "should start")
			if code != exitBad || !warns || reassures {
				t.Errorf("%s, %s: exit code %d, want 1 and advice on the crash:\n%s%s", name, command, code, out, errs)
			}
		}
	}
}

func TestHighestCPUsMayBeLostWhilePodsRun(t *testing.T) {
	root := busyNode(t, func(n *fakenode.Node) { n.CPUs[1] = append(n.CPUs[1], 16) })
	wantVerify(t, root, exitBad, "or the file has lost an entry")
}

func TestDoubtAboutStaticPodsNamesItsCause(t *testing.T) {
	root := repairedExample(t)
	wantVerify(t, root, exitGood, "will start", "--kubelet", "1.34")
	for _, release := range []string{"1.33", "1.35", "1.37"} {
		wantVerify(t, root, exitUndecided, "a static pod needs new CPUs, memory or devices before its old ones are freed", "--kubelet", release)
	}
	wantVerify(t, root, exitUndecided, "kubelets 1.33 and 1.35 should start, but may reject some pods", "--kubelet", "1.33,1.35")
}

func TestSeveralPodLists(t *testing.T) {
	const list = `{"kind": "List", "items": []}` + "\n"
	root := busyNode(t, func(*fakenode.Node) {})
	if _, out := runWithInput(list+list, "verify", "--root", root, "--pods", "-"); !strings.Contains(out, "several lists") {
		t.Errorf("two lists in a row are not named as such:\n%s", out)
	}
	if _, out := runWithInput(list, "verify", "--root", root, "--pods", "a.json", "--pods", "-"); !strings.Contains(out, `"a.json" is not read`) {
		t.Errorf("the ignored list is not named:\n%s", out)
	}
}

func TestReservationThatIsNotEnforcedEvictsNothing(t *testing.T) {
	root := busyNode(t, func(n *fakenode.Node) { n.Config["enforceNodeAllocatable"] = []string{"none"} })
	wantVerify(t, root, exitGood, "will start", "--set", "systemReserved.memory=27Gi")
}

func TestLargerReservationIsUnknownWithoutTheUseOfPods(t *testing.T) {
	root := busyNode(t, func(n *fakenode.Node) { delete(n.Others, "sys/fs/cgroup/kubepods.slice/memory.current") })
	wantVerify(t, root, exitGood, "will start", "--set", "systemReserved.memory=19Gi")
	wantVerify(t, root, exitUndecided, "their current use is not known", "--set", "systemReserved.memory=25Gi")
}

func TestReservedCgroup(t *testing.T) {
	all := []string{"cpuset", "cpu", "memory"}
	withUnit := func(lines string) func(*fakenode.Node) {
		return func(n *fakenode.Node) {
			n.Others["etc/systemd/system/kubelet.service"] = "[Service]\nExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml\n" + lines
			n.Others["opt/prepare.sh"] = "#!/bin/sh\nmkdir -p /sys/fs/cgroup/kube.slice\n"
		}
	}
	for name, c := range effort.FewOf(3, map[string]struct {
		change func(*fakenode.Node)
		fault  string
	}{
		"complete":            {func(n *fakenode.Node) { n.AddCgroup("/kube.slice", all...) }, ""},
		"missing":             {withUnit(""), "cgroup /kube.slice does not exist"},
		"of the other driver": {func(n *fakenode.Node) { n.AddCgroup("/kube", all...) }, "cgroup /kube.slice does not exist"},
		"without controllers": {func(n *fakenode.Node) { n.AddCgroup("/kube.slice", "cpu") }, "lacks the cpuset and memory controllers"},
		"whose controllers the kubelet enables": {func(n *fakenode.Node) {
			n.AddCgroup("/kube.slice", "cpu")
			n.Others["sys/fs/cgroup/cgroup.subtree_control"] = "cpu\n"
		}, ""},
		"with a driver that the runtime overrules": {func(n *fakenode.Node) {
			n.AddCgroup("/kube.slice", all...)
			n.Config["cgroupDriver"] = "cgroupfs"
		}, ""},
		"not enforced":         {func(n *fakenode.Node) { delete(n.Config, "enforceNodeAllocatable") }, ""},
		"no cgroups are seen":  {func(n *fakenode.Node) { n.Others = nil }, ""},
		"the unit's slice":     {withUnit("Slice=kube-node.slice\n"), ""},
		"wanted by the unit":   {withUnit("[Unit]\nWants=network.target kube.slice\n"), ""},
		"created by a command": {withUnit("ExecStartPre=/bin/mkdir -p /sys/fs/cgroup/kube.slice\n"), ""},
		"created by a script":  {withUnit("ExecStartPre=/bin/sh /opt/prepare.sh\n"), ""},
	}) {
		t.Run(name, func(t *testing.T) {
			root := fakenode.Situation{Make: func(n *fakenode.Node) {
				n.StartContainers()
				n.EnforceKubeReserved("/kube")
				c.change(n)
			}}.Tree(t, runCkpt)
			if c.fault == "" {
				wantVerify(t, root, exitGood, "will start")
			} else {
				wantVerify(t, root, exitBad, c.fault)
			}
		})
	}
}

func TestCopyMayLeaveOutAReservedCgroup(t *testing.T) {
	root := fakenode.Situation{Make: func(n *fakenode.Node) {
		n.StartContainers()
		n.EnforceKubeReserved("/kube.slice")
	}}.Tree(t, runCkpt)
	if err := os.RemoveAll(filepath.Join(root, "proc/self")); err != nil {
		t.Fatal(err)
	}
	wantVerify(t, root, exitUndecided, "kubeReservedCgroup")
}

// The cgroup lacks controllers, so the answer is bad. A file that cannot be read must not make it good.
func TestUnreadableReservedCgroupIsUnknown(t *testing.T) {
	replaceByDirectory := func(file string) error { // which not even root can read as a file
		return errors.Join(os.Remove(file), os.Mkdir(file, 0o755))
	}
	for name, c := range effort.FewOf(1, map[string]struct {
		file string
		hide func(file string) error
	}{
		"the cgroup's controllers are unreadable":  {"kube.slice/cgroup.controllers", replaceByDirectory},
		"the cgroup's controllers are left out":    {"kube.slice/cgroup.controllers", os.Remove},
		"the machine's controllers are unreadable": {"cgroup.controllers", replaceByDirectory},
		"the machine's controllers are left out":   {"cgroup.controllers", os.Remove},
		"the enabled controllers are unreadable":   {"cgroup.subtree_control", replaceByDirectory},
	}) {
		t.Run(name, func(t *testing.T) {
			root := fakenode.Situation{Make: func(n *fakenode.Node) {
				n.StartContainers()
				n.EnforceKubeReserved("/kube.slice")
				n.AddCgroup("/kube.slice", "cpu")
				n.Others["sys/fs/cgroup/cgroup.subtree_control"] = "cpuset cpu memory\n"
			}}.Tree(t, runCkpt)
			wantVerify(t, root, exitBad, "lacks the cpuset and memory controllers")
			if err := c.hide(filepath.Join(root, "sys/fs/cgroup", c.file)); err != nil {
				t.Fatal(err)
			}
			wantVerify(t, root, exitUndecided, "cannot read the controllers of cgroup /kube.slice")
		})
	}
}

func TestReservedCgroupOfVersion1(t *testing.T) {
	root := fakenode.Situation{Make: func(n *fakenode.Node) {
		n.MakeIdle()
		n.Config["cpuManagerPolicy"] = "none"
		n.TurnOffMemoryManager()
		n.EnforceKubeReserved("/kube.slice")
		n.Others = map[string]string{
			"sys/fs/cgroup/cpuset/cgroup.procs": "1\n", "sys/fs/cgroup/cpuset/release_agent": "\n",
			"sys/fs/cgroup/hugetlb/": "", "sys/fs/cgroup/blkio/": "", "sys/fs/cgroup/memory/kube.slice/": "",
		}
	}}.Tree(t, runCkpt)
	wantVerify(t, root, exitBad, "cgroup /kube.slice lacks the cpuset and hugetlb controllers")
}

// A kubelet that refuses its command line has not admitted the pods, so correcting the line takes no room from them.
func TestCorrectedFlagNeedsNoPodList(t *testing.T) {
	root := fakenode.Situation{Make: func(n *fakenode.Node) {
		n.UseFilesOf("1.36", "1.29/static-3pods")
		n.StartContainers()
		n.TurnOffMemoryManager()
		n.Release = "1.32"
		n.Files = map[string][]byte{fakenode.CPUFile: n.Files[fakenode.CPUFile], fakenode.DeviceFile: n.Files[fakenode.DeviceFile]}
		n.Others["sys/fs/cgroup/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod1.slice/cgroup.events"] = "populated 0\n"
		n.Others["sys/fs/cgroup/kubepods.slice/memory.max"] = fmt.Sprintln(int64(128<<30 - 1948<<20))
		n.Others["etc/systemd/system/kubelet.service"] = "[Service]\nExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml --node-lables=a=b\n"
	}}.Tree(t, runCkpt)
	code, out, errs := run(0, nil, "verify", "--root", root)
	if code != exitBad || !strings.Contains(out, "--node-labels") || strings.Contains(out, "--pods") {
		t.Errorf("exit code %d, want only the correction of the flag:\n%s%s", code, out, errs)
	}
}
