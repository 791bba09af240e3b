package command

import (
	"strings"
	"testing"
)

// On this real node, the only exclusive CPU belongs to a container that waits for an init container. After a repair for the policy
// none, the container started on all CPUs.
func TestTurningPolicyOffCostsAWaitingContainerItsCPUs(t *testing.T) {
	knowRelease138(t)
	const trial = "../../../testdata/trials/2764-002-1"
	says(t, "verify "+trial+"/node.tar.gz --set cpuManagerPolicy=none", exitBad, "kubectl drain")

	o := trialOperator(t, trial, false)
	o.Config["cpuManagerPolicy"] = "none"
	o.inTree(false, func(root string) {
		const loss = "slow-init-1b-fwklf will no longer have exclusive CPUs"
		says(t, "fix --yes --root "+root, exitBad, "undo the change", loss)
		says(t, "fix --yes --allow-loss --root "+root, exitGood, loss)
	})
}

// On this real node, a pod needs the memory of both NUMA nodes. It kept running under the Static policy, because it is older than
// its rival and so was admitted first.
func TestAgeOfPodsMakesADrainNeedless(t *testing.T) {
	knowRelease138(t)
	const trial = "../../../testdata/trials/2764-041-1"
	const verify = "verify " + trial + `/node.tar.gz --set memoryManagerPolicy=Static --set reservedMemory=[{"limits":{"memory":"1Gi"},"numaNode":0}]`
	says(t, verify, exitBad, "awkward-1a-qp42g may be rejected", "a drain may not be needed")

	_, out, _ := runCkpt(strings.Fields(verify + " --pods " + trial + "/pods.json")...)
	if strings.Contains(out, "rejected") || !strings.Contains(out, "ckpt fix --pods") {
		t.Errorf("verify --pods says\n%swant a repair, and no rejection", out)
	}
}
