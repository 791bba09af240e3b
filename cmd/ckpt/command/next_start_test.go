package command

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const (
	apiServerUID = "7e29e624b6ee9773ff73bea26b1a4580"
	manifestDir  = "etc/kubernetes/manifests/"
)

func addManifest(n *fakenode.Node, name string, cpus int) {
	n.Config["staticPodPath"] = "/" + manifestDir
	n.Others[manifestDir+name+".yaml"] = fmt.Sprintf("apiVersion: v1\nkind: Pod\nmetadata: {name: %s}\n"+
		"spec: {containers: [{name: app, image: app, resources: {limits: {cpu: %d, memory: 1Gi}}}]}", name, cpus)
}

// pinnedControlPlane has prod/cache-0 on CPUs 2-3 and a static API server on CPU 4, and no memory policy.
func pinnedControlPlane(t *testing.T) *fakenode.Node {
	n := newFakeNode(t)
	n.MakeIdle()
	delete(n.Config, "memoryManagerPolicy")
	delete(n.Config, "reservedMemory")
	n.Pods = map[string]string{fakenode.CachePod: "prod_cache-0", apiServerUID: "default_api-" + n.Name}
	n.Encode(fakenode.CPUFile, &kubelet.CPUState{PolicyName: "static", DefaultCPUSet: "0-1,5-15",
		Entries: map[string]map[string]string{fakenode.CachePod: {"app": "2-3"}, apiServerUID: {"app": "4"}}})
	n.StartContainers()
	delete(n.Files, fakenode.ActuatedFile) // which has the usual pods
	addManifest(n, "api", 1)
	return n
}

// recordRequests shows the requests of prod/cache-0 in allocated_pods_state and in the pod's cgroup, as a real node does.
func recordRequests(n *fakenode.Node) {
	cpus, _ := kubelet.ParseQuantity("2")
	memory, _ := kubelet.ParseQuantity("1Gi")
	size := kubelet.ResourceList{"cpu": cpus, "memory": memory}
	pod := kubelet.PodResources{ContainerResources: map[string]kubelet.Requirements{"app": {Requests: size, Limits: size}}}
	n.Encode(fakenode.AllocatedFile, &kubelet.AllocatedState{Pods: map[string]kubelet.PodResources{fakenode.CachePod: pod}})
	n.Files[fakenode.ActuatedFile] = n.Files[fakenode.AllocatedFile]
	slice := "sys/fs/cgroup/kubepods.slice/kubepods-pod" + strings.ReplaceAll(fakenode.CachePod, "-", "_") + ".slice"
	n.Others[slice+"/cpu.weight"] = "79" // 2 CPUs
}

// reboot ends all containers, and leaves the directories of their pods.
func reboot(n *fakenode.Node) {
	maps.DeleteFunc(n.Others, func(name, _ string) bool {
		return strings.HasPrefix(name, "sys/fs/cgroup/kubepods") || strings.HasPrefix(name, "run/")
	})
	afterBoot(n)
}

// editAfterStart writes the node so that its kubelet last started after all its files but one were written.
func editAfterStart(t *testing.T, n *fakenode.Node, file string) string {
	dir, socket := t.TempDir(), "var/lib/kubelet/device-plugins/kubelet.sock"
	n.Others[socket] = ""
	n.Write(dir)
	started := time.Now().Add(time.Minute) // after the binary was put in its place
	for name, at := range map[string]time.Time{socket: started, file: started.Add(time.Minute)} {
		if err := os.Chtimes(dir+"/"+name, at, at); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestBootLeavesRoomForStaticPods(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	n := pinnedControlPlane(t)
	reboot(n)
	n.CPUs = [][]int{{0, 1}, {2, 3}}
	n.Fix("--boot")
	if entries := n.CPUState().Entries; len(entries) > 0 {
		t.Errorf("%v keeps the API server from getting a CPU", entries)
	}

	n = pinnedControlPlane(t)
	reboot(n)
	n.CPUs = [][]int{{0, 1, 2}, {3, 4, 5}}
	n.Fix("--boot")
	if entries := n.CPUState().Entries; len(entries) != 2 {
		t.Errorf("the entries are %v, although both pods fit", entries)
	}
}

func TestNextKubeletGetsAllPods(t *testing.T) {
	waitsForGPU := func(token string) func(*fakenode.Node) {
		return func(n *fakenode.Node) {
			n.Encode(fakenode.DeviceFile, &kubelet.DeviceState{RegisteredDevices: map[string][]string{"a.b/gpu": {"0"}},
				PodDeviceEntries: []kubelet.DeviceEntry{{PodUID: fakenode.DPDKPod, ContainerName: "app", ResourceName: "a.b/gpu", DeviceIDs: map[int64][]string{0: {"0"}}}}})
			n.Others["var/lib/kubelet/pods/"+fakenode.DPDKPod+"/volumes/kubernetes.io~projected/"+token] = ""
		}
	}
	for name, c := range effort.FewOf(2, map[string]struct {
		change  func(*fakenode.Node)
		code    int
		finding string
	}{
		"as it is": {func(*fakenode.Node) {}, exitGood, ""},
		"after a boot, without recorded requests": {reboot, exitUndecided, "start-undecided"},
		"after a boot": {func(n *fakenode.Node) { n.Files[fakenode.AllocatedFile] = n.AllocatedState(); reboot(n) }, exitGood, ""},
		"a new manifest": {func(n *fakenode.Node) {
			recordRequests(n)
			addManifest(n, "new", 11)
		}, exitGood, ""},
		"a new manifest, without recorded requests": {func(n *fakenode.Node) { addManifest(n, "new", 11) }, exitUndecided, "start-undecided"},
		"a new manifest that does not fit":          {func(n *fakenode.Node) { addManifest(n, "new", 12) }, exitBad, "pod-rejected"},
		"an edited manifest": {func(n *fakenode.Node) {
			n.Others[manifestDir+"api.yaml"] = strings.Replace(n.Others[manifestDir+"api.yaml"], "name: app", "name: main", 1)
		}, exitBad, "static-pod-replaced"},
		"a manifest moved away":    {func(n *fakenode.Node) { delete(n.Others, manifestDir+"api.yaml"); n.Others[manifestDir] = "" }, exitGood, ""},
		"a mistyped staticPodPath": {func(n *fakenode.Node) { n.Config["staticPodPath"] = "/etc/manifest" }, exitBad, "manifests-missing"},
		"a static pod locked out": {func(n *fakenode.Node) {
			reboot(n)
			n.CPUs = [][]int{{0, 1}, {2, 3}}
			n.Encode(fakenode.CPUFile, &kubelet.CPUState{PolicyName: "static", DefaultCPUSet: "0-1", Entries: map[string]map[string]string{fakenode.CachePod: {"app": "2-3"}}})
		}, exitBad, "pod-rejected"},
		"a pod with a device waits":        {waitsForGPU("kube-api-access-x/"), exitUndecided, "start-undecided"},
		"a pod with a device has finished": {func(n *fakenode.Node) { recordRequests(n); waitsForGPU("")(n) }, exitGood, ""},
	}) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n, dir := pinnedControlPlane(t), t.TempDir()
			c.change(n)
			n.Write(dir)
			expectFinding(t, dir, c.code, c.finding)
		})
	}
}

// expectFinding verifies the node in dir. finding is a code that the answer must have, unless it is "".
func expectFinding(t *testing.T, dir string, wantCode int, finding string) {
	t.Helper()
	for _, path := range []string{dir, collected(t, dir)} {
		code, out, errs := run(0, nil, "verify", "-o", "json", path)
		var answer struct{ Findings []kubelet.Finding }
		decodeJSON(t, []byte(out), &answer)
		hasFinding := slices.ContainsFunc(answer.Findings, func(f kubelet.Finding) bool { return f.Code == finding })
		if code != wantCode || (finding != "" && !hasFinding) {
			_, text, _ := run(0, nil, "verify", path)
			t.Errorf("%s: exit code %d, want %d and finding %q:\n%s%s", path, code, wantCode, finding, text, errs)
		}
	}
}

func TestEditedReservationIsNotTakenForTried(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	n := pinnedControlPlane(t)
	delete(n.Files, fakenode.AllocatedFile)
	expectFinding(t, editAfterStart(t, n, "etc/hostname"), exitGood, "")
	expectFinding(t, editAfterStart(t, n, "var/lib/kubelet/config.yaml"), exitUndecided, "start-undecided")
	for reservedBefore, want := range map[int]int{1948 << 20: exitGood, 1 << 30: exitUndecided} {
		n.Others["sys/fs/cgroup/kubepods.slice/memory.max"] = fmt.Sprint(int64(128<<30) - int64(reservedBefore))
		n.Others["sys/fs/cgroup/kubepods.slice/cpu.weight"] = "547" // 14 CPUs
		expectFinding(t, editAfterStart(t, n, "var/lib/kubelet/config.yaml"), want, "")
		expectFinding(t, editAfterStart(t, n, "etc/hostname"), want, "") // the cgroup shows the edit, as in a copy
	}
	n.Others["sys/fs/cgroup/kubepods.slice/memory.max"] = fmt.Sprint(int64(128 << 30))
	n.Config["enforceNodeAllocatable"] = []string{"none"}
	expectFinding(t, editAfterStart(t, n, "etc/hostname"), exitGood, "")
}

func TestSwitchingPolicyOnSparesRunningPods(t *testing.T) {
	t.Parallel()
	n, dir := newFakeNode(t), t.TempDir()
	n.StartContainers()
	moveToCPUs(n, "")
	n.Files[fakenode.CPUFile] = n.Recorded("cpu/1.37/created-at-start-none")
	n.SMT, n.Config["cpuManagerPolicyOptions"] = true, map[string]string{"full-pcpus-only": "true"}
	n.Write(dir)
	before := contents(t, dir)
	code, out, errs := run(0, nil, "fix", "--yes", "--root", dir)
	if code != exitBad || contents(t, dir) != before || !strings.Contains(out, "prod/dpdk-7x") {
		t.Errorf("exit code %d, want no change, and the pod with three CPUs named:\n%s%s", code, out, errs)
	}
}

func TestAdviceSaysIfStaticPodCannotReturn(t *testing.T) {
	t.Parallel()
	n, dir := pinnedControlPlane(t), t.TempDir()
	n.SMT = true
	n.Write(dir)
	_, out, _ := run(0, nil, "verify", dir, "--kubelet", "1.36", "--set", "cpuManagerPolicyOptions.full-pcpus-only=true")
	if !strings.Contains(out, "when default/api-node-07 comes back, it may be rejected with SMTAlignmentError") {
		t.Errorf("the advice hides that a pod with half a core cannot come back:\n%s", out)
	}
}

func TestAdviceNamesDoubtsAfterBoot(t *testing.T) {
	t.Parallel()
	n, dir := pinnedControlPlane(t), t.TempDir()
	reboot(n)
	n.CPUs = [][]int{{0, 1, 2}, {3, 4, 5}}
	n.Write(dir)
	for _, release := range []string{"1.37", "1.36"} { // its own, and another
		_, out, _ := run(0, nil, "verify", dir, "--kubelet", release)
		if !strings.Contains(out, "\n  impact ") || !strings.Contains(out, "prod/cache-0") || strings.Contains(out, "--allow-loss") {
			t.Errorf("want a plain fix, and an impact row for the pod whose requests are unknown:\n%s", out)
		}
	}
}

// withSilentPlugin unpacks a recorded node, and makes its device plugin stop answering.
func withSilentPlugin(t *testing.T, archive string) (dir string) {
	dir = unpackNode(t, archive)
	rewriteFile(t, dir+"/ckpt-collect.json", strings.NewReplacer(`"found"`, `"silent"`).Replace)
	return dir
}

func TestDrainDoesNotSaveDevicesOfDaemonSet(t *testing.T) {
	t.Parallel()
	const trial = "testdata/daemonset-gpu/" // a node of tools/cluster whose device checkpoint is empty
	_, out, _ := run(0, nil, "verify", withSilentPlugin(t, trial+"node.tar.gz"), "--pods", trial+"pods.json")
	if !strings.Contains(out, "keep the DaemonSet of node-2/sidecar-0-b29wt off this node") {
		t.Errorf("the advice leaves a pod with a device on the node:\n%s", out)
	}
}

// Such a pod has neither a cgroup nor a directory, and kubelet 1.33 starts it on shared CPUs unless it has an entry.
func TestRebuildAssignsPodThatAwaitsNetwork(t *testing.T) {
	t.Parallel()
	const uid = "255a5e9d-e6e7-45b8-97a3-a0214cfc999d"
	dir := unpackNode(t, "testdata/awaiting-network/node.tar.gz") // a node of tools/cluster whose CPU and memory files are empty
	in := readWith(t, dir, nil).Input
	in.Releases = []string{"1.33"}
	plan, err := remedy.Find(t.Context(), in)
	if err != nil {
		t.Fatal(err)
	}
	if cpus := plan.Input.CPUState().Entries[uid]["unconnected"]; len(cpulist.Of(cpus)) != 2 {
		t.Errorf("the container gets the CPUs %q, want two", cpus)
	}
	if blocks := plan.Input.MemoryState().Entries[uid]["unconnected"]; len(blocks) != 2 {
		t.Errorf("the container gets the blocks %v, want memory and hugepages", blocks)
	}
}

func TestNoNetwork(t *testing.T) {
	t.Parallel()
	const containerdConfig, crioConfig = "etc/containerd/config.toml", "etc/crio/crio.conf.d/10-cni.conf"
	for name, c := range effort.FewOf(2, map[string]struct {
		files map[string]string
		want  bool
	}{
		"no directory":   {},
		"no network":     {map[string]string{"etc/cni/net.d/calico-kubeconfig": ""}, true},
		"a network":      {map[string]string{"etc/cni/net.d/10-calico.conflist": ""}, false},
		"one elsewhere":  {map[string]string{"etc/cni/net.d/README": "", containerdConfig: ` conf_dir = "/opt/net.d"`, "opt/net.d/a.conf": ""}, false},
		"none elsewhere": {map[string]string{crioConfig: "network_dir = '/opt/net.d/'", "opt/net.d/a.conf.bak": ""}, true},
		"only a comment": {map[string]string{containerdConfig: `# conf_dir = "/opt/net.d"`, "opt/net.d/README": ""}, false},
	}) {
		n, dir := newFakeNode(t), t.TempDir()
		n.StartContainers()
		maps.Copy(n.Others, c.files)
		n.Write(dir)
		if got := readWith(t, dir, nil).Running.NoNetwork; got != c.want {
			t.Errorf("%s: NoNetwork is %t", name, got)
		}
	}
}

func TestLostDeviceCheckpointConcernsWaitingPod(t *testing.T) {
	t.Parallel()
	const trial = "testdata/waiting-gpu/" // a node of tools/cluster without a network, whose device checkpoint is empty
	_, out, _ := run(0, nil, "verify", withSilentPlugin(t, trial+"node.tar.gz"), "--pods", trial+"pods.json")
	if !strings.Contains(out, "kubectl drain node-4 ") || !strings.Contains(out, "node-4/no-network-1c") {
		t.Errorf("the advice leaves a pod on the node that would start without its device:\n%s", out)
	}
}
