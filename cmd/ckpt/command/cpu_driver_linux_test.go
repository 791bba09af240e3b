package command

import (
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// giveClaim gives prod/dpdk-7x a claim with these devices of a driver.
func giveClaim(n *fakenode.Node, driver string, devices ...kubelet.ClaimDevice) {
	n.Encode("dra_manager_state", &kubelet.DRAState{ClaimInfoStateList: []kubelet.Claim{{ClaimUID: "c1", Namespace: "prod", ClaimName: "mine",
		PodUIDs: kubelet.NameSet{fakenode.DPDKPod: {}}, DriverState: map[string]kubelet.DriverState{driver: {Devices: devices}}}}})
}

func TestCPUsOfClaims(t *testing.T) {
	const conflict, unseen = "dra.cpu and cpuManagerPolicy static exclude each other", "ckpt does not see which CPUs"
	addCPUClaim := func(n *fakenode.Node) {
		giveClaim(n, "dra.cpu", kubelet.ClaimDevice{PoolName: "node-07", DeviceName: "socket-0"})
	}
	static := runningNode(t, addCPUClaim)
	none := fakenode.Situation{Make: func(n *fakenode.Node) {
		pods := n.Pods
		n.MakeIdle()
		n.Pods = pods
		for _, field := range []string{"cpuManagerPolicy", "memoryManagerPolicy", "reservedMemory"} {
			delete(n.Config, field)
		}
		addCPUClaim(n)
	}}.Tree(t, runCkpt)
	withoutClaims := socketDir(t)
	newFakeNode(t).Write(withoutClaims)
	listenAt(t, withoutClaims+"/var/lib/kubelet/plugins/dra.cpu/dra.sock")
	listenAt(t, withoutClaims+"/var/lib/kubelet/plugins_registry/dra.cpu-reg.sock")
	for _, c := range []struct{ dir, question, want, not string }{
		{none, "explain --pod dpdk-7x", unseen, "no exclusive CPUs"},
		{none, "explain --pod cache-0", "DRA driver dra.cpu assigns them", "not static"},
		{none, "explain --cpu 4", "a claim may have it", "not assigned exclusively"},
		{none, "explain --numa 0", unseen, conflict},
		{none, "explain", unseen, conflict},
		{none, "explain --fits cpu=1,memory=1Gi", "not checked: the CPUs that DRA driver dra.cpu assigns", conflict},
		{none, "verify", "will start", "dra.cpu"},
		{none, "verify --set cpuManagerPolicy=static", conflict, unseen},
		{static, "verify", conflict, unseen},
		{static, "explain --pod dpdk-7x", conflict, "not Guaranteed"},
		{withoutClaims, "verify", conflict, unseen},
	} {
		_, out, errs := runCkpt(slices.Concat(strings.Fields(c.question), []string{"--root", c.dir})...)
		if !strings.Contains(out, c.want) || strings.Contains(out, c.not) {
			t.Errorf("%s says\n%s%swant %q, and not %q", c.question, out, errs, c.want, c.not)
		}
	}
}
