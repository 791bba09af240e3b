package assess

import (
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func TestRefusedConfigurationGetsItsCorrection(t *testing.T) {
	wantCheckedNodes(t, []checkedNode{
		{title: "an abbreviated value",
			tree:    func(n *fakenode.Node) { n.Config["topologyManagerPolicy"] = "best" },
			outcome: Bad, says: []string{"topologyManagerPolicy: best-effort"}},
		{title: "reserved CPUs beside systemReservedCgroup",
			tree:    func(n *fakenode.Node) { n.Config["systemReservedCgroup"] = "/system.slice" },
			outcome: Bad, says: []string{"cannot be combined with systemReservedCgroup"}},
		{title: "more reserved CPUs than the machine has",
			tree: func(n *fakenode.Node) {
				delete(n.Config, "reservedSystemCPUs")
				n.Config["kubeReserved"] = map[string]any{"cpu": "20", "memory": "1948Mi"}
			},
			outcome: Bad, says: []string{"more CPUs are reserved (20) than the machine has (16)"}},
		{title: "no reserved CPU, and a cgroup rules out reservedSystemCPUs",
			tree: func(n *fakenode.Node) {
				delete(n.Config, "reservedSystemCPUs")
				n.Config["kubeReservedCgroup"] = "/kube.slice"
			},
			outcome: Bad, says: []string{`under kubeReserved set cpu: "1"`}, omits: []string{"reservedSystemCPUs"}},
		{title: "no reservedMemory, and no file that records it",
			tree: func(n *fakenode.Node) {
				n.Files, n.Pods = nil, nil
				n.Config["evictionHard"] = map[string]any{"nodefs.available": "10%"}
				delete(n.Config, "kubeReserved")
				delete(n.Config, "reservedMemory")
			},
			outcome: Bad, says: []string{"reservedMemory: [{numaNode: 0, limits: {memory: 1Gi}}]"}},
		{title: "an unknown policy, where the file records the static one",
			tree:    func(n *fakenode.Node) { n.Config["cpuManagerPolicy"] = "exclusive" },
			outcome: Bad, says: []string{"cpuManagerPolicy: static"}},
		{title: "an unknown gate in two files",
			tree: func(n *fakenode.Node) {
				n.Config["featureGates"] = fakenode.GatesOn("NeverExisted")
				n.LaunchWithFlags("", "featureGates: {NeverExisted: true}")
			},
			outcome: Bad, says: []string{"90-site.conf under featureGates remove", "config.yaml under featureGates remove"}},
		{title: "two unknown gates with different causes",
			tree:    func(n *fakenode.Node) { n.Config["featureGates"] = fakenode.GatesOn("NodeSwop", "SidecarContainers") },
			outcome: Bad, says: []string{"NodeSwop and SidecarContainers are unknown"}, omits: []string{"misspelling", "always on"}},
		{title: "a reservation that the user asks about is not overruled",
			tree: func(n *fakenode.Node) {
				delete(n.Config, "reservedSystemCPUs")
				n.Config["kubeReserved"] = map[string]any{"cpu": "2", "memory": "1948Mi"}
			},
			ask:     host.Options{Settings: []string{"kubeReserved.cpu=4"}},
			outcome: Bad, omits: []string{"reservedSystemCPUs: "}},
	})
}

func TestReservedCgroupsAreExplained(t *testing.T) {
	lacksCgroup := func(n *fakenode.Node) {
		n.StartContainers()
		n.EnforceKubeReserved("/kube")
	}
	lacksAmounts := func(n *fakenode.Node) {
		lacksCgroup(n)
		n.Config["systemReserved"] = n.Config["kubeReserved"]
		delete(n.Config, "kubeReserved")
		n.AddCgroup("/kube.slice", "cpu", "cpuset", "memory", "hugetlb", "pids")
	}
	onlyCPUs := host.Options{Only: kubelet.CPU}
	wantCheckedNodes(t, []checkedNode{
		{title: "a missing cgroup", tree: lacksCgroup, outcome: Bad,
			says: []string{"kubeReservedCgroup is /kube, which the systemd driver reads as /kube.slice", "enforceNodeAllocatable: [pods]"}},
		{title: "nothing else is enforced",
			tree:    func(n *fakenode.Node) { lacksCgroup(n); n.Config["enforceNodeAllocatable"] = []string{"kube-reserved"} },
			outcome: Bad, says: []string{"enforceNodeAllocatable: [none]"}},
		{title: "a missing cgroup does not concern the CPU manager", tree: lacksCgroup, ask: onlyCPUs, outcome: Good},
		{title: "a reservation without amounts", tree: lacksAmounts, outcome: Bad, says: []string{"enforceNodeAllocatable: [pods]"}},
		{title: "a reservation without amounts does not concern the CPU manager", tree: lacksAmounts, ask: onlyCPUs, outcome: Good},
	})
}

func TestDeletionBeforeTheStartIsPrevented(t *testing.T) {
	const unit = "/etc/systemd/system/kubelet.service.d/20-clean.conf"
	always := node.Deletion{Name: fakenode.CPUFile, By: "ExecStartPre", File: unit, When: node.Always}
	maybe := node.Deletion{Name: fakenode.CPUFile, By: "a script", File: "/opt/prepare.sh", When: node.Maybe}
	byTalos := node.Deletion{Name: fakenode.CPUFile, By: "Talos", When: node.IfUnfit}
	deleting := func(all ...node.Deletion) func(*node.Snapshot) {
		return func(n *node.Snapshot) { n.Service, n.Deleted = "kubelet.service", all }
	}
	wantCheckedNodes(t, []checkedNode{
		{title: "a unit deletes the file", tree: (*fakenode.Node).StartContainers, seen: deleting(always), outcome: Bad,
			says: []string{"fix: in " + unit + " remove the command", "systemctl daemon-reload"}},
		{title: "the certain deletion is blamed", tree: (*fakenode.Node).StartContainers, seen: deleting(always, maybe), outcome: Bad,
			says: []string{"ExecStartPre in " + unit + " deletes"}, omits: []string{"prepare.sh deletes"}},
		{title: "a possible deletion harms no pod after a boot", tree: endAllContainers, seen: deleting(maybe), outcome: Good},
		{title: "Talos deletes the file for a changed policy",
			tree: func(n *fakenode.Node) { n.StartContainers(); n.Config["cpuManagerPolicy"] = "none" },
			seen: deleting(byTalos), outcome: Bad, says: []string{"cpuManagerPolicy: static"}},
		{title: "Talos deletes the file for a changed reservation",
			tree: func(n *fakenode.Node) { n.StartContainers(); n.Config["reservedSystemCPUs"] = "0-3" },
			seen: deleting(byTalos), outcome: Bad, says: []string{`reservedSystemCPUs: "0-1"`}, omits: []string{"cpuManagerPolicy"}},
	})
}

func TestMaskUnderRunIsRemovedThere(t *testing.T) {
	wantCheckedNodes(t, []checkedNode{{title: "until the next boot",
		seen:    func(n *node.Snapshot) { n.Service, n.Mask = "kubelet.service", "/run/systemd/system/kubelet.service" },
		outcome: Bad, says: []string{"systemctl unmask --runtime kubelet.service"}}})
}
