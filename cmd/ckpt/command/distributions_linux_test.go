package command

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// nodeChange makes a node one of a distribution, or gives it a fault.
type nodeChange func(*fakenode.Node)

func withFiles(files map[string]string) nodeChange {
	return func(n *fakenode.Node) { maps.Copy(n.Others, files) }
}

func withFlags(flags string) nodeChange {
	return withFiles(map[string]string{kubeletUnit: "[Service]\nExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml " + flags})
}

func withOption(option string) nodeChange {
	return func(n *fakenode.Node) { n.Config["cpuManagerPolicyOptions"] = map[string]string{option: "true"} }
}

func withoutState(n *fakenode.Node) {
	n.Files, n.Pods = nil, nil
	maps.DeleteFunc(n.Others, func(name, _ string) bool { return !strings.HasPrefix(name, "usr/") })
}

func withoutReservedCPUs(n *fakenode.Node) { setSharedPool(n, "9,11,13-15") }

func onRancher(program string, kubeletArgs ...string) nodeChange {
	return func(n *fakenode.Node) {
		settings, _ := json.Marshal(map[string]any{"kubelet-arg": append([]string{"config=/var/lib/kubelet/config.yaml"}, kubeletArgs...)})
		delete(n.Others, kubeletUnit)
		n.Others["etc/systemd/system/"+program+"-agent.service"] = "[Service]\nExecStart=/opt/" + program + " agent"
		n.Others["opt/"+program] = "\x00v1.37.2+" + program + "1\x00"
		n.Others["etc/rancher/"+program+"/config.yaml"] = string(settings)
		n.Others["var/lib/rancher/"+program+"/agent/etc/kubelet.conf.d/00-"+program+"-defaults.conf"] =
			"apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
	}
}

func onTalos(release string, flags ...string) nodeChange {
	const task = "run/containerd/io.containerd.runtime.v2.task/system/kubelet/"
	args, _ := json.Marshal(append([]string{"/kubelet", "--config=/var/lib/kubelet/config.yaml"}, flags...))
	return withFiles(map[string]string{"etc/os-release": "ID=talos\nVERSION_ID=" + release,
		task + "rootfs/kubelet": "\x00v1.37.0\x00", task + "config.json": `{"process":{"args":` + string(args) + `}}`})
}

func onOpenShift(n *fakenode.Node) {
	n.Others["etc/os-release"], n.Config["enableSystemLogQuery"] = "ID=rhcos", true
}

var onStarlingX = withFiles(map[string]string{"etc/platform/platform.conf": ""})

func onBottlerocket(n *fakenode.Node) {
	generatedConfig("etc/kubernetes/kubelet/config", "etc/os-release", "ID=bottlerocket\n")(n)
	n.Others[kubeletUnit] = "[Service]\nExecStart=/usr/bin/kubelet --config=/etc/kubernetes/kubelet/config"
}

// withReservedCgroup reserves an amount of CPU for a cgroup, in place of a list of CPUs.
func withReservedCgroup(n *fakenode.Node) {
	delete(n.Config, "reservedSystemCPUs")
	n.Config["systemReserved"], n.Config["kubeReservedCgroup"] = map[string]string{"cpu": "1"}, "/runtime"
}

// withPlatformPods adds two pods that have the same CPUs as their entry.
func withPlatformPods(cpus string) nodeChange {
	return func(n *fakenode.Node) {
		n.EditCPUState(func(st *kubelet.CPUState) {
			st.Entries["0aaaaaaa-0000-4000-8000-000000000001"] = map[string]string{"coredns": cpus}
			st.Entries["0aaaaaaa-0000-4000-8000-000000000002"] = map[string]string{"kube-proxy": cpus}
		})
	}
}

func TestDistributions(t *testing.T) {
	const keeps = "pods keep their CPUs, memory and devices."
	gke := withFlags("--version=v1.37.2-gke.1662000")
	strict, uncore := withOption("strict-cpu-reservation"), withOption("prefer-align-cpus-by-uncorecache")
	alignsLLC := withFiles(map[string]string{"etc/kubernetes/openshift-llc-alignment": ""})
	smallerNode := func(n *fakenode.Node) { n.MemoryKiB[1] -= 4 }
	wrongChecksum := func(n *fakenode.Node) { n.ReplaceText(fakenode.CPUFile, "worker", "worked") }
	truncated := func(n *fakenode.Node) { n.Files[fakenode.CPUFile] = n.Files[fakenode.CPUFile][:40] }
	moreMemory := "--set kubeReserved.memory=2972Mi --set reservedMemory=[{numaNode:_0,limits:_{memory:_3Gi}}]"
	for name, tt := range effort.FewOf(3, map[string]struct {
		changes []nodeChange
		flags   string
		code    int
		says    string
	}{
		"GKE":                               {[]nodeChange{gke}, "", 0, keeps},
		"GKE before a patch":                {[]nodeChange{gke}, "--kubelet 1.37.3", 0, keeps},
		"GKE before a rollback":             {[]nodeChange{withoutState, gke}, "--kubelet 1.36", 0, "1.36 will start"},
		"--version of another patch":        {[]nodeChange{withFlags("--version=v1.37.1")}, "", 1, "must match major/minor/patch"},
		"RKE2 takes logging flags":          {[]nodeChange{onRancher("rke2", "log_file=/x", "--alsologtostderr=true")}, "", 0, keeps},
		"k3s passes them on":                {[]nodeChange{onRancher("k3s", "alsologtostderr=true")}, "", 1, "--alsologtostderr is unknown"},
		"k3s may drop an item":              {[]nodeChange{onRancher("k3s", "protect-kernel-defaults", "v=2")}, "", 3, "may drop the next item"},
		"k3s with a bare last item":         {[]nodeChange{onRancher("k3s", "protect-kernel-defaults")}, "", 0, keeps},
		"OpenShift 4.23, strict":            {[]nodeChange{onOpenShift, strict, withoutReservedCPUs}, "--kubelet 1.36", 1, "will not start: with strict-cpu-reservation"},
		"OpenShift after its fix":           {[]nodeChange{onOpenShift, strict, withoutReservedCPUs}, "", 0, keeps},
		"OpenShift 4.18, marker":            {[]nodeChange{withoutState, onOpenShift, uncore, alignsLLC}, "--kubelet 1.31", 0, "will start"},
		"OpenShift 4.20, no marker":         {[]nodeChange{withoutState, onOpenShift, uncore}, "--kubelet 1.33", 1, "needs feature gate"},
		"StarlingX":                         {[]nodeChange{onStarlingX, withoutReservedCPUs, withPlatformPods("0-1")}, "--strict", 0, keeps},
		"StarlingX, a real overlap":         {[]nodeChange{onStarlingX, withoutReservedCPUs, withPlatformPods("2")}, "", 1, "should start, but"},
		"Talos":                             {[]nodeChange{onTalos("v1.14.2")}, "--strict", 0, keeps},
		"Talos 1.14.1, reservation":         {[]nodeChange{onTalos("v1.14.1")}, "--set reservedSystemCPUs=0-3", 1, "will not start"},
		"Talos 1.14.2, reservation":         {[]nodeChange{onTalos("v1.14.2")}, "--set reservedSystemCPUs=0-3", 1, "Talos deletes cpu_manager_state"},
		"Talos, reserved memory":            {[]nodeChange{onTalos("v1.15.0")}, moreMemory, 1, "Talos deletes memory_manager_state"},
		"Talos, truncated file":             {[]nodeChange{onTalos("v1.15.0"), truncated}, "", 1, "will not start"},
		"Talos ignores flags":               {[]nodeChange{onTalos("v1.15.0", "--reserved-cpus=0-3")}, "", 1, "will not start"},
		"Talos ignores checksums":           {[]nodeChange{onTalos("v1.15.0"), wrongChecksum}, "", 1, "will not start"},
		"Talos ignores memory's size":       {[]nodeChange{onTalos("v1.15.0"), smallerNode}, "", 1, "will not start"},
		"Talos, one reserved resource":      {[]nodeChange{onTalos("v1.15.0")}, "--set systemReserved.cpu=100m", 3, "all of systemReserved"},
		"Talos, all reserved resources":     {[]nodeChange{onTalos("v1.15.0")}, `--set systemReserved={"cpu":"100m"}`, 0, " start"},
		"Bottlerocket, maxPods":             {[]nodeChange{onBottlerocket}, "--set maxPods=58", 3, "--set kubeReserved.memory=AMOUNT"},
		"Bottlerocket, maxPods and memory":  {[]nodeChange{onBottlerocket}, "--set maxPods=58 --set kubeReserved.memory=1948Mi", 0, " start"},
		"Bottlerocket, first reserved CPUs": {[]nodeChange{withoutState, withReservedCgroup, onBottlerocket}, "--set reservedSystemCPUs=0-1", 3, "reserved cgroups"},
		"Bottlerocket, other reserved CPUs": {[]nodeChange{onBottlerocket}, "--set reservedSystemCPUs=0-3", 1, "will not start"},
		"Bottlerocket cannot delete":        {[]nodeChange{onBottlerocket}, "--set kubeReserved.memory=null", 1, "replace the node with one that does not have"},
	}) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n, dir := launched(t, nil), t.TempDir()
			for _, change := range tt.changes {
				change(n)
			}
			n.Write(dir)
			args := []string{"verify", "--root", dir}
			for flag := range strings.FieldsSeq(tt.flags) {
				args = append(args, strings.ReplaceAll(flag, "_", " "))
			}
			if code, out, errs := run(0, nil, args...); code != tt.code || !strings.Contains(out, tt.says) {
				t.Errorf("exit code %d, want %d and %q:\n%s%s", code, tt.code, tt.says, out, errs)
			}
		})
	}
}

func TestMainframeNeedsKubelet132(t *testing.T) {
	n, dir := launched(t, nil), t.TempDir()
	withoutState(n)
	for _, cpus := range n.CPUs {
		for _, cpu := range cpus {
			topology := fmt.Sprintf("sys/devices/system/cpu/cpu%d/topology/", cpu)
			n.Others[topology+"book_id"], n.Others[topology+"drawer_id"] = "0", "0"
		}
	}
	n.Write(dir)
	if err := os.WriteFile(dir+"/proc/cpuinfo", []byte("vendor_id : IBM/S390\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for release, want := range map[string]string{"1.31": "s390x", "1.32": "will start"} {
		if _, out, errs := run(0, nil, "verify", "--root", dir, "--kubelet", release); !strings.Contains(out, want) {
			t.Errorf("kubelet %s: want %q:\n%s%s", release, want, out, errs)
		}
	}
}
