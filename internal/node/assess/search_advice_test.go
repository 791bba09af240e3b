package assess

import (
	"fmt"
	"os"
	"testing"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

var (
	podCPUsReserved   = configured("reservedSystemCPUs", "0-3")
	lessKubeReserved  = configured("kubeReserved", map[string]string{"memory": "500Mi"})
	reservationMoved  = configured("reservedMemory", []any{fakenode.ReservedMemory(0, "2Gi")})
	misspeltGate      = configured("featureGates", fakenode.GatesOn("NodeSwop"))
	impossibleImageGC = configured("imageGCHighThresholdPercent", 200)
)

func sharedCPUOffline(n *fakenode.Node) { n.Offline[15] = true }
func lastCPUsGone(n *fakenode.Node)     { n.CPUs[1] = fakenode.CPURange(8, 12) }
func copyLacksSys(n *fakenode.Node)     { n.NoSys = true }

// wholeCoresOnly turns on full-pcpus-only, which rejects every pod of a fake node up to kubelet 1.36.
func wholeCoresOnly(n *fakenode.Node) {
	n.SMT, n.Config["cpuManagerPolicyOptions"] = true, map[string]string{"full-pcpus-only": "true"}
}

func TestFailingUnitIsStoppedOnlyIfItMayRestart(t *testing.T) {
	const stop = "fix: on the node: sudo systemctl stop kubelet.service"
	// Once the edit is undone, the kubelet would start without the pods' memory.
	twoFaults := []treeChange{containersRun, podCPUsReserved, deleted(fakenode.MemoryFile)}
	wantAdvice(t, map[string]adviceCase{
		"a crash loop": {tree: twoFaults, facts: []factChange{serviceHasFailed},
			want: []string{stop, "fix: reserve CPUs that no pod uses", "ckpt fix", "start the kubelet", "steps of reserved-cpus-changed: on the node: sudo systemctl stop"}},
		"stopped already": {tree: twoFaults, facts: []factChange{serviceHasFailed, func(n *node.Snapshot) { n.Kubelet.Stopped = true }},
			want: []string{"fix: reserve CPUs that no pod uses", "ckpt fix"}, omits: []string{stop}},
		"Talos cannot stop it": {tree: twoFaults, facts: []factChange{serviceHasFailed, func(n *node.Snapshot) { n.Distribution = "Talos" }},
			want: []string{"fix: reserve CPUs that no pod uses", "ckpt fix"}, omits: []string{stop}},
		"a repair before a drain": {tree: []treeChange{ofRelease136, containersRun, emptied(fakenode.DeviceFile), lessKubeReserved},
			facts: []factChange{serviceHasFailed}, owner: "ReplicaSet", Options: asking("maxPods=2"),
			want: []string{stop, "set memory: 1948Mi", "ckpt fix", "start the kubelet", "kubectl drain", "set maxPods: 2", "kubectl uncordon"}},
	})
}

// kubectl cannot work while the only API server waits for this kubelet, so no step may depend on it.
func TestStepsNeedNoAPIServerThatIsDown(t *testing.T) {
	const listsPods = "fix: kubectl get pods"
	runsK3s := []factChange{func(n *node.Snapshot) { n.Service = "k3s.service" }}
	needsEdits := []treeChange{containersRun, unrecordedPodRuns, sharedCPUOffline, lessKubeReserved}
	needsFix := []treeChange{containersRun, emptied(fakenode.AllocatedFile)}
	wantAdvice(t, map[string]adviceCase{
		"edits on a worker":  {tree: needsEdits, want: []string{"chcpu", listsPods, "ckpt verify --pods -", "start the kubelet"}},
		"edits on a server":  {tree: needsEdits, facts: runsK3s, want: []string{"chcpu"}, omits: []string{listsPods}},
		"a loss on a worker": {tree: needsFix, want: []string{listsPods, "note: to accept the risk instead: sudo ckpt fix --allow-loss"}},
		"a loss on a server": {tree: needsFix, facts: runsK3s, omits: []string{listsPods},
			want: []string{"fix: sudo ckpt fix --allow-loss", "note: if the cluster has another API server", "ckpt fix --pods -"}},
		"a doubt on a server": {tree: []treeChange{containersRun, unrecordedPodRuns}, facts: runsK3s, Options: asking("reservedSystemCPUs=0-1,15"),
			omits: []string{listsPods, "next: kubectl get pods -A --field-selector spec"}, want: []string{"unknown: ", "if the cluster has another API server"}},
	})
}

func TestAdvisedFixAsksForTheConsentThatItNeeds(t *testing.T) {
	unprovenRestart := []treeChange{containersRun, copyLacksSys, func(n *fakenode.Node) { n.ReplaceText(fakenode.CPUFile, "8,10,12", "8,10,13") }}
	wantAdvice(t, map[string]adviceCase{
		"a working kubelet is restarted without proof": {tree: unprovenRestart, facts: []factChange{kubeletWorks},
			want: []string{"impact: after the fix, it is unknown", "fix: sudo ckpt fix --allow-loss"}},
		"a stopped kubelet is started": {tree: unprovenRestart, want: []string{"fix: sudo ckpt fix\n"}},
		"fix does not start another release": {tree: []treeChange{containersRun, unrecordedPodRuns, reservationMoved}, releases: []string{"1.36"},
			Options: asking("reservedSystemCPUs=0-1,15"), want: []string{"fix: sudo ckpt fix --kubelet 1.36\n"}, omits: []string{"--allow-loss"}},
		// After the edit, ckpt fix no longer sees with which reservation the pods were admitted.
		"an edit hides the old settings": {tree: []treeChange{containersRun, unrecordedPodRuns, reservationMoved}, Options: asking("maxPods=50"),
			want: []string{"does not record all their requests", "set maxPods: 50", "ckpt fix --pods -", "ckpt fix --allow-loss"}},
	})
}

// ckpt fix notices an edited configuration only while pods run, so the advice must not expect a doubt otherwise.
func TestEditRaisesNoDoubtWithoutRunningPods(t *testing.T) {
	effort.Long(t)
	c := adviceCase{tree: []treeChange{podCPUsReserved, emptied(fakenode.AllocatedFile)}}
	if a := resultOf(t, c.snapshot(t), c.Options).Main; !a.Simulated {
		t.Errorf("the steps are not proven:\n%s", rowsOf(a))
	}
}

func TestSearchAdvisesOnlyWhatHelps(t *testing.T) {
	effort.Long(t)
	dpdkIsStatic := func(n *node.Snapshot) { n.Specs.ByUID[fakenode.DPDKPod].Static = true }
	wantAdvice(t, map[string]adviceCase{
		"an edit that changes nothing": {Options: asking("cpuManagerPolicyOptions.strict-cpu-reservation=true"), facts: []factChange{kubeletWorks},
			tree: []treeChange{impossibleImageGC, configured("reservedMemory", []any{fakenode.ReservedMemory(0, "1Gi")})},
			want: []string{"correct imageGCHighThresholdPercent", "ckpt fix"}, omits: []string{"set reservedSystemCPUs"}},
		"a drain leaves room for a static pod's return": {tree: []treeChange{containersRun, lastCPUsGone}, owner: "StatefulSet",
			facts: []factChange{kubeletWorks, dpdkIsStatic}, releases: []string{"1.35"}, Options: asking("maxPods=2"),
			want: []string{"kubectl drain", "move the manifest", "ckpt fix", "back", "uncordon"}, omits: []string{"may be rejected", "--allow-loss"}},
		"no way around the drain": {tree: []treeChange{containersRun, wholeCoresOnly, configured("maxPods", 2)}, owner: "DaemonSet",
			facts: []factChange{kubeletWorks}, releases: []string{"1.35"}, Options: asking("kubeReserved.memory=3Gi"),
			want: []string{"fix: change the requests of"}, omits: []string{"to avoid the drain"}},
		// The node's own value needs a repair too, which is no reason to reject the user's value.
		"the asked field is faulty already": {tree: []treeChange{containersRun, podCPUsReserved}, Options: asking("reservedSystemCPUs=2"),
			want: []string{`apply your change: in /var/lib/kubelet/config.yaml set reservedSystemCPUs: "2"`}, omits: []string{"correct or leave out"}},
		"nothing helps": {tree: []treeChange{containersRun, impossibleImageGC, emptyClaimFile}, facts: []factChange{serviceHasFailed},
			Options: asking("cpuManagerPolicy=none"), want: []string{"note: ckpt simulated these steps, and none solves the problem: sudo ckpt fix"}},
		// A kubelet that refuses its configuration shows nothing about the admission of pods.
		"a return to a kubelet that was not simulated": {tree: []treeChange{containersRun, wholeCoresOnly, impossibleImageGC}, owner: "DaemonSet",
			facts: []factChange{kubeletWorks}, Options: asking("reservedSystemCPUs=2"),
			want: []string{"fix: keep the DaemonSet of prod/cache-0 off this node"}, omits: []string{"comes back"}},
	})
}

func emptyClaimFile(n *fakenode.Node) { n.Files["dra_manager_state"] = []byte{} }

func TestManyUnknownGatesAreRemovedInOneStep(t *testing.T) {
	effort.Long(t)
	var gates []string
	for i := range 30 {
		gates = append(gates, fmt.Sprintf("Dropped%02d", i))
	}
	wantAdvice(t, map[string]adviceCase{
		"more than one start reports": {tree: []treeChange{configured("featureGates", fakenode.GatesOn(gates...))},
			want: []string{"under featureGates remove Dropped00, ", " and Dropped29\n"}, omits: []string{"reached its limit"}},
	})
}

func TestImpactNamesWhatPodsLose(t *testing.T) {
	haveNoController := func(n *node.Snapshot) {
		for _, spec := range n.Specs.ByUID {
			spec.Controller = inventory.NoController
		}
	}
	wantAdvice(t, map[string]adviceCase{
		"the pods of a file that cannot be read": {tree: []treeChange{containersRun, emptied("dra_manager_state")}, owner: "ReplicaSet",
			want: []string{"--allow-loss", "pods of state-file-refused: prod/cache-0, prod/dpdk-7x and prod/upf-0"}},
		"a loss is named once": {tree: []treeChange{containersRun, configured("maxPods", 2), lastCPUsGone}, owner: "DaemonSet",
			facts: []factChange{serviceHasFailed}, Options: asking("memoryManagerPolicy=None"),
			want: []string{"impact: prod/dpdk-7x may get other CPUs"}, omits: []string{"problem: may stop"}},
		// Only the alternative has a drain, so its cost is not that of the advised step.
		"the cost of an alternative": {tree: []treeChange{deleted(fakenode.MemoryFile)}, owner: "ReplicaSet", facts: []factChange{kubeletWorks, haveNoController},
			want: []string{"fix: put memory_manager_state back", "note: kubectl refuses to drain"}, omits: []string{"impact:"}},
		// The missing file harms pods only once the policy is on again.
		"a harm that the advised edit would bring": {want: []string{"but ignores the guaranteed memory of prod/cache-0 and prod/upf-0."},
			tree: []treeChange{fakenode.WithoutPolicy(fakenode.MemoryFile, false /* emptied */)}, omits: []string{"may give memory"}},
	})
}

// Programs read the steps of a single problem, so those must be safe by themselves.
func TestStepsOfAProblemAreComplete(t *testing.T) {
	effort.Long(t)
	wantAdvice(t, map[string]adviceCase{
		"a drain is undone": {tree: []treeChange{containersRun}, facts: []factChange{kubeletWorks}, owner: "ReplicaSet",
			Options: Options{Settings: []string{"cpuManagerPolicy=none"}, PodList: "pods.json"},
			want:    []string{"steps of policy-changed: kubectl drain", "ckpt fix --pods -", "kubectl uncordon"}, omits: []string{"fix --pods pods.json"}},
		"a file's steps are those of the node": {tree: []treeChange{podCPUsReserved, misspeltGate}, Options: Options{File: fakenode.CPUFile},
			want: []string{"steps of reserved-cpus-changed: ", "remove NodeSwop"}},
		"one fix for two problems": {tree: []treeChange{containersRun, emptied("dra_manager_state"), reservationMoved}, owner: "ReplicaSet",
			want: []string{"steps of reserved-memory-changed: sudo ckpt fix --allow-loss"}},
	})
}

// A search that has reached its limit offers no alternatives, and may miss a better plan.
func TestSearchKeepsAValueThatWorks(t *testing.T) {
	effort.Long(t)
	c := adviceCase{tree: []treeChange{ofRelease136, containersRun, sharedCPUOffline, lessKubeReserved, func(n *fakenode.Node) { n.SMT = true },
		configured("reservedSystemCPUs", "1-4,9,99"), configured("topologyManagerPolicy", "single-numa-node"),
		configured("reservedMemory", []any{fakenode.ReservedMemory(0, "1Gi")})}}
	x := newSearch(resultOf(t, c.snapshot(t), c.Options).Main.scenario)
	if best := x.cheapestFrom(plan{}); !best.price().sparesPods() || x.isExhausted() {
		t.Errorf("the plan costs %+v after an effort of %d, want a harmless plan within the limit", best.price(), x.effort)
	}
}

// recordedTrial reads the node of a trial on a real cluster.
func recordedTrial(t *testing.T, name string, withPods bool) (snap *node.Snapshot) {
	t.Helper()
	dir := "../../../testdata/trials/" + name
	archive, err := os.Open(dir + "/node.tar.gz")
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	for opts, err := range host.NodesInArchive(host.Options{}, archive) {
		if err != nil {
			t.Fatal(err)
		}
		if withPods {
			opts.Pods = dir + "/pods.json"
		}
		if snap, err = host.Read(t.Context(), opts); err != nil {
			t.Fatal(err)
		}
	}
	return snap
}

// The check before the restart would object to the damaged file, although the drain has made it harmless.
func TestDamagedFileIsRepairedAfterTheDrain(t *testing.T) {
	effort.Long(t)
	n := recordedTrial(t, "1229-058-1", true /* withPods */)
	n.Files[startup.DeviceCheckpoint] = nil
	wantInOrder(t, rowsOf(resultOf(t, n, Options{PodList: "pods.json"}).Main),
		[]string{"fix: kubectl drain", "ckpt fix --pods -", "restart the kubelet", "kubectl uncordon"},
		[]string{"ckpt verify --pods -", "ckpt fix --pods pods.json"})
}
