package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// prod/db is deleted by force just after kubectl has listed it, so the state files lose the pod while its container runs.
func TestCheckWaitsWithAListThatBecomesOutdated(t *testing.T) {
	const soon, newUID = 3 * time.Second, "0e5d1a52-7c3b-4f0e-9a61-2b8c4d7e9f10"
	db := podNeeds{pinned: true, extended: oneGPU}
	removeDB := func(t *testing.T, root string) {
		id, _ := runtimeIDs(dbUID)
		slices, _ := filepath.Glob(root + "/sys/fs/cgroup/kubepods.slice/kubepods-pod*")
		mustRemoveAll(t, slices[0])
		mustRemoveAll(t, root+"/run/containers/storage/overlay-containers/"+id)
	}
	for title, c := range effort.FewOf(2, map[string]struct {
		change   func(t *testing.T, root string)
		wantCode exitCode
	}{
		"the pod is gone": {removeDB, exitGood},
		"a new pod has its CPUs and its device": {func(t *testing.T, root string) {
			removeDB(t, root)
			next := newPodNode(t, podNeeds{})
			clear(next.Others)
			next.addCgroups(newUID, db)
			for file, text := range next.Others {
				if !strings.HasSuffix(file, "/") {
					_ = os.MkdirAll(filepath.Dir(root+"/"+file), 0o700) // setContent reports a failure
					setContent(t, root+"/"+file, text)
				}
			}
			for file, content := range next.statesWith(map[string]podNeeds{webUID: {}, newUID: db}) {
				next.Encode(file, content)
				setContent(t, root+"/var/lib/kubelet/"+file, string(next.Files[file]))
			}
		}, exitGood},
		"the container has ended": {func(t *testing.T, root string) {
			setRunning(t, root, dbUID, false)
			time.Sleep(time.Second)
			removeDB(t, root)
		}, exitGood},
		"the loss is real": {func(*testing.T, string) {}, exitBad},
	}) {
		t.Run(title, func(t *testing.T) {
			for _, args := range [][]string{nil, {"/var/lib/kubelet/" + fakenode.DeviceFile}} {
				n := newPodNode(t, db)
				n.kubeletRuns = true
				for _, file := range []string{fakenode.CPUFile, fakenode.MemoryFile, fakenode.DeviceFile, fakenode.AllocatedFile} {
					n.forgetDB(file)
				}
				flags := n.write(true)
				root, list := flags[1], contentOf(t, flags[3])
				change := func() { c.change(t, root) }
				code, said, waited := verifyInputDuring(t, list, soon-time.Millisecond, change, append(args, "--root", root, "--pods", "-"))
				if code != c.wantCode || waited < soon || waited > System().settleTime {
					t.Errorf("%q: exit code %d after %v, want %d after one wait:\n%s", args, code, waited, c.wantCode, said)
				}
			}
		})
	}
}

// Older kubelets may reject a pod whose container with a device has been restarted, even if that container runs. A crashing
// container runs only for a moment, and the risk is then a warning.
func TestCheckWaitsForAContainerThatMayCrashAgain(t *testing.T) {
	const soon, never = 2 * time.Second, time.Hour
	for title, c := range effort.FewOf(1, map[string]struct {
		age, endsAfter time.Duration
		lacksCgroup    bool
		wantCode       exitCode
		wantWait       time.Duration
	}{
		"crashes":          {time.Second, soon, false, exitGood, soon},
		"is being created": {time.Second, soon, true, exitGood, soon},
		"keeps running":    {time.Second, never, false, exitBad, 9 * time.Second},
		"has run for long": {time.Minute, never, false, exitBad, 0},
	}) {
		t.Run(title, func(t *testing.T) {
			for _, withPods := range []bool{false, true} {
				n := newPodNode(t, podNeeds{extended: oneGPU})
				n.Release, n.kubeletRuns = "1.33", true
				for file, content := range n.statesWith(n.pods()) {
					n.Encode(file, content)
				}
				n.addRestartsOfDB(3)
				flags := n.write(withPods)
				id, _ := runtimeIDs(dbUID)
				record := flags[1] + "/run/containers/storage/overlay-containers/" + id + "/userdata/config.json"
				setModTime(t, record, fakenode.LongAgo.Add(15*time.Second-c.age))
				end := func() { setRunning(t, flags[1], dbUID, false) }
				if c.lacksCgroup {
					end()
					scopes, _ := filepath.Glob(flags[1] + "/sys/fs/cgroup/*/*/*/crio-" + id + ".scope")
					mustRemoveAll(t, scopes[0])
					end = func() { mustRemoveAll(t, filepath.Dir(filepath.Dir(record))) }
				}
				code, said, waited := verifyDuring(t, c.endsAfter-time.Millisecond, end, flags)
				if code != c.wantCode || (waited-c.wantWait).Abs() >= time.Second || !strings.Contains(said, "prod/db") {
					t.Errorf("%q: exit code %d after %v, want %d after %v:\n%s", flags, code, waited, c.wantCode, c.wantWait, said)
				}
			}
		})
	}
}

func mustRemoveAll(t *testing.T, dir string) {
	if err := os.RemoveAll(dir); err != nil {
		t.Error(err)
	}
}
