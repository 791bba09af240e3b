package command

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const gVisorShim, kataShim, runcShim = "containerd-shim-runsc-v1", "containerd-shim-kata-v2", "containerd-shim-runc-v2"

const containerdTasks = "run/containerd/io.containerd.runtime.v2.task/k8s.io/"

// runtimeIDs returns the IDs of a pod's container and of its sandbox.
func runtimeIDs(uid string) (id, sandbox string) {
	id = fmt.Sprintf("%x", sha256.Sum256([]byte(uid)))
	return id, fmt.Sprintf("%x", sha256.Sum256([]byte(id)))
}

// leaveOnlySandbox hands a pod to containerd and this shim, and leaves processes only in the cgroup of its sandbox. The
// container's cgroup is empty, and has its parent's CPUs. With Kata, it does not exist.
func (n *podNode) leaveOnlySandbox(uid, shim string) {
	const tasks = containerdTasks
	id, sandbox := runtimeIDs(uid)
	for name, text := range maps.Clone(n.Others) {
		if !strings.Contains(name, id) {
			continue
		}
		delete(n.Others, name)
		slice, _, isCgroup := strings.Cut(name, "/crio-")
		if !isCgroup {
			_, resources, _ := strings.Cut(text, `"linux":`)
			n.Others[tasks+id+"/config.json"] = `{"annotations":{"io.kubernetes.cri.container-name":"app",` +
				`"io.kubernetes.cri.sandbox-uid":"` + uid + `"},"linux":` + resources
			continue
		}
		n.Others[slice+"/cri-containerd-"+sandbox+".scope/cgroup.events"] = "populated 1\n"
		if scope := slice + "/cri-containerd-" + id + ".scope/"; shim != kataShim {
			n.Others[scope+"cgroup.events"], n.Others[scope+"cpuset.cpus"] = "populated 0\n", "0-15\n"
		}
	}
	n.Others[tasks+sandbox+"/config.json"] = `{"annotations":{"io.kubernetes.cri.container-type":"sandbox"}}`
	n.Others[tasks+id+"/shim-binary-path"] = "/usr/bin/" + shim
}

func (n *podNode) flags() string { return " " + strings.Join(n.write(false), " ") }

func TestEmptyCgroupEndsOnlyAContainerOfRunc(t *testing.T) {
	n := newPodNode(t, podNeeds{extended: oneGPU})
	n.kubeletRuns = true
	n.leaveOnlySandbox(dbUID, gVisorShim)
	says(t, "verify --strict"+n.flags(), exitGood)
	n.forgetDB(fakenode.DeviceFile)
	says(t, "verify"+n.flags(), exitBad, "prod/db")

	n = newPodNode(t, podNeeds{extended: oneGPU})
	n.kubeletRuns = true
	n.leaveOnlySandbox(dbUID, runcShim)
	says(t, "verify"+n.flags(), exitGood, "prod/db, which has no running app container")
}

func TestPodsOfGVisorUnderStaticPolicies(t *testing.T) {
	n := newPodNode(t, podNeeds{pinned: true})
	for name, text := range n.Others { // prod/web was created before prod/db got its CPUs
		n.Others[name] = strings.Replace(text, `"0-1,4-15"`, `"0-15"`, 1)
	}
	n.leaveOnlySandbox(dbUID, gVisorShim)
	n.leaveOnlySandbox(webUID, gVisorShim)
	root, archive := n.write(false)[1], t.TempDir()+"/node.tar.gz"
	setAge(t, root, time.Hour)
	says(t, "verify --strict --root "+root, exitGood)
	says(t, "collect --root "+root+" "+archive, exitGood)
	says(t, "verify --strict "+archive, exitGood)

	setContent(t, root+namedCPUFile, "")
	says(t, "fix --yes --root "+root, exitGood)
	if got, want := contentOf(t, root+namedCPUFile), string(n.Files[fakenode.CPUFile]); got != want {
		t.Errorf("the rebuilt file is\n%s\nwant\n%s", got, want)
	}
}

func TestPodOfKataGetsANextStep(t *testing.T) {
	const start = "so start the kubelet"
	n := newPodNode(t, podNeeds{pinned: true})
	n.leaveOnlySandbox(dbUID, kataShim)
	says(t, "verify"+n.flags(), exitUndecided, "sandboxed runtime", start)
	says(t, "verify "+namedCPUFile+n.flags(), exitUndecided, "check the whole node")
	n.forgetDB(fakenode.CPUFile)
	saysNot(t, "verify"+n.flags(), start)
	delete(n.Files, fakenode.CPUFile)
	saysNot(t, "verify"+n.flags(), start)
}

func TestPodOfKataNeedsBothEntriesUnderARunningKubelet(t *testing.T) {
	for _, file := range []string{fakenode.CPUFile, fakenode.MemoryFile} {
		t.Run(file, func(t *testing.T) {
			n := newPodNode(t, podNeeds{pinned: true})
			n.kubeletRuns = true
			n.leaveOnlySandbox(dbUID, kataShim)
			says(t, "verify"+n.flags(), exitGood)
			n.forgetDB(file)
			says(t, "verify"+n.flags(), exitUndecided, "prod/db")
			says(t, "verify /var/lib/kubelet/"+file+n.flags(), exitUndecided, "prod/db")
			delete(n.Files, file)
			says(t, "verify"+n.flags(), exitBad, "prod/db")
		})
	}
}

func TestEmptyCgroupEndsOnlyAContainerThatCRIOHasStopped(t *testing.T) {
	nodeWith := func(status string) *podNode {
		n := newPodNode(t, podNeeds{pinned: true})
		id, sandbox := runtimeIDs(dbUID)
		slice := guaranteedSlice(dbUID)
		n.Others[slice+"/crio-"+id+".scope/cgroup.events"] = "populated 0\n"
		n.Others[slice+"/crio-"+sandbox+".scope/cgroup.events"] = "populated 1\n"
		n.Others["run/"+crioRecords+sandbox+"/userdata/config.json"] = `{"annotations":{"io.kubernetes.cri-o.ContainerType":"sandbox"}}`
		n.Others["var/lib/"+crioRecords+id+"/userdata/config.json"] = n.Others["run/"+crioRecords+id+"/userdata/config.json"]
		n.Others["var/lib/"+crioRecords+id+"/userdata/state.json"] = `{"status":"` + status + `"}`
		return n
	}
	says(t, "verify"+nodeWith("stopped").flags(), exitGood)

	n := nodeWith("running")
	saysAlsoOfArchive(t, n.write(false)[1], exitUndecided, "prod/db", "gVisor")
	n.kubeletRuns = true
	says(t, "verify"+n.flags(), exitGood)
	n.kubeletRuns, n.Files[fakenode.CPUFile] = false, []byte{}
	says(t, "fix --yes"+n.flags(), exitBad, "prod/db", "--allow-loss")
}

func TestEmptyCgroupUnderCRIOWithMovedStorage(t *testing.T) {
	const storageConf = "[storage]\n# graphroot = \"/old\"\ngraphroot = \"/data/containers/storage\"\n"
	for title, c := range map[string]struct {
		file, config, status string
		code                 int
	}{
		"ended":                      {"etc/containers/storage.conf", storageConf, "stopped", exitGood},
		"moved by a flag":            {"etc/crio/crio.conf", "", "stopped", exitGood},
		"running":                    {"etc/containers/storage.conf", storageConf, "running", exitUndecided},
		"running, moved in drop-ins": {"etc/crio/crio.conf.d/10-root", "[crio]\nroot = '/data/containers/storage'", "running", exitUndecided},
	} {
		t.Run(title, func(t *testing.T) {
			n := newPodNode(t, podNeeds{pinned: true})
			id, _ := runtimeIDs(dbUID)
			earlier := strings.Repeat("e", len(id))
			n.Others[guaranteedSlice(dbUID)+"/crio-"+earlier+".scope/cgroup.events"] = "populated 0\n"
			n.Others["run/"+crioRecords+earlier+"/userdata/config.json"] = n.Others["run/"+crioRecords+id+"/userdata/config.json"]
			n.Others["data/"+crioRecords+earlier+"/userdata/state.json"] = `{"status":"` + c.status + `"}`
			n.Others[c.file] = c.config
			saysAlsoOfArchive(t, n.write(false)[1], c.code)
			if c.code == exitGood {
				n.Files[fakenode.CPUFile] = []byte{}
				says(t, "fix --yes"+n.flags(), exitGood)
			}
		})
	}
}
