package command

import (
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
	wantAnswer(t, withField("failSwapon"), "; failSwapon is probably meant as failSwapOn\n", "not start")
	wantAnswer(t, withField("serverCertificateKeyAlgorithm"), "unknown field", "meant") // of a later release
}
