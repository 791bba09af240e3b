package command

import (
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// incident unpacks the recording of a real node whose kubelet was down.
func incident(t *testing.T, name string) string {
	return unpackNode(t, "../../../testdata/incidents/"+name+".tar.gz")
}

func TestAdviceSparesHealthyPods(t *testing.T) {
	for _, test := range []struct{ name, want, not string }{
		{"stopped-reservation-1.34", " --field-selector status.phase=Failed,spec.nodeName=node-2\n", " db-0"},
		{"gpu-restarted-truncated-1.34", " --field-selector status.phase=Failed,metadata.name=notebook\n", " notebook"},
		{"drained-daemon-memory-policy-off-1.34", "/agent-qd8hn has guaranteed memory; ", " drain "},
	} {
		_, out, errs := runCkpt("verify", "--root", incident(t, test.name))
		if !strings.Contains(out, test.want) || strings.Contains(out, test.not) {
			t.Errorf("%s: verify says\n%s%swant %q, and not %q", test.name, out, errs, test.want, test.not)
		}
	}
}

func TestHarmlessRepairsNeedNoConsent(t *testing.T) {
	for _, test := range []struct {
		name, want string
		isHealthy  bool // afterwards
	}{
		{"static-on-advice-ignored-1.37", "Done: wrote cpu_manager_state", true},
		{"power-cut-during-resize-1.34", "4 assignments are read from actuated_pods_state", true},
		{"gpu-pending-truncated-1.34", "/pull, which has no running app container", false},
	} {
		dir := incident(t, test.name)
		if code, out, errs := runCkpt("fix", "--yes", "--root", dir); code != exitGood || !strings.Contains(out, test.want) {
			t.Errorf("%s: fix exits with %d and says\n%s%swant 0 and %q", test.name, code, out, errs, test.want)
		}
		if code, out, _ := runCkpt("verify", "--strict", "--root", dir); (code == exitGood) != test.isHealthy {
			t.Errorf("%s: after the fix, verify --strict exits with %d and says\n%s", test.name, code, out)
		}
	}
}

func TestLatePluginIsNoReasonToDrain(t *testing.T) {
	_, out, _ := runCkpt("verify", "--root", incident(t, "gpu-restarted-truncated-1.34"), "--set", "maxPods=200")
	if strings.Contains(out, "kubectl drain") || !strings.Contains(out, "status.phase=Failed") {
		t.Errorf("verify says\n%swant a clean-up of failed pods, and no drain", out)
	}
}

func TestGoodFileNamesOtherFailure(t *testing.T) {
	for want, change := range map[string]func(*fakenode.Node){
		"":                           func(*fakenode.Node) {},
		"cpu_manager_state is empty": func(n *fakenode.Node) { n.Files[fakenode.CPUFile] = []byte{} },
		"cpuManagerPolicy changed":   func(n *fakenode.Node) { n.Config["cpuManagerPolicy"] = "none" },
		"allocated_pods_state is":    func(n *fakenode.Node) { n.Files[fakenode.AllocatedFile] = []byte{} },
	} {
		dir := fakenode.Situation{Make: change}.Tree(t, runCkpt)
		code, out, _ := runCkpt("verify", dir+"/var/lib/kubelet/"+fakenode.MemoryFile)
		hasNote := strings.Contains(out, "the kubelet will not start, because "+want)
		if code != exitGood || hasNote != (want != "") {
			t.Errorf("verify exits with %d and says\n%swant 0, and the other failure %q", code, out, want)
		}
	}
}

func TestLostClaimsAreAdvisedByPod(t *testing.T) {
	dir := fakenode.Situation{Make: func(n *fakenode.Node) {
		n.StartContainers()
		n.Files["dra_manager_state"] = []byte{}
		n.EditAllocated(func(pods map[string]kubelet.PodResources) {
			for name, container := range pods[fakenode.DPDKPod].ContainerResources {
				container.Claims = nil
				pods[fakenode.DPDKPod].ContainerResources[name] = container
			}
		})
		n.Fix("--allow-loss")
	}}.Tree(t, runCkpt)
	_, out, _ := runCkpt("verify", "--root", dir)
	if !strings.Contains(out, "stop the sandbox of prod/cache-0 ") || strings.Contains(out, "dpdk") {
		t.Errorf("verify says\n%swant a step for prod/cache-0, and none for the pod without claims", out)
	}
}
