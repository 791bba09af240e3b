package command

import (
	"os"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// A state file with a policy that the upstream kubelet lacks shows that some kubelet has accepted that policy.
func TestPolicyOfVendor(t *testing.T) {
	const vendorBuild, policy = "v1.37.2-acme.1", "soft"
	configure := func(n *fakenode.Node) { n.Config["cpuManagerPolicy"] = policy }
	useForCPUs := func(n *fakenode.Node) {
		configure(n)
		n.EditCPUState(func(st *kubelet.CPUState) { st.PolicyName = policy })
	}
	for name, tt := range effort.FewOf(1, map[string]struct {
		version string
		change  func(*fakenode.Node)
		code    int
		says    string
	}{
		"CPU policy": {vendorBuild, useForCPUs, exitUndecided, "if this kubelet is not patched, add --kubelet 1.37"},
		"memory policy": {vendorBuild, func(n *fakenode.Node) {
			n.Config["memoryManagerPolicy"] = policy
			n.Encode(fakenode.MemoryFile, &kubelet.MemoryState{PolicyName: policy, MachineState: kubelet.NUMANodes{}, Entries: kubelet.ContainerMemory{}})
		}, exitUndecided, `no policy "soft", but memory_manager_state records it`},
		"no version":      {"v0.0.0-master", useForCPUs, exitUndecided, `no policy "soft"`},
		"upstream build":  {"v1.37.2", useForCPUs, exitBad, "correct cpuManagerPolicy"},
		"not in the file": {vendorBuild, configure, exitBad, `"soft" is not valid`},
	}) {
		t.Run(name, func(t *testing.T) {
			n := launched(t, map[string]string{"usr/bin/kubelet": "\x00" + tt.version + "\x00"})
			tt.change(n)
			t.Chdir(t.TempDir())
			n.Write(".")
			expect(t, tt.code, tt.says)
		})
	}
}

func TestRunningKubeletWithoutVersion(t *testing.T) {
	ownPolicy := func(n *fakenode.Node) { n.Config["topologyManagerPolicy"] = "split" }
	for name, tt := range effort.FewOf(1, map[string]struct {
		change    func(*fakenode.Node)
		exe       string
		isPatched bool
	}{
		"policy of its own": {ownPolicy, "/usr/bin/kubelet", true},
		"no service": {func(n *fakenode.Node) {
			ownPolicy(n)
			delete(n.Others, "usr/lib/systemd/system/kubelet.service")
		}, "/usr/bin/kubelet", true},
		"binary replaced":       {ownPolicy, "/usr/bin/kubelet (deleted)", false},
		"gate of some releases": {func(n *fakenode.Node) { n.Config["featureGates"] = fakenode.GatesOn("SidecarContainers") }, "/usr/bin/kubelet", false},
		"corrupt file":          {fakenode.EditCPUNumber, "/usr/bin/kubelet", false},
	}) {
		t.Run(name, func(t *testing.T) {
			n := launched(t, map[string]string{"usr/bin/kubelet": "\x00v0.0.0-master\x00",
				"proc/7/comm": "kubelet\n", "proc/7/cmdline": "kubelet\x00--config=/var/lib/kubelet/config.yaml\x00"})
			tt.change(n)
			t.Chdir(t.TempDir())
			n.Write(".")
			if err := os.Symlink(tt.exe, "proc/7/exe"); err != nil {
				t.Fatal(err)
			}
			listenAsKubelet(t, "var/lib/kubelet")
			code, out, _ := runCkpt("verify", "--root", ".")
			if strings.Contains(out, "may be patched") != tt.isPatched || (tt.isPatched && code != exitUndecided) || code == exitGood {
				t.Errorf("exit code %d; want no all-clear, and a possible patch to be %t:\n%s", code, tt.isPatched, out)
			}
		})
	}
}
