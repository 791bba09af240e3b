package command

import (
	"encoding/json"
	"maps"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// The nodes in this file look healthy unless ckpt notices what it lacks.

const crioRecords = "containers/storage/overlay-containers/"

func guaranteedSlice(uid string) string {
	return "sys/fs/cgroup/kubepods.slice/kubepods-pod" + strings.ReplaceAll(uid, "-", "_") + ".slice"
}

// saysAlsoOfArchive checks what ckpt verify and ckpt explain say about the node at root, and about its archive.
func saysAlsoOfArchive(t *testing.T, root string, code int, texts ...string) {
	t.Helper()
	archive := t.TempDir() + "/node.tar.gz"
	says(t, "collect --root "+root+" "+archive, exitGood)
	for _, command := range []string{"verify --root " + root, "explain --root " + root, "verify " + archive} {
		says(t, command, code, texts...)
	}
}

// withCpuset returns a node on which a plugin of the runtime has created prod/db with these CPUs. Its assignment is 2-3.
func withCpuset(t *testing.T, cpus string) *podNode {
	n := newPodNode(t, podNeeds{pinned: true})
	id, _ := runtimeIDs(dbUID)
	record := "run/" + crioRecords + id + "/userdata/config.json"
	n.Others[record] = strings.Replace(n.Others[record], `"2-3"`, `"`+cpus+`"`, 1)
	n.Others[guaranteedSlice(dbUID)+"/crio-"+id+".scope/cpuset.cpus"] = cpus + "\n"
	return n
}

func TestCpusetThatIsNeitherAssignmentNorPool(t *testing.T) {
	for _, cpus := range []string{"0,2-3", "0-3", "0-15"} {
		t.Run(cpus, func(t *testing.T) {
			t.Parallel()
			n := withCpuset(t, cpus)
			says(t, "verify"+n.flags(), exitGood)
			n.forgetDB(fakenode.CPUFile)
			says(t, "verify"+n.flags(), exitBad, "prod/db")
			delete(n.Files, fakenode.CPUFile)
			saysAlsoOfArchive(t, n.write(false)[1], exitBad, "prod/db")
			n.Files[fakenode.CPUFile] = []byte{}
			says(t, "fix --yes"+n.flags(), exitBad, "prod/db", "runs on CPUs "+cpus, "--allow-loss")
		})
	}

	n := withCpuset(t, "0-1,4-15") // the shared pool
	n.Files[fakenode.CPUFile] = []byte{}
	says(t, "fix --yes"+n.flags(), exitGood)
}

func TestCrashingContainerWithAnAddedCPU(t *testing.T) {
	n := withCpuset(t, "0,2-3")
	id, _ := runtimeIDs(dbUID)
	record := crioRecords + id + "/userdata/config.json"
	n.Others["var/lib/"+record] = n.Others["run/"+record]
	maps.DeleteFunc(n.Others, func(name, _ string) bool { return strings.Contains(name, id+".scope") })
	n.Others[guaranteedSlice(dbUID)+"/cgroup.events"] = "populated 0\n"
	n.Files[fakenode.CPUFile] = []byte{}
	says(t, "fix --yes"+n.flags(), exitBad, "prod/db", "ran on CPUs 0,2-3", "--allow-loss")
}

func TestEmptyFlagsNeedAConfiguration(t *testing.T) {
	n := newFakeNode(t)
	n.MakeIdle()
	n.Config, n.Files[fakenode.CPUFile] = nil, n.Recorded("cpu/1.37/static-3pods")
	root := t.TempDir()
	n.Write(root)
	for _, empty := range []string{"", "[]"} {
		flags := " --root " + root + " --kubelet-flags=" + empty
		says(t, "verify"+flags, exitUndecided, "--kubelet-flags is empty", "--config ''")
		says(t, "fix --yes --allow-loss"+flags, exitUndecided, "--kubelet-flags is empty")
		says(t, "verify --config="+flags, exitBad, "policy")
	}
	if contentOf(t, root+namedCPUFile) != string(n.Files[fakenode.CPUFile]) {
		t.Error("ckpt fix has replaced the CPU file")
	}
	setContent(t, root+namedCPUFile, "")
	says(t, "verify --root "+root+" --kubelet-flags=--feature-gates=Foo=true", exitBad, "--config '' --kubelet-flags ''")
}

func TestConfigDoesNotShowTheKubeletsDirectory(t *testing.T) {
	n := newFakeNode(t)
	n.Others = map[string]string{"etc/kubelet.yaml": toJSON(n.Config), "proc/1/comm": "init\n"}
	write := func() string {
		root := t.TempDir()
		n.Write(root)
		return " --config /etc/kubelet.yaml --root " + root
	}
	n.Config = nil
	says(t, "verify"+write(), exitGood)

	for name, content := range n.Files {
		n.Others["data/kubelet/"+name] = string(content)
	}
	maps.DeleteFunc(n.Files, func(name string, _ []byte) bool { return name != fakenode.DeviceFile })
	n.Pods = nil
	flags := write()
	for _, command := range []string{"verify", "verify --only cpu", "explain", "fix --yes"} {
		says(t, command+flags, exitUndecided, "another --root-dir", "--kubelet-flags")
	}
	says(t, "verify --kubelet-flags=--root-dir=/data/kubelet"+flags, exitGood)
}

func TestNoFormatSaysThatAStoppedKubeletStarts(t *testing.T) {
	enforces := func(n *podNode) {
		n.Config["enforceNodeAllocatable"], n.Config["kubeReservedCgroup"] = []string{"pods", "kube-reserved"}, "/gone.slice"
		n.Config["kubeReserved"] = map[string]any{"cpu": "2", "memory": "1948Mi"}
		delete(n.Config, "reservedSystemCPUs")
		n.Others["sys/fs/cgroup/cgroup.procs"] = "1\n"
	}
	masks := func(n *podNode) {
		n.Others["usr/lib/systemd/system/kubelet.service"] = "[Service]\nExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml\n"
		n.Others[kubeletUnit] = ""
	}
	for cause, change := range map[string]func(*podNode){"does not exist": enforces, "is masked": masks} {
		n := newPodNode(t, podNeeds{})
		change(n)
		flags := n.flags()
		says(t, "verify"+flags, exitBad, "will not start", cause)
		says(t, "verify -o prom"+flags, exitBad, `ckpt_preflight_starts{release="1.36"} 0`)

		type start struct {
			Starts           bool
			Error, Undecided string
		}
		var answer struct {
			Kubelets, Now []start
			Before, After start
		}
		for _, command := range []string{"verify --set maxPods=50", "fix --dry-run"} {
			_, out, _ := runCkpt(strings.Fields(command + " -o json" + flags)...)
			if err := json.Unmarshal([]byte(out), &answer); err != nil {
				t.Fatal(err)
			}
		}
		for i, got := range []start{answer.Kubelets[0], answer.Now[0], answer.Before, answer.After} {
			if got.Starts || got.Undecided != "" || !strings.Contains(got.Error, cause) {
				t.Errorf("start %d is %+v, want a failure with %q", i, got, cause)
			}
		}
	}
}

func TestFieldOfAPatchedKubelet(t *testing.T) {
	// The checksum covers the field, so it is not the one that an upstream kubelet computes.
	const patched = `{"policyName":"static","defaultCpuSet":"0-13","spare":"14-15","checksum":302016491}`
	n := newPodNode(t, podNeeds{})
	n.Files[fakenode.CPUFile], n.kubeletRuns = []byte(patched), true
	root := n.write(false)[1]
	saysAlsoOfArchive(t, root, exitUndecided, "may be patched", `"spare"`)
	says(t, "fix --yes --allow-loss --root "+root, exitUndecided, "may be patched")
	says(t, "verify --kubelet 1.36 --root "+root, exitBad, "will not start")

	const impact = `loses the unknown field "spare"`
	n.kubeletRuns = false
	root = n.write(false)[1]
	says(t, "verify --root "+root, exitBad, impact, "--allow-loss")
	saysNot(t, "verify --root "+root, "drain")
	says(t, "fix --yes --root "+root, exitBad, impact)
	says(t, "fix --yes "+namedCPUFile+" --root "+root, exitBad, impact)
	if contentOf(t, root+namedCPUFile) != patched {
		t.Fatal("ckpt fix has dropped the field without consent")
	}
	says(t, "fix --yes --allow-loss --root "+root, exitGood, impact)
	says(t, "verify --root "+root, exitGood)

	reboot(n.Node)
	root = n.write(false)[1]
	says(t, "fix --boot --root "+root, exitGood, impact)
	if contentOf(t, root+namedCPUFile) != patched {
		t.Error("ckpt fix --boot has dropped the field")
	}
}

func TestProvedDamageIsNotTakenForAPatch(t *testing.T) {
	n := newPodNode(t, podNeeds{})
	n.UseFilesOf("1.36", "1.29/static-3pods")
	n.ReplaceText(fakenode.CPUFile, "defaultCpuSet", "defaultCpuSat")
	n.kubeletRuns = true
	root := n.write(false)[1]
	saysAlsoOfArchive(t, root, exitBad, "will not start")
	saysNot(t, "verify --root "+root, "patched")
}
