package command

import (
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// requireRepairWithoutConsent fails unless verify advises a plain ckpt fix, and that fix writes. It returns what fix prints.
func requireRepairWithoutConsent(t *testing.T, flags []string, fixFlags ...string) string {
	t.Helper()
	_, answer, _ := runCkpt(append([]string{"verify"}, flags...)...)
	if !strings.Contains(answer, "ckpt fix") || strings.Contains(answer, "--allow-loss") {
		t.Errorf("verify says\n%swant ckpt fix without --allow-loss", answer)
	}
	code, out, errs := runCkpt(append(append([]string{"fix"}, fixFlags...), flags...)...)
	if code == exitBad || !strings.Contains(out, "wrote") {
		t.Errorf("fix exits with %d, want a repair:\n%s%s", code, out, errs)
	}
	return out
}

func TestPolicyThatAssignsNothingHasNothingToLose(t *testing.T) {
	for _, files := range effort.Few(1, [][]string{{fakenode.CPUFile}, {fakenode.MemoryFile}, {fakenode.CPUFile, fakenode.MemoryFile}}) {
		n := nodeWithDefaults(t)
		for _, file := range files {
			n.Files[file] = nil
		}
		if out := requireRepairWithoutConsent(t, n.withCrashingDB(), "--yes"); strings.Contains(out, "recreate") {
			t.Errorf("fix advises recreating a pod:\n%s", out)
		}
	}
}

func TestAllocationFilesAreReplacedAfterABoot(t *testing.T) {
	for title, damage := range effort.FewOf(1, map[string]func([]byte) []byte{
		"empty":     func([]byte) []byte { return nil },
		"truncated": func(blob []byte) []byte { return blob[:len(blob)/2] },
		"edited": func(blob []byte) []byte {
			return []byte(strings.NewReplacer("100m", "7", "1Gi", "9Mi").Replace(string(blob)))
		},
	}) {
		t.Run(title, func(t *testing.T) {
			n := newPodNode(t, podNeeds{pinned: true})
			reboot(n.Node)
			n.Files[claimFile], n.Files[fakenode.ActuatedFile] = nil, nil
			n.Files[fakenode.AllocatedFile] = damage(n.Files[fakenode.AllocatedFile])
			flags := n.write(false)
			if out := requireRepairWithoutConsent(t, flags, "--yes"); !strings.Contains(out, "pending resize") {
				t.Errorf("fix does not say what may follow:\n%s", out)
			}
			if blob, _ := os.ReadFile(flags[1] + "/var/lib/kubelet/" + fakenode.AllocatedFile); strings.Contains(string(blob), "9Mi") {
				t.Errorf("the edit has got a checksum: %s", blob)
			}
		})
	}
}

// The claims of a driver cannot be made again, so their file needs consent. kubectl cannot help while the API server is down.
func TestAdviceOnAControlPlaneNeedsNoAPIServer(t *testing.T) {
	for _, isControlPlane := range []bool{false, true} {
		n := newPodNode(t, podNeeds{})
		n.Others["var/lib/kubelet/plugins/accel.example.com/"] = ""
		if isControlPlane {
			n.Pods[apiServerUID] = "default_kube-apiserver-node-07"
			n.Others["var/lib/kubelet/pods/"+apiServerUID+"/"] = ""
			addManifest(n.Node, "kube-apiserver", 1)
		}
		reboot(n.Node)
		n.Files[claimFile] = nil
		_, out, _ := runCkpt(append([]string{"verify"}, n.write(false)...)...)
		_, rest, _ := strings.Cut(out, "\n  fix ")
		step, _, _ := strings.Cut(rest, "\n")
		if strings.Contains(step, "kubectl") == isControlPlane || strings.Contains(step, "--allow-loss") != isControlPlane {
			t.Errorf("control plane: %t; verify says\n%s", isControlPlane, out)
		}
	}
}

func TestFileThatAScriptMayDeleteIsRepaired(t *testing.T) {
	n := launched(t, map[string]string{
		"etc/systemd/system/kubelet.service.d/1.conf": "[Service]\nExecStartPre=/prepare",
		"prepare": "#!/bin/sh\nxargs rm </etc/list",
	})
	n.MemoryKiB[1] -= 4
	dir := t.TempDir()
	n.Write(dir)
	const want = "kubelet 1.37 may not start: NUMA node 1 has 4 KiB less memory"
	code, out, _ := runCkpt("verify", "--root", dir)
	if code != exitUndecided || !strings.HasPrefix(out, want) {
		t.Errorf("verify exits with %d, want 3 and %q:\n%s", code, want, out)
	}
	const cause = "the kubelet would refuse memory_manager_state, but "
	if strings.Count(out, cause) != 1 || !strings.Contains(out, "cause  "+cause) {
		t.Errorf("verify must name the script once, as a cause:\n%s", out)
	}
	requireRepairWithoutConsent(t, []string{"--root", dir}, "--yes")
}

// Even under the static policy, a container that requests half a CPU has no exclusive CPUs to lose.
func TestCrashingContainerWithoutWholeCPUsNeedsNoConsent(t *testing.T) {
	n := newPodNode(t, podNeeds{pinned: true})
	n.EditAllocated(func(pods map[string]kubelet.PodResources) {
		resources := pods[dbUID].ContainerResources["app"]
		resources.Requests["cpu"], _ = kubelet.ParseQuantity("500m")
		resources.Limits["cpu"] = resources.Requests["cpu"]
	})
	n.Files[fakenode.CPUFile] = nil
	requireRepairWithoutConsent(t, n.withCrashingDB(), "--yes")
}

// withCrashingDB writes the node with prod/db's container between two restarts. The runtime has no record of that container.
func (n *podNode) withCrashingDB() (flags []string) {
	maps.DeleteFunc(n.Others, func(name, text string) bool {
		return strings.Contains(name, "config.json") && strings.Contains(text, dbUID)
	})
	flags = n.write(false)
	setRunning(n.T, flags[1], dbUID, false)
	return flags
}
