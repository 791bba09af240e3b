package command

import (
	"maps"
	"os"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// endedNode is a live node with containerd 2, whose kubelet is down. The container of prod/db has ended, and has left its task
// and an empty scope. The paths are relative to the node's root.
type endedNode struct {
	*podNode
	task, sandboxTask, scope, sandboxScope string
	age                                    time.Duration // of the task
	isCopy                                 bool
}

func newEndedNode(t *testing.T, db podNeeds) *endedNode {
	id, sandbox := runtimeIDs(dbUID)
	n := &endedNode{podNode: newPodNode(t, db), task: containerdTasks + id, sandboxTask: containerdTasks + sandbox, age: time.Hour}
	n.leaveOnlySandbox(dbUID, runcShim)
	for name := range n.Others {
		if strings.HasSuffix(name, id+".scope/cgroup.events") {
			n.scope = path.Dir(name)
		}
	}
	n.sandboxScope = strings.Replace(n.scope, id, sandbox, 1)
	n.setCgroupsPath(path.Base(path.Dir(n.scope)) + ":cri-containerd:" + id)
	n.remove(n.task + "/shim-binary-path")
	n.Others[n.task+"/sandbox"], n.Others[n.task+"/init.pid"] = sandbox, "4242"
	n.Others[n.sandboxTask+"/shim-binary-path"] = "/usr/bin/" + runcShim
	return n
}

func (n *endedNode) setCgroupsPath(value string) {
	file := n.task + "/config.json"
	n.Others[file] = strings.TrimSuffix(n.Others[file], "}}") + `,"cgroupsPath":"` + value + `"}}`
}

func (n *endedNode) remove(prefix string) {
	maps.DeleteFunc(n.Others, func(name, _ string) bool { return strings.HasPrefix(name, prefix) })
}

func (n *endedNode) root(t *testing.T) string {
	root := n.write(false)[1]
	setModTime(t, root+"/"+n.task+"/config.json", time.Now().Add(-n.age))
	if n.isCopy {
		if err := os.RemoveAll(root + "/proc/self"); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func TestWhichTasksOfContainerdHaveEnded(t *testing.T) {
	for title, c := range effort.FewOf(4, map[string]struct {
		change             func(*endedNode)
		ifEmpty, ifRemoved bool // whether the container has ended if its scope is empty, and if the scope is gone
	}{
		"containerd 2": {func(*endedNode) {}, true, true},
		"containerd 1": {func(n *endedNode) {
			n.remove(n.task + "/sandbox")
			n.Others[n.task+"/shim-binary-path"] = runcShim
		}, true, true},
		"another shim":          {func(n *endedNode) { n.Others[n.sandboxTask+"/shim-binary-path"] = kataShim }, false, false},
		"no known shim":         {func(n *endedNode) { n.remove(n.sandboxTask + "/shim-binary-path") }, false, false},
		"a path as the sandbox": {func(n *endedNode) { n.Others[n.task+"/sandbox"] = "../k8s.io/" + path.Base(n.sandboxTask) }, false, false},
		"a live process":        {func(n *endedNode) { n.Others["proc/4242/comm"] = "app\n" }, false, false},
		"a new task":            {func(n *endedNode) { n.age = -time.Hour }, true, false},
		"a copy":                {func(n *endedNode) { n.isCopy = true }, true, false},
		"an sos report":         {func(n *endedNode) { n.Others["sos_commands/"] = "" }, true, false},
		"another parent":        {func(n *endedNode) { n.setCgroupsPath("other.slice:cri-containerd:" + path.Base(n.task)) }, true, false},
		"no sandbox in sight": {func(n *endedNode) {
			n.remove(n.sandboxScope)
			n.Others[path.Dir(n.scope)+"/cgroup.events"] = "populated 1\n"
		}, false, false},
	}) {
		t.Run(title, func(t *testing.T) {
			for isRemoved, want := range map[bool]bool{false: c.ifEmpty, true: c.ifRemoved} {
				n := newEndedNode(t, podNeeds{extended: oneGPU})
				if isRemoved {
					n.remove(n.scope)
				}
				c.change(n)
				root, archive := n.root(t), t.TempDir()+"/node.tar.gz"
				says(t, "collect --root "+root+" "+archive, exitGood)
				for _, node := range []string{"--root=" + root, archive} {
					if _, out, errs := run(0, nil, "verify", node); strings.Contains(out, "prod/db, which has no running app container") != want {
						t.Errorf("%s, scope removed: %v: want ended to be %v:\n%s%s", node, isRemoved, want, out, errs)
					}
				}
			}
		})
	}
}

// The container still has its CPUs, although containerd cannot be asked for them.
func TestPinnedContainerEndsWhileContainerdIsDown(t *testing.T) {
	n := newEndedNode(t, podNeeds{pinned: true})
	n.remove(n.scope)
	root := n.root(t)
	says(t, "explain --root "+root, exitGood, "app (not running)")
	setContent(t, root+namedCPUFile, "")
	says(t, "fix --yes --root "+root, exitBad, "prod/db", "--allow-loss")
}
