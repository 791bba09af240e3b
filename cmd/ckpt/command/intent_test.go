package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// wantAnswer checks that verify says one thing about a node, and not another.
func wantAnswer(t *testing.T, s fakenode.Situation, want, unwanted string) {
	t.Helper()
	_, out, errs := run(0, nil, s.CommandLine(s.Tree(t, runCkpt), "verify")...)
	if !strings.Contains(out, want) || strings.Contains(out, unwanted) {
		t.Errorf("verify %s prints\n%s%swant %q, and not %q", s.Args, out, errs, want, unwanted)
	}
}

func TestDamageIsNotTakenForAnotherFault(t *testing.T) {
	wantAnswer(t, fakenode.Situation{Make: func(n *fakenode.Node) { n.Files[fakenode.CPUFile] = []byte(`{"policyName":"none"`) }},
		"will not start: cpu_manager_state is truncated.\n", "policy")
	wantAnswer(t, fakenode.Situation{Make: func(n *fakenode.Node) {
		n.StartContainers()
		delete(n.Files, fakenode.CPUFile)
		n.Files[fakenode.CPUFile+"/old"] = nil
	}}, "is a directory", "is missing")
}

func TestAdviceMakesTheChangeThatIsAskedAbout(t *testing.T) {
	wantAnswer(t, fakenode.Situation{Args: "--set cpuManagerPolicy=none", Make: func(n *fakenode.Node) {
		n.StartContainers()
		n.Config["cpuManagerPolicyOptions"] = map[string]string{"full-pcpus-only": "false"}
	}}, "remove cpuManagerPolicyOptions\n", "leave out")
	wantAnswer(t, fakenode.Situation{Args: "--set evictionHard.memory.available=500Mi", Make: func(n *fakenode.Node) { n.StartContainers() }},
		"set reservedMemory: ", "under kubeReserved")
}

func TestMisspeltFieldGetsItsName(t *testing.T) {
	withField := func(name string) fakenode.Situation {
		return fakenode.Situation{Make: func(n *fakenode.Node) { n.Config[name] = true }}
	}
	wantAnswer(t, withField("failSwapon"), "; failSwapon is probably a misspelling of failSwapOn\n", "not start")
	wantAnswer(t, withField("serverCertificateKeyAlgorithm"), "unknown field", "meant") // of a later release
}

func TestAdviceKeepsWhatProtectsTheSystem(t *testing.T) {
	wantAnswer(t, fakenode.Situation{Make: func(n *fakenode.Node) {
		n.StartContainers()
		n.Config["evictionHard"] = map[string]string{"memory.available": "500Mi"}
	}}, "set reservedMemory: ", "under kubeReserved")
}

func TestAdviceDoesNotStopStaticPodsInVain(t *testing.T) {
	n, dir := pinnedControlPlane(t), t.TempDir()
	n.Config["kubeReserved"] = map[string]string{"memory": "127Gi"}
	n.Write(dir)
	if _, out, _ := run(0, nil, "verify", dir); !strings.Contains(out, "lower the reservations") || strings.Contains(out, "move the manifest") {
		t.Errorf("the static pod does not fit the reservation, but the advice is:\n%s", out)
	}
}

// Both nodes were recorded by tools/cluster.
func TestAdviceAvoidsNeedlessDrain(t *testing.T) {
	verifyWith := func(recording, file, content string) string {
		dir := unpackNode(t, "testdata/"+recording+"/node.tar.gz")
		if err := os.WriteFile(filepath.Join(dir, "var/lib/kubelet", file), []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
		_, out, _ := run(0, nil, "verify", dir)
		return out
	}
	out := verifyWith("all-cpus-requested", "config.d/zz.conf", "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\nreservedSystemCPUs: 0-1")
	if !strings.Contains(out, `set reservedSystemCPUs: "0"`) || strings.Contains(out, "kubectl drain") {
		t.Errorf("the pods fit beside one reserved CPU, but the advice is:\n%s", out)
	}
	if out := verifyWith("gated-init", fakenode.CPUFile, `{"policyName":"static",`); !strings.Contains(out, "--pods -") {
		t.Errorf("the specs would let ckpt fix assign to a container that has not started, but the advice is:\n%s", out)
	}
}

func TestAdviceCorrectsSlipsInReservations(t *testing.T) {
	for want, reserved := range map[string]map[string]string{"set memory: 512Mi\n": {"memory": "512m"}, "set memory: 1Gi\n": {"memmory": "1Gi"}} {
		wantAnswer(t, fakenode.Situation{Make: func(n *fakenode.Node) { n.Config["systemReserved"] = reserved }}, "under systemReserved "+want, "ends well")
	}
}
