package command

import (
	"crypto/sha256"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const (
	successorUID = "ffffffffffffffffffffffffffffffff"
	editImage    = "sed -i 's/image: app/image: new/' api.yaml"
	addAccount   = "sed -i 's/spec: {/spec: {serviceAccountName: api, /' api.yaml" // kubelets refuse that from 1.34 on
	isStopping   = "is probably stopping, because its manifest was changed or removed; check again when the pod has stopped"
	lacksAPI     = "has exclusive CPUs that cpu_manager_state does not list"
)

// startKubelet makes a kubelet listen on the written node, since a minute after fakenode.LongAgo.
func startKubelet(t *testing.T, root string) {
	_ = os.Chtimes(root+"/"+manifestDir, fakenode.LongAgo, fakenode.LongAgo) // not every node has manifests
	listenAt(t, root+"/"+lastStart)
	setModTime(t, root+"/"+lastStart, fakenode.LongAgo.Add(time.Minute))
}

// withoutStaticPod returns a node whose static pod runs on CPU 4, although the CPU file lacks it. If a successor is given, the file
// assigns that CPU to it.
func withoutStaticPod(t *testing.T, release, successor string) *fakenode.Node {
	n := pinnedControlPlane(t)
	n.Release = release
	cpus := &kubelet.CPUState{PolicyName: "static", DefaultCPUSet: "0-1,4-15", Entries: map[string]map[string]string{fakenode.CachePod: {"app": "2-3"}}}
	if successor != "" {
		cpus.DefaultCPUSet, cpus.Entries[successor] = "0-1,5-15", map[string]string{"app": "4"}
	}
	n.Encode(fakenode.CPUFile, cpus)
	if release >= "1.33" { // actuated_pods_state keeps a pod until it has stopped
		recordRequests(n)
		actuated, _, _ := kubelet.ReadAllocated(n.Files[fakenode.ActuatedFile])
		pods := actuated.ByPod()
		pods[apiServerUID] = pods[fakenode.CachePod]
		n.Encode(fakenode.ActuatedFile, &kubelet.AllocatedState{Pods: pods})
	}
	return n
}

// afterChange returns the root of the node n, after a shell command has run among the manifests of its running kubelet.
func afterChange(t *testing.T, n *fakenode.Node, command string) (root string) {
	root = withKubelet(t, n, true)
	runAmongManifests(t, root, command)
	return root
}

func TestStaticPodThatIsStopping(t *testing.T) {
	for name, c := range effort.FewOf(2, map[string]struct{ command, successor string }{
		"edited":                              {editImage, successorUID},
		"renamed":                             {"sed -i 's/name: api/name: web/' api.yaml", successorUID},
		"edited, with a backup":               {"sed -i.bak 's/image: app/image: new/' api.yaml", successorUID},
		"replaced by an old file":             {"cp -p api.yaml .. && mv ../api.yaml .", successorUID},
		"with an accepted account":            {addAccount, successorUID},
		"removed":                             {"rm api.yaml", ""},
		"removed, beside an old invalid file": {"sed 's/metadata:/metadata;/' api.yaml >old.yaml && touch -r api.yaml old.yaml && rm api.yaml", ""},
	}) {
		for _, release := range []string{"1.31", "1.33"} {
			t.Run(name+" on "+release, func(t *testing.T) {
				t.Parallel()
				n := withoutStaticPod(t, release, c.successor)
				root := afterChange(t, n, c.command)
				saysAlsoOfArchive(t, root, exitUndecided, "the static pod default/api-"+n.Name+" "+isStopping)
				saysNot(t, "verify --root "+root, "ckpt fix")
				says(t, "fix --yes --allow-loss --root "+root, exitUndecided, isStopping, "Nothing was changed")
			})
		}
	}
}

func TestStaticPodThatIsNotStopping(t *testing.T) {
	for name, c := range map[string]struct{ command, want string }{
		"no change":          {"true", lacksAPI},
		"a new mode":         {"chmod 600 api.yaml", lacksAPI},
		"another manifest":   {"sed 's/name: api/name: db/' api.yaml >db.yaml", lacksAPI},
		"an old edit":        {editImage + " && touch -d '11 minutes ago' api.yaml .", lacksAPI},
		"an old removal":     {"rm api.yaml && touch -d '11 minutes ago' .", lacksAPI},
		"a time in a year":   {"touch -d 'next year' api.yaml", lacksAPI},
		"before the start":   {editImage + " && touch ../../../" + lastStart, lacksAPI},
		"a typo":             {"sed -i 's/metadata:/metadata;/' api.yaml", "api.yaml is invalid"},
		"a refused account":  {addAccount, "refers to no API object"},
		"the file is absent": {editImage + " && rm ../../../var/lib/kubelet/" + fakenode.CPUFile, "cpu_manager_state is missing"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			root := afterChange(t, withoutStaticPod(t, "1.34", ""), c.command)
			says(t, "verify --root "+root, exitBad, c.want)
			saysNot(t, "verify --root "+root, isStopping)
		})
	}
	t.Run("the pod is newer", func(t *testing.T) {
		n := withoutStaticPod(t, "1.34", "")
		for name, record := range n.Others {
			n.Others[name] = withCreationTime(record, time.Now().Add(-2*time.Minute))
		}
		says(t, "verify --root "+afterChange(t, n, "touch -d '5 minutes ago' api.yaml"), exitBad, lacksAPI)
	})
	t.Run("a new mode, in a directory whose time is ahead", func(t *testing.T) {
		root := socketDir(t)
		withoutStaticPod(t, "1.34", "").Write(root)
		setModTime(t, root+"/"+manifestDir, time.Now().Add(time.Minute))
		listenAt(t, root+"/"+lastStart)
		runAmongManifests(t, root, "chmod 600 api.yaml")
		says(t, "verify --root "+root, exitBad, lacksAPI)
	})
	t.Run("a manifest that ckpt cannot read", func(t *testing.T) {
		root := afterChange(t, withoutStaticPod(t, "1.34", ""), "yes '# padding' | head -c 3000000 >>api.yaml && touch .")
		saysNot(t, "verify --root "+root, isStopping)
	})
	t.Run("the file lists the pod", func(t *testing.T) {
		saysAlsoOfArchive(t, afterChange(t, pinnedControlPlane(t), "touch api.yaml"), exitGood)
	})
	t.Run("pod-level resources need no entry", func(t *testing.T) {
		n := withoutStaticPod(t, "1.36", "")
		actuated, _, _ := kubelet.ReadAllocated(n.Files[fakenode.ActuatedFile])
		pods := actuated.ByPod()
		api := pods[apiServerUID]
		api.PodLevelResources = new(api.ContainerResources["app"])
		pods[apiServerUID] = api
		n.Encode(fakenode.AllocatedFile, &kubelet.AllocatedState{Pods: pods})
		saysNot(t, "verify --root "+afterChange(t, n, "touch api.yaml"), isStopping)
	})
	t.Run("no kubelet runs", func(t *testing.T) {
		says(t, "verify --root "+writeEdited(t, withoutStaticPod(t, "1.34", successorUID)), exitBad)
	})
}

// A pod without whole CPUs has entries only in the memory file.
func TestStoppingPodThatOnlyTheMemoryFileLacks(t *testing.T) {
	n := withoutStaticPod(t, "1.34", "")
	for name, record := range n.Others {
		n.Others[name] = strings.Replace(record, `"shares":1024`, `"shares":512`, 1)
	}
	saysNot(t, "verify --root "+afterChange(t, n, editImage), isStopping)

	usual := newFakeNode(t).Config
	n.Config["memoryManagerPolicy"], n.Config["reservedMemory"] = usual["memoryManagerPolicy"], usual["reservedMemory"]
	n.Hugepages = []int{0, 0}
	n.Encode(fakenode.MemoryFile, idleMemory())
	says(t, "verify --root "+afterChange(t, n, editImage), exitUndecided, isStopping)
}

// listMirrorPod gives the node a file pods.json with the mirror pod of its static pod.
func listMirrorPod(n *fakenode.Node, cpus string) {
	n.Others["pods.json"] = `{"kind": "List", "items": [{"metadata": {"name": "api-` + n.Name + `", "namespace": "default",
		"uid": "11111111-2222-4333-8444-555555555555", "annotations": {"kubernetes.io/config.hash": "` + apiServerUID + `"}},
		"spec": {"nodeName": "` + n.Name + `", "containers": [{"name": "app", "resources": {"limits": {"cpu": "` + cpus + `", "memory": "1Gi"}}}]},
		"status": {"phase": "Running"}}]}`
}

// The mirror pod outlasts the manifest, but no later kubelet will run its pod.
func TestMirrorOfAStoppingPodIsIgnored(t *testing.T) {
	n := withoutStaticPod(t, "1.31", "")
	listMirrorPod(n, "1")
	root := afterChange(t, n, "rm api.yaml")
	line := "verify --kubelet next --root " + root + " --pods " + root + "/pods.json"
	says(t, line, exitUndecided, isStopping)
	saysNot(t, line, "restarts static pods")
}

// Neither the manifest nor the mirror pod may count beside the successor's entries, which leave no room for a second pod.
func TestLargeStoppingPodCountsOnce(t *testing.T) {
	n := withoutStaticPod(t, "1.34", "")
	n.Encode(fakenode.CPUFile, &kubelet.CPUState{PolicyName: "static", DefaultCPUSet: "0-1",
		Entries: map[string]map[string]string{fakenode.CachePod: {"app": "2-3"}, successorUID: {"app": "4-15"}}})
	addManifest(n, "api", 12)
	listMirrorPod(n, "12")
	root := afterChange(t, n, editImage)
	flags, archive := " --root "+root+" --pods "+root+"/pods.json", t.TempDir()+"/node.tar.gz"
	says(t, "collect "+archive+flags, exitGood)
	for _, line := range []string{"verify --root " + root, "verify" + flags, "verify " + archive} {
		says(t, line, exitUndecided, isStopping)
		saysNot(t, line, "reject")
	}
}

// A repair without the running pods would cost a drain or a loss.
func TestRepairWaitsForAStoppingPod(t *testing.T) {
	n := withoutStaticPod(t, "1.34", successorUID)
	n.Files[fakenode.AllocatedFile] = []byte{}
	root := afterChange(t, n, editImage)
	saysAlsoOfArchive(t, root, exitBad, "allocated_pods_state is empty", isStopping)
	for _, command := range []string{"verify", "verify -o json", "fix --yes", "fix --yes --allow-loss", "fix --yes /var/lib/kubelet/" + fakenode.AllocatedFile} {
		line := command + " --root " + root
		says(t, line, exitBad, "once the static pod has stopped, check again")
		saysNot(t, line, "kubectl drain")
		saysNot(t, line, "--allow-loss")
	}
}

func TestStoppingPodHidesNoOtherFault(t *testing.T) {
	n := withoutStaticPod(t, "1.34", successorUID)
	delete(n.Files, fakenode.AllocatedFile)
	root := afterChange(t, n, editImage)
	for _, file := range []string{fakenode.AllocatedFile, fakenode.DeviceFile} {
		says(t, "verify --root "+root+" /var/lib/kubelet/"+file, exitUndecided, isStopping)
	}

	n = withoutStaticPod(t, "1.34", successorUID)
	n.Pods[successorUID[1:]+"0"] = "default_db-" + n.Name
	n.Others[guaranteedSlice(successorUID[1:]+"0")+"/cgroup.events"] = "populated 1\n"
	n.Others[manifestDir+"db.yaml"] = ""
	root = afterChange(t, n, editImage+" && echo 'metadata; {name: db}' >db.yaml")
	saysAlsoOfArchive(t, root, exitBad, "correct /"+manifestDir+"db.yaml", isStopping)
}

func TestCheckWaitsForAStoppingPod(t *testing.T) {
	n := withoutStaticPod(t, "1.34", "")
	root := afterChange(t, n, "rm api.yaml")
	setModTime(t, root+"/"+manifestDir, fakenode.LongAgo.Add(2*time.Minute))
	podEnds := func() {
		id := fmt.Sprintf("%x", sha256.Sum256([]byte(apiServerUID+"app")))
		for _, dir := range []string{guaranteedSlice(apiServerUID), "run/" + crioRecords + id, "var/lib/kubelet/pods/" + apiServerUID} {
			if err := os.RemoveAll(root + "/" + dir); err != nil {
				t.Error(err)
			}
		}
	}
	if code, said, waited := verifyDuring(t, 1200*time.Millisecond, podEnds, []string{"--root", root}); code != exitGood || waited == 0 {
		t.Errorf("exit code %d after %v, want 0 after a wait:\n%s", code, waited, said)
	}
}
