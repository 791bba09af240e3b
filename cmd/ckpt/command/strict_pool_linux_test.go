package command

import (
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// On these nodes, one pod has the exclusive CPUs 2-13. The only other container runs on the shared pool, 14-15, and has the CPU
// shares of two CPUs.
func TestStrictSharedPoolAsLargeAsARequest(t *testing.T) {
	knowRelease138(t)
	guaranteed := func(cpus string) kubelet.Requirements {
		cpu, _ := kubelet.ParseQuantity(cpus)
		memory, _ := kubelet.ParseQuantity("1Gi")
		list := kubelet.ResourceList{"cpu": cpu, "memory": memory}
		return kubelet.Requirements{Requests: list, Limits: list}
	}
	two, none := guaranteed("2"), kubelet.Requirements{}
	for _, c := range []struct {
		name, release string
		podLevel      *kubelet.Requirements // as allocated_pods_state records them
		container     kubelet.Requirements
		want          int
		rebuilds      bool
	}{
		{"only the pod has a request", "1.38", &two, none, exitGood, true},
		{"the container has the same request", "1.37", &two, two, exitGood, true},
		{"only an unrecorded pod-level request", "1.34", nil, none, exitGood, true},
		{"the pod may have an unrecorded request", "1.34", nil, two, exitGood, false},
		{"the pod is known to have no request", "1.37", nil, two, exitBad, false},
		{"the release has no pod-level resources", "1.33", nil, two, exitBad, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			n, dir := newFakeNode(t), t.TempDir()
			n.Config["cpuManagerPolicyOptions"] = map[string]string{"strict-cpu-reservation": "true"}
			n.Config["featureGates"] = map[string]bool{}
			if c.release >= "1.36" {
				n.Config["featureGates"] = map[string]bool{kubelet.GatePodLevelResourceManagers: false}
			}
			n.EditCPUState(func(st *kubelet.CPUState) {
				st.Entries = map[string]map[string]string{fakenode.CachePod: {"app": "2-13"}, fakenode.DPDKPod: {"web": "14-15"}}
			})
			n.Files[fakenode.MemoryFile] = n.Recorded("memory/1.37/created-at-start-None")
			n.StartContainers()
			n.TurnOffMemoryManager()
			n.Release, n.Files = c.release, map[string][]byte{}
			n.Encode(fakenode.CPUFile, &kubelet.CPUState{PolicyName: "static", DefaultCPUSet: "14-15",
				Entries: map[string]map[string]string{fakenode.CachePod: {"app": "2-13"}}})
			n.Encode(fakenode.AllocatedFile, &kubelet.AllocatedState{Pods: map[string]kubelet.PodResources{
				fakenode.CachePod: {ContainerResources: map[string]kubelet.Requirements{"app": guaranteed("12")}},
				fakenode.DPDKPod:  {ContainerResources: map[string]kubelet.Requirements{"web": c.container}, PodLevelResources: c.podLevel},
			}})
			n.Write(dir)
			code, out, errs := runCkpt("verify", "--root", dir)
			if code != c.want || (code == exitBad && !strings.Contains(out, "dpdk-7x")) {
				t.Errorf("exit code %d, want %d:\n%s", code, c.want, out+errs)
			}
			if !c.rebuilds {
				return
			}
			n.Files[fakenode.CPUFile] = nil
			n.Fix()
			if st := n.CPUState(); st.DefaultCPUSet != "14-15" || len(st.Entries) != 1 {
				t.Errorf("the rebuilt file has %+v, want the shared pool 14-15 and one pod", st)
			}
		})
	}
}
