package command

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// TestAdviceEndsWell follows the actions of ckpt verify on nodes with faults. After simulated advice, verify --strict exits
// with 0, unless the first answer had the same warnings. Other advice may need another round, but never leads back to an
// earlier node. No pod loses anything unannounced, no command is advised twice, and the node is left schedulable.
func TestAdviceEndsWell(t *testing.T) {
	if testing.Short() {
		t.Skip("makes more than a hundred nodes")
	}
	situations := slices.DeleteFunc(slices.Clone(fakenode.Situations), func(s fakenode.Situation) bool { return s.Args == "DIR" || s.File() != "" })
	for _, s := range effort.Sample(situations) {
		t.Run(s.Title, func(t *testing.T) {
			t.Parallel()
			n := newFakeNode(t)
			s.Make(n)
			newOperator(n, strings.Fields(s.Args)).followAdvice()
		})
	}
	seeds := map[int]bool{298: true, 545: true, 934: true, 947: true, 1065: true} // rare combinations of faults on Talos
	for seed := range effort.Times(15) {
		seeds[seed] = true
	}
	for _, seed := range slices.Sorted(maps.Keys(seeds)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			r := rand.New(rand.NewPCG(uint64(seed), 5))
			s := fakenode.Situation{Make: func(n *fakenode.Node) { n.StartContainers() }}
			if r.IntN(3) == 0 {
				s = oneOf(r, situations)
			}
			randomOperator(t, s, distributions[seed%len(distributions)], r).followAdvice()
		})
	}
	t.Run("given flags", followWithGivenFlags)
	for seed := range effort.Times(5) {
		t.Run(fmt.Sprint("given flags, seed ", seed), func(t *testing.T) {
			t.Parallel()
			s := fakenode.Situation{Make: func(n *fakenode.Node) { n.StartContainers() }}
			randomOperator(t, s, launchInDocker, rand.New(rand.NewPCG(uint64(seed), 6))).followAdvice()
		})
	}
}

func oneOf[T any](r *rand.Rand, all []T) T { return all[r.IntN(len(all))] }

// randomOperator gives a situation one to three more faults or planned settings, a distribution, and perhaps a
// DaemonSet and a running kubelet.
func randomOperator(t *testing.T, s fakenode.Situation, launch distribution, r *rand.Rand) *operator {
	n, question := newFakeNode(t), strings.Fields(s.Args)
	s.Make(n)
	question = append(question, addRandomChanges(n, r)...)
	hasCgroups := n.Others["sys/fs/cgroup/cgroup.controllers"] != ""
	if hasCgroups && r.IntN(2) == 0 {
		n.Pods[fakenode.CachePod] = "prod_" + daemonSetPod
	}
	o := newOperator(n, question)
	if _, hasUnit := n.Others[kubeletUnit]; !hasUnit && n.Release != "none" {
		o.launcher = launch(n)
	}
	o.kubeletRuns = hasCgroups && r.IntN(2) == 0
	return o
}

// addRandomChanges gives a node one to three faults or settings. It returns the flags for those that are only planned.
func addRandomChanges(n *fakenode.Node, r *rand.Rand) (flags []string) {
	for range 1 + r.IntN(3) {
		switch setting := oneOf(r, riskySettings); r.IntN(5) {
		case 0:
			flags = append(flags, "--set", setting)
		case 1, 2:
			field, value, _ := strings.Cut(setting, "=")
			setField(n.Config, field, parseYAML(n.T, value))
		default:
			addRandomFault(n, r)
		}
	}
	return flags
}

// riskySettings are changes that a kubelet or its pods may not survive. Their values are YAML.
var riskySettings = []string{
	`cpuManagerPolicy=none`, `cpuManagerPolicy=Static`, `memoryManagerPolicy=None`, `memoryManagerPolicy=dynamic`,
	`reservedSystemCPUs="0-3"`, `reservedSystemCPUs="0-99"`, `reservedSystemCPUs=null`, `kubeReservedCgroup=/kube`,
	`kubeReserved.cpu="64"`, `kubeReserved.memory=3Gi`, `kubeReserved.memory=2GB`, `systemReserved.memory=999Gi`,
	`reservedMemory=[{numaNode: 3, limits: {memory: 2Gi}}]`, `reservedMemory=[{numaNode: 1, limits: {memory: 2Gi}}]`,
	`cpuManagerPolicyOptions.full-pcpus-only="true"`, `cpuManagerPolicyOptions.full-pcpu-only="yes"`,
	`cpuManagerPolicyOptions.strict-cpu-reservation="true"`, `cpuManagerPolicyOptions.align-by-socket="true"`,
	`topologyManagerPolicy=single-numa-node`, `topologyManagerPolicy=single-numa`, `featureGates.NodeSwop=true`, `maxPods=2`,
}

// addRandomFault damages a state file, or changes the machine.
func addRandomFault(n *fakenode.Node, r *rand.Rand) {
	file := oneOf(r, []string{fakenode.CPUFile, fakenode.CPUFile, fakenode.MemoryFile, fakenode.AllocatedFile, "dra_manager_state", fakenode.DeviceFile})
	blob, exists := n.Files[file]
	at := r.IntN(len(blob) + 1)
	faults := 8
	if n.CPUs == nil { // the machine is a recorded one
		faults = 4
	}
	switch fault := r.IntN(faults); {
	case fault < 4 && !exists:
	case fault == 0:
		delete(n.Files, file)
	case fault == 1:
		n.Files[file] = nil
	case fault == 2:
		n.Files[file] = blob[:at]
	case fault == 3:
		n.Files[file] = slices.Concat(blob[:at], blob[min(at+1, len(blob)):])
	case fault == 4:
		n.RemoveEndedContainers()
	case fault == 5:
		n.MemoryKiB[0] -= 4
	case fault == 6:
		n.Offline[r.IntN(2+len(n.CPUs[0]))] = true
	default:
		n.SMT = true
	}
}

const kubeletUnit = "usr/lib/systemd/system/kubelet.service"

// A distribution changes where a node keeps its kubelet's settings. It returns nil if a unit starts the kubelet itself.
type distribution func(*fakenode.Node) *launcher

var distributions = []distribution{
	func(*fakenode.Node) *launcher { return nil },
	func(n *fakenode.Node) *launcher { // kubeadm, with some settings in flags and in a drop-in too
		flags, dropIn := "--topology-manager-scope=container", ""
		if policy, set := n.Config["cpuManagerPolicy"]; set {
			flags += fmt.Sprint(" --cpu-manager-policy=", policy)
		}
		if cpus, set := n.Config["reservedSystemCPUs"]; set {
			dropIn = fmt.Sprintf("reservedSystemCPUs: %q", cpus)
		}
		others := n.Others
		n.LaunchWithFlags(flags, dropIn)
		maps.Copy(n.Others, others)
		return nil
	},
	generatedConfig("etc/kubernetes/kubelet/config", "etc/os-release", "ID=bottlerocket\n"),
	launchByEKS(true), launchByGKE, launchByOpenShift,
	launchByK3s(false), launchByK3s(true),
	launchByK0s(false), launchByK0s(true),
	launchByTalos("v1.14.1", false), launchByTalos("v1.15.0", false), launchByTalos("v1.15.0", true),
}

// generatedConfig is a distribution that generates its configuration file, and is known by a marker file.
func generatedConfig(file, marker, text string) distribution {
	return func(n *fakenode.Node) *launcher {
		own := map[string]string{file: toJSON(n.Config), marker: text, kubeletUnit: "[Service]\nExecStart=/usr/bin/kubelet --config=/" + file + "\n"}
		maps.Copy(own, n.Others)
		n.Config, n.Others = nil, own
		return nil
	}
}

func TestDrainLeavesDaemonSets(t *testing.T) {
	const drain = "until the node is Ready\n  then   kubectl drain node-07 --ignore-daemonsets --delete-emptydir-data\n"
	for name, want := range map[string]string{
		"cache-0":              drain + "  then   apply your change: in /var/lib/kubelet/config.yaml set",
		"web-5d8f7c9b6d-x7k2p": drain + "  then   apply your change: in /var/lib/kubelet/config.yaml set",
		daemonSetPod:           drain + "  then   if the drain leaves prod/" + daemonSetPod + " running, keep its DaemonSet off this node\n",
	} {
		dir := fakenode.Situation{Make: func(n *fakenode.Node) { n.Pods[fakenode.CachePod] = "prod_" + name }}.Tree(t, runCkpt)
		if _, out, _ := runCkpt("verify", "--root", dir, "--set", "reservedSystemCPUs=0-3"); !strings.Contains(out, want) {
			t.Errorf("with pod %s, verify says\n%swant\n%s", name, out, want)
		}
	}
}

// kubectl refuses to drain a pod without a controller, deletes it for good, and cannot restart a static pod.
func TestKubectlCommandsFitThePods(t *testing.T) {
	const drain, owned = "kubectl drain node-07 --ignore-daemonsets --delete-emptydir-data", `"ownerReferences":[{"kind":"StatefulSet","controller":true}],`
	const cost = "  impact  kubectl refuses to drain prod/cache-0, because it has no controller; first decide whether to delete it for good\n"
	const decide = "  then   decide whether to recreate "
	for _, test := range effort.Few(1, []struct {
		title, name, metadata string // of the first pod; no metadata: no specs
		drains                bool
		want, not             string
	}{
		{"drain without specs", "prod_cache-0", "", true, drain + "\n", "impact"},
		{"drain with controllers", "prod_cache-0", owned, true, drain + "\n", "impact"},
		{"drain of a bare pod", "prod_cache-0", " ", true, cost, "--force"},
		{"restart without specs", "prod_cache-0", "", false, decide + "prod/cache-0 and prod/upf-0, one pod at a time", "kubectl delete"},
		{"restart with a controller", "prod_cache-0", owned, false, "  then   kubectl delete pod -n prod cache-0\n", "for good"},
		{"restart of a bare pod", "prod_cache-0", " ", false, decide + "prod/cache-0; nothing replaces", "kubectl delete"},
		{"a name that is a flag", "prod_--all", "", false, decide + fakenode.CachePod, " --all"},
		{"a namespace that is a flag", "--all_cache-0", "", false, decide + fakenode.CachePod, " --all"},
		{"a static pod", "prod_cache-0", `"annotations":{"kubernetes.io/config.hash":"` + fakenode.CachePod + `"},`, false,
			"  then   move the manifest of static pod prod/cache-0 out of the staticPodPath, and back once the pod has stopped\n", "impact"},
	}) {
		n := newFakeNode(t)
		n.Pods[fakenode.CachePod] = test.name
		dir := t.TempDir()
		args := []string{"verify", "--root", dir}
		if test.drains {
			args = append(args, "--set", "reservedSystemCPUs=0-3")
		} else {
			fakenode.AssignCPUsTwice(n)
		}
		if test.metadata != "" {
			n.Others = map[string]string{"pods.json": fmt.Sprintf(`{"kind":"Pod","metadata":{%s"namespace":"prod","name":"cache-0","uid":%q},
				"spec":{"nodeName":"node-07","containers":[{"name":"app"},{"name":"sidecar"}]}}`, test.metadata, fakenode.CachePod)}
			args = append(args, "--pods", dir+"/pods.json")
		}
		n.Write(dir)
		if _, out, errs := runCkpt(args...); !strings.Contains(out, test.want) || strings.Contains(out, test.not) {
			t.Errorf("%s: verify says\n%s%swant %q, and not %q", test.title, out, errs, test.want, test.not)
		}
	}
}

// Two pods of this real node have no controller. Only the API server knows that: 1.38 records specs without owners.
func TestDrainNamesListedPodsWithoutController(t *testing.T) {
	knowRelease138(t)
	const trial = "../../../testdata/trials/5-009-3/"
	for flags, want := range map[string]string{
		"": "exclusive CPUs\n  fix    kubectl drain node-4 --ignore-daemonsets --delete-emptydir-data\n",
		"--pods " + trial + "pods.json": "  impact  kubectl refuses to drain node-4/deferred-3a and node-4/init-0, because they have no controller; " +
			"first decide whether to delete them for good\n" +
			"  fix     kubectl drain node-4 --ignore-daemonsets --delete-emptydir-data\n",
	} {
		if _, out, _ := runCkpt(strings.Fields("verify " + trial + "node.tar.gz --set cpuManagerPolicy=none " + flags)...); !strings.Contains(out, want) {
			t.Errorf("verify %s says\n%swant\n%s", flags, out, want)
		}
	}
}

// Without the list of pods, ckpt fix refuses to rebuild this real node's file.
func TestFixOnTheNodeKeepsThePodList(t *testing.T) {
	const trial = "../../../testdata/trials/5-005-3/"
	const withList = "    on the node: kubectl get pods -A --field-selector spec.nodeName=node-4 -o json | sudo ckpt fix --pods -\n"
	for flags, want := range map[string]string{
		"":                              withList + "  note    to accept the risk instead, run on the node: sudo ckpt fix --allow-loss\n",
		"--pods " + trial + "pods.json": withList,
	} {
		if _, out, _ := runCkpt(strings.Fields("verify " + trial + "node.tar.gz " + flags)...); !strings.HasSuffix(out, want) {
			t.Errorf("verify %s says\n%swant\n%s", flags, out, want)
		}
	}
}

// This real node has a device plugin and an empty device file, but none of its pods requests a device.
func TestUnusedDeviceFileNeedsNoDrain(t *testing.T) {
	const node = "../../../testdata/trials/8-018-2/node.tar.gz"
	saysInOrder(t, "verify "+node, "cannot read its device file", "fix    restart one device plugin", "instead, run on the node: sudo ckpt fix\n")
	says(t, "verify "+withSilentPlugin(t, node), exitBad, "fix    ", "sudo ckpt fix")
}

func TestEmptyDeviceFileNamesThePodsToRecreate(t *testing.T) {
	_, out, _ := runCkpt("verify", "../../../testdata/trials/1228-025-1/node.tar.gz")
	_, step, _ := strings.Cut(out, "Extended resources are requested by")
	for _, lostItsGPU := range []string{"/init-1b", "/plain-0-7c5bfb4f5c-78mjm"} {
		if !strings.Contains(step, lostItsGPU) {
			t.Errorf("verify says\n%swant a note that names %s", out, lostItsGPU)
		}
	}
}

// On this real node, a Guaranteed pod waits for its image, so the repaired memory file has an entry.
func TestWaitingPodDoesNotHideUnpinnedMemory(t *testing.T) {
	_, out, _ := runCkpt("verify", "../../../testdata/trials/1229-037-1/node.tar.gz",
		"--set", "memoryManagerPolicy=Static", "--set", `reservedMemory=[{"limits":{"memory":"1Gi"},"numaNode":0}]`)
	if want := "node-2/static-node-2 is not pinned to NUMA nodes"; !strings.Contains(out, want) {
		t.Errorf("verify says\n%swant %q", out, want)
	}
}

// No rebuild can help here, since the pods hold all CPUs that are not strictly reserved.
func TestAcceptedLossIsNotFixedAgain(t *testing.T) {
	effort.Long(t)
	dir := fakenode.Situation{Make: func(n *fakenode.Node) {
		n.StartContainers()
		n.Config["reservedSystemCPUs"] = n.CPUState().DefaultCPUSet
		n.Config["cpuManagerPolicyOptions"] = map[string]any{"strict-cpu-reservation": "true"}
		n.Fix("--allow-loss")
	}}.Tree(t, runCkpt)
	_, answer, _ := runCkpt("verify", "--root", dir)
	if !strings.Contains(answer, "this risk is accepted") || strings.Contains(answer, "  fix ") || strings.Contains(answer, "contradicts") {
		t.Errorf("verify says\n%swant only the accepted loss, and no further fix", answer)
	}
	if _, plan, _ := runCkpt("fix", "--root", dir, "--allow-loss", "--dry-run"); strings.Contains(plan, "  change ") {
		t.Errorf("fix plans\n%swant no change", plan)
	}
}

func TestAcceptedLossMayStillBeAvoided(t *testing.T) {
	dir := fakenode.Situation{Make: func(n *fakenode.Node) {
		n.StartContainers()
		n.Offline[10] = true
		n.Fix("--allow-loss")
	}}.Tree(t, runCkpt)
	_, answer, _ := runCkpt("verify", "--root", dir)
	if !strings.Contains(answer, "this risk is accepted") || !strings.Contains(answer, "chcpu -e 10") {
		t.Errorf("verify says\n%swant the accepted loss, and the advice to bring CPU 10 online", answer)
	}
	if !strings.Contains(answer, "does not mention CPU 10") {
		t.Errorf("verify says\n%swant the reason why the file needs another repair once CPU 10 is online", answer)
	}
}

func TestFixDoesNotAdviseAgainstTheAcceptedLoss(t *testing.T) {
	dir := fakenode.Situation{Make: func(n *fakenode.Node) {
		n.StartContainers()
		n.Offline[10] = true
	}}.Tree(t, runCkpt)
	code, out, _ := runCkpt("fix", "--root", dir, "--yes", "--allow-loss")
	_, result, _ := strings.Cut(out, "Done:")
	if code != exitGood || !strings.Contains(result, "this risk is accepted") || strings.Contains(result, "  fix ") {
		t.Errorf("fix exits with %d and says\n%swant the accepted loss, and no further step", code, out)
	}
}

func TestDryRunDoesNotClaimARepair(t *testing.T) {
	n, root := newFakeNode(t), t.TempDir()
	n.StartContainers()
	n.Offline[10] = true
	n.Write(root)
	says(t, "fix --dry-run --allow-loss --root "+root, exitBad, "this risk is accepted")
}
