package command

import (
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func TestKubeletThatIsDownIsBroughtUpForTheDrain(t *testing.T) {
	for _, c := range effort.Few(2, []struct{ fault, setting, correction string }{
		{"reservedSystemCPUs: 0-3", "reservedSystemCPUs=0-3", `set reservedSystemCPUs: "0-1"`},
		{"podsPerCore: -1", "cpuManagerPolicy=none", "correct podsPerCore"},
		{"reservedSystemCPUs: 0-3", "reservedSystemCPUs=0-4", `set reservedSystemCPUs: "0-1"`},
		{"cpuManagerPolicy: none", "cpuManagerPolicy=none", "set cpuManagerPolicy: static"},
		{"podsPerCore: -1", "reservedSystemCPUs=0-3", "correct podsPerCore"},
	}) {
		t.Run(c.fault+" "+c.setting, func(t *testing.T) {
			serviceNode(t, "failed failed", withFields(c.fault))
			line := "verify --root host --set " + c.setting
			saysInOrder(t, line, c.correction, "ckpt verify", "start the kubelet", "kubectl drain", "apply your change", "kubectl uncordon")
			saysNot(t, line, "--allow-loss")
			saysNot(t, line, "find the cause")
		})
	}
}

func TestStepsForAnotherReleaseInstallIt(t *testing.T) {
	serviceNode(t, "inactive dead", func(n *fakenode.Node) {
		delete(n.Files, claimFile)
		n.Others["var/lib/kubelet/"+claimFile+"/"] = ""
	})
	saysInOrder(t, "verify --root host --kubelet 1.36", "ckpt verify --root host --kubelet 1.36", "install kubelet 1.36 and start it")
}

func TestUncheckedChangeIsTriedBeforeItIsApplied(t *testing.T) {
	serviceNode(t, "active running", func(n *fakenode.Node) { n.Files[fakenode.CPUFile] = []byte{} })
	saysInOrder(t, "verify --root host --set cgroupDriver=other", "try the change on a test node first", "apply your change", "ckpt fix")
}

func TestCorrectedFieldIsNoWayToAvoidALoss(t *testing.T) {
	const note = "correcting it first may avoid this loss"
	serviceNode(t, "inactive dead", func(n *fakenode.Node) {
		n.Files[claimFile] = []byte{}
		withFields("{cpuManagerPolicy: null, cpuManagerPolcy: static}")(n)
	})
	says(t, "verify --root host", exitBad, "change cpuManagerPolcy to cpuManagerPolicy", "--allow-loss")
	saysNot(t, "verify --root host", note)
}
