package command

import (
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// On this real node, the cgroups do not show the hugepages of each container.
func TestLostRequestsAndLostMemoryFile(t *testing.T) {
	for _, withPods := range []bool{false, true} {
		o := trialOperator(t, "../../../testdata/trials/2912-104-1", withPods)
		o.Files[fakenode.AllocatedFile], o.Files[fakenode.MemoryFile] = make([]byte, 200), make([]byte, 200)
		said, _ := o.verify()
		steps := strings.Join(said.Fix, "\n")
		if !strings.Contains(steps, "ckpt fix") || strings.Contains(steps, "--allow-loss") || (withPods && strings.Contains(steps, "drain")) {
			t.Errorf("want a repair without --allow-loss, and with the list of pods no drain:\n%s", &o.log)
		}
	}
}

// Up to 1.32, only the list of pods shows which containers have yet to start.
func TestListOfPodsComesBeforeADrain(t *testing.T) {
	for _, file := range []string{fakenode.CPUFile, fakenode.MemoryFile} {
		n := newPodNode(t, podNeeds{pinned: true})
		n.Release, n.kubeletRuns, n.Files[file] = "1.32", true, []byte{}
		for _, newer := range []string{fakenode.AllocatedFile, fakenode.ActuatedFile, claimFile} {
			delete(n.Files, newer)
		}
		const waiting = "sys/fs/cgroup/kubepods.slice/kubepods-podf0000000_0000_4000_8000_000000000003.slice"
		n.Others[waiting+"/cgroup.events"] = "populated 0\n"
		n.Pods["f0000000-0000-4000-8000-000000000003"] = "prod_waiting"
		if steps := advisedSteps(t, n.write(false)...); len(steps) == 0 || !strings.Contains(steps[0], "ckpt fix") || !strings.HasSuffix(steps[0], "--pods -") {
			t.Errorf("for an empty %s, the steps are %q, want ckpt fix --pods first", file, steps)
		}
	}
}

func TestMovedContainerShowsNoPodLevelResources(t *testing.T) {
	n := newPodNode(t, podNeeds{pinned: true})
	n.Config["memoryManagerPolicy"], n.Files[fakenode.MemoryFile] = "None", n.Recorded("memory/1.37/created-at-start-None")
	moved := strings.NewReplacer("2-3\n", "4-7\n", `"mems":"0"`, `"quota":-1`)
	for name, text := range n.Others {
		n.Others[name] = moved.Replace(text)
	}
	n.Files[fakenode.CPUFile] = []byte{}
	says(t, "verify"+n.flags(), exitBad, "runs on CPUs 4-7")
	saysNot(t, "verify"+n.flags(), "pod-level")
}
