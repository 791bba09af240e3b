package command

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const (
	makeRoom     = "make room for the pods: " // tools/cluster finds the step by these words
	guardedStart = "unless the answer is bad (exit code 1), start the kubelet"
)

func TestRoomIsMadeInEveryForm(t *testing.T) {
	const archive = " ../../../testdata/incidents/stopped-reservation-1.34.tar.gz"
	for _, command := range []string{"verify", "verify -o json", "verify -o tsv", "explain", "verify ../../../examples/healthy-node.tar.gz"} {
		_, said := runWithInput("", strings.Fields(command+archive)...)
		beforeStart, _, starts := strings.Cut(said, guardedStart)
		if !starts || !strings.Contains(beforeStart, makeRoom) || strings.Contains(beforeStart, "start the kubelet") {
			t.Errorf("ckpt %s says\n%swant a step that makes room before the start", command, said)
		}
	}
}

// Scripts may rely on this field, and JSON omits it if it is false.
func TestAdviceToMakeRoomKeepsTheFieldSimulated(t *testing.T) {
	says(t, "verify -o json ../testdata/released/df73a29e/at-risk.tar.gz", exitBad, makeRoom, `"simulated": true`)
}

// nodeWithDefaults has the kubelet's default settings. Its two pods request 2.1 of 16 CPUs, and 1 of 128 GiB.
func nodeWithDefaults(t *testing.T) *podNode {
	n := newPodNode(t, podNeeds{pinned: true})
	n.Config = map[string]any{"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration"}
	n.Files[fakenode.CPUFile] = []byte(`{"policyName":"none","defaultCpuSet":"","checksum":1353318690}`)
	n.Files[fakenode.MemoryFile] = n.Recorded("memory/1.29/created-at-start-None")
	return n
}

func TestMakingRoomNamesWhatHelps(t *testing.T) {
	for settings, want := range map[string][]string{
		`{maxPods: 1}`:                                {"raise the limit on pods (maxPods)"},
		`{maxPods: 1, podsPerCore: 1}`:                {"raise the limit on pods (maxPods, podsPerCore)"},
		`{systemReserved: {cpu: "15"}}`:               {"lower the reservations (systemReserved.cpu)"},
		`{reservedSystemCPUs: 0-14}`:                  {"lower the reservations (reservedSystemCPUs)"},
		`{kubeReserved: {memory: 127Gi}}`:             {"eviction threshold (kubeReserved.memory, evictionHard.memory.available)"},
		`{evictionHard: {memory.available: "99.5%"}}`: {"eviction threshold (evictionHard.memory.available)"},
		`{maxPods: 1, kubeReserved: {cpu: "15"}}`:     {"(maxPods)", "(kubeReserved.cpu)"},
	} {
		n := nodeWithDefaults(t)
		maps.Copy(n.Config, parseYAML(t, settings).(map[string]any))
		for _, command := range []string{"verify", "fix --yes"} {
			saysInOrder(t, command+n.flags(), slices.Concat([]string{makeRoom}, want, []string{"ckpt verify", guardedStart, "if you cannot make room"})...)
		}
	}
}

func TestNoSettingMakesRoomOnATooSmallMachine(t *testing.T) {
	n := nodeWithDefaults(t)
	for cpu := 2; cpu < 16; cpu++ {
		n.Offline[cpu] = true
	}
	says(t, "verify"+n.flags(), exitBad, "OutOfcpu")
	saysNot(t, "verify"+n.flags(), makeRoom)
}

func TestMakingRoomInAUnitNeedsAReload(t *testing.T) {
	n := nodeWithDefaults(t)
	n.Others[kubeletUnit] = "[Service]\nExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml --kube-reserved=memory=127Gi\n"
	saysInOrder(t, "verify"+n.flags(), makeRoom+"in /"+kubeletUnit, "daemon-reload", "ckpt verify", guardedStart)
}

func TestFailingKubeletDoesNotStartBeforeRoomIsMade(t *testing.T) {
	n := newPodNode(t, podNeeds{pinned: true})
	n.Config["maxPods"], n.Config["reservedSystemCPUs"] = 1, "0-3"
	saysInOrder(t, "verify"+n.flags(), "stop the kubelet", "set reservedSystemCPUs", makeRoom, "ckpt verify", guardedStart)
}

func TestRoomIsMadeBeforeARepair(t *testing.T) {
	serviceNode(t, "failed failed", func(n *fakenode.Node) {
		n.Config["maxPods"] = 2
		addBrace(n, fakenode.CPUFile)
	})
	for _, command := range []string{"verify", "verify " + namedCPUFile, "fix --yes"} {
		saysInOrder(t, command+" --root host", makeRoom, "sudo ckpt fix --root host\n", "without making room: sudo ckpt fix --root host --allow-loss")
	}
	wantVerbs(t, "")

	_, said := runWithInput("", "fix", "--yes", "--allow-loss", "--root", "host")
	plan, result, started := strings.Cut(said, "started the kubelet")
	if !started || !strings.Contains(plan, makeRoom) || strings.Contains(result, "make room") || strings.Contains(result, "start the kubelet") {
		t.Errorf("fix --allow-loss says\n%swant the advice to make room only before the start", said)
	}
}

// Each setting takes a random amount of room from healthy real nodes whose kubelet is stopped.
func TestStartIsNeverTheFirstStepAfterRoomHasShrunk(t *testing.T) {
	knowRelease138(t)
	trials, _ := filepath.Glob("../../../testdata/trials/*")
	r, madeRoom := rand.New(rand.NewPCG(1, 2)), 0
	for _, dir := range effort.Sample(trials) {
		o := trialOperator(t, dir, false)
		o.question, o.kubeletRuns = nil, false
		if said, _ := o.verify(); !said.Good {
			continue
		}
		healthy := o.Config
		for field, value := range map[string]string{
			"maxPods":                       fmt.Sprint(1 + r.IntN(5)),
			"podsPerCore":                   "1",
			"reservedSystemCPUs":            fmt.Sprint("0-", 2+r.IntN(10)),
			"kubeReserved.cpu":              fmt.Sprint(2000+r.IntN(10000), "m"),
			"systemReserved.cpu":            fmt.Sprint(2000+r.IntN(10000), "m"),
			"kubeReserved.memory":           fmt.Sprint(4+r.IntN(12), "Gi"),
			"systemReserved.memory":         fmt.Sprint(4+r.IntN(12), "Gi"),
			"evictionHard.memory.available": fmt.Sprint(60+r.IntN(35), "%"),
		} {
			o.Config = maps.Clone(healthy)
			setField(o.Config, field, parseYAML(t, value))
			said, isBad := o.verify()
			if isBad && (said.Actions[0].Kind == assess.StartService || said.Actions[0].Kind == assess.RestartService) {
				t.Errorf("%s with %s=%s: the first step is the start: %s %q", dir, field, value, said.Answer, said.Causes)
			}
			if strings.Contains(fmt.Sprint(said.Fix), makeRoom) {
				madeRoom++
			}
		}
	}
	if madeRoom == 0 && !effort.Quick() {
		t.Error("no edit has left too little room")
	}
	t.Log(madeRoom, "answers make room")
}
