package command

import (
	"fmt"
	"path"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// A lossAnswer is what the user gets from verify and fix --yes after a file has lost content.
type lossAnswer string

const (
	isQuiet       lossAnswer = "one line and exit code 0"
	isRepaired    lossAnswer = "bad, and fix --yes makes it good"
	namesPod      lossAnswer = "bad, and names the pod"
	asksForPods   lossAnswer = "bad, and asks for the list of pods"
	needsConsent  lossAnswer = "bad, and needs --allow-loss for pods that are not known"
	notesRestart  lossAnswer = "good, with a note on containers that restart"
	skipsDevices  lossAnswer = "unknown, because devices were not checked"
	isUnexplained lossAnswer = "none of the expected answers"
)

// answerOf runs verify and fix on the node, and returns the kind of answer and their output.
func answerOf(n *podNode, withPods bool) (lossAnswer, string) {
	flags := n.write(withPods)
	run := func(args ...string) (int, string) { return runWithInput("", append(args, flags...)...) }
	code, said := run("verify", "--strict")
	switch {
	case code == exitUndecided && strings.Contains(said, " be checked") && !strings.Contains(said, "memory and devices"):
		return skipsDevices, said
	case code == exitGood && strings.Contains(said, "resizePolicy RestartContainer"):
		return notesRestart, said
	case code == exitGood && strings.Count(said, "\n") == 1:
		return isQuiet, said
	case code != exitBad:
		return isUnexplained, said
	}
	fixCode, fixSaid := run("fix", "--yes")
	codeAfterFix, _ := run("verify")
	switch all := said + fixSaid; {
	case fixCode == exitGood && codeAfterFix == exitGood && !strings.Contains(said, "--allow-loss"):
		return isRepaired, all
	case fixCode == exitGood || codeAfterFix == exitGood:
		return isUnexplained, all
	case strings.Contains(said, "prod/db") && !strings.Contains(said, "prod/web"):
		return namesPod, all
	case !withPods && strings.Contains(said, "--pods"):
		return asksForPods, all
	case strings.Contains(said, "--allow-loss"):
		return needsConsent, all
	default:
		return isUnexplained, all
	}
}

var oneGPU = map[string]string{gpuResource: "1"}

// dependentOn is a pod that needs its entry in a file.
var dependentOn = map[string]podNeeds{
	fakenode.CPUFile:       {pinned: true},
	fakenode.MemoryFile:    {pinned: true},
	fakenode.DeviceFile:    {extended: oneGPU},
	claimFile:              {claim: true},
	fakenode.AllocatedFile: {resizePending: true},
	fakenode.ActuatedFile:  {restartsOnResize: true},
}

var waysToLose = map[string]func(n *podNode, file string){
	"missing": func(n *podNode, file string) { delete(n.Files, file) },
	"emptied": func(n *podNode, file string) { n.Files[file] = []byte{} },
	"older":   (*podNode).forgetDB,
	// A kubelet that starts without a file admits the running pods again. That makes new entries in all files but two.
	"rewritten": func(n *podNode, file string) {
		n.kubeletRuns = true
		if file == fakenode.DeviceFile || file == claimFile {
			n.forgetDB(file)
		}
	},
}

func TestEachWayToLoseEachFile(t *testing.T) {
	// The first two answers are for a node on which no pod needs the file, and the other two for one on which prod/db
	// does. The second of each pair is with --pods.
	type answers [4]lossAnswer
	table := map[string]map[string]answers{
		fakenode.CPUFile: {
			"missing":   {isQuiet, isQuiet, isRepaired, isRepaired},
			"emptied":   {isRepaired, isRepaired, isRepaired, isRepaired},
			"older":     {isQuiet, isQuiet, isRepaired, isRepaired},
			"rewritten": {isQuiet, isQuiet, isQuiet, isQuiet},
		},
		fakenode.MemoryFile: {
			"missing":   {isQuiet, isQuiet, isRepaired, isRepaired},
			"emptied":   {isRepaired, isRepaired, isRepaired, isRepaired},
			"older":     {isQuiet, isQuiet, isRepaired, isRepaired},
			"rewritten": {isQuiet, isQuiet, isQuiet, isQuiet},
		},
		fakenode.DeviceFile: {
			"missing":   {isQuiet, isQuiet, namesPod, namesPod},
			"emptied":   {isRepaired, isRepaired, namesPod, namesPod},
			"older":     {isQuiet, isQuiet, namesPod, namesPod},
			"rewritten": {isQuiet, isQuiet, namesPod, namesPod},
		},
		claimFile: {
			"missing":   {isQuiet, isQuiet, namesPod, namesPod},
			"emptied":   {isRepaired, isRepaired, namesPod, namesPod},
			"older":     {isQuiet, isQuiet, namesPod, namesPod},
			"rewritten": {isQuiet, isQuiet, namesPod, namesPod},
		},
		fakenode.AllocatedFile: { // only --pods shows whether a resize is pending
			"missing":   {isRepaired, isQuiet, isRepaired, isRepaired},
			"emptied":   {isRepaired, isRepaired, isRepaired, isRepaired},
			"older":     {isRepaired, isQuiet, isRepaired, isRepaired},
			"rewritten": {isQuiet, isQuiet, isQuiet, isQuiet},
		},
		fakenode.ActuatedFile: { // only --pods shows the resize policy; a restarted container keeps its assignments
			"missing":   {notesRestart, isQuiet, notesRestart, notesRestart},
			"emptied":   {asksForPods, isRepaired, asksForPods, namesPod},
			"older":     {notesRestart, isQuiet, notesRestart, notesRestart},
			"rewritten": {isQuiet, isQuiet, isQuiet, isQuiet},
		},
	}
	for file, dependent := range effort.FewOf(1, dependentOn) {
		for way, lose := range effort.FewOf(1, waysToLose) {
			for column, want := range table[file][way] {
				hasDependent, withPods := column >= 2, column%2 == 1
				t.Run(fmt.Sprintf("%s/%s/dependent=%t/pods=%t", path.Base(file), way, hasDependent, withPods), func(t *testing.T) {
					var db podNeeds
					if hasDependent {
						db = dependent
					}
					n := newPodNode(t, db)
					lose(n, file)
					wantLossAnswer(n, withPods, want)
				})
			}
		}
	}
}

func wantLossAnswer(n *podNode, withPods bool, want lossAnswer) {
	n.T.Helper()
	if got, said := answerOf(n, withPods); got != want {
		n.T.Errorf("with --pods=%t, the answer is %q, want %q:\n%s", withPods, got, want, said)
	}
}

// Each of these nodes has a running kubelet, and a pod that may seem to have lost an entry.
func TestPodsWithoutEntries(t *testing.T) {
	const devices, allocated = fakenode.DeviceFile, fakenode.AllocatedFile
	for title, c := range effort.FewOf(1, map[string]struct {
		db                podNeeds
		lackingDB         []string
		without, withPods lossAnswer
	}{
		"has its device":         {podNeeds{extended: oneGPU}, nil, isQuiet, isQuiet},
		"requests 0":             {podNeeds{extended: map[string]string{gpuResource: "0"}}, nil, isQuiet, isQuiet},
		"no plugin provides it":  {podNeeds{extended: map[string]string{"example.com/licence": "1"}}, nil, isQuiet, isQuiet},
		"a claim provides it":    {podNeeds{extended: oneGPU, extendedClaim: true}, nil, skipsDevices, isQuiet},
		"not admitted yet":       {podNeeds{extended: oneGPU, phase: "Pending"}, []string{devices, allocated}, isQuiet, isQuiet},
		"just admitted":          {podNeeds{extended: oneGPU, phase: "Pending"}, nil, isQuiet, isQuiet},
		"claim not yet prepared": {podNeeds{claim: true, phase: "Pending"}, []string{claimFile}, isQuiet, isQuiet},
		"started during a check": {podNeeds{extended: oneGPU, justBegun: true}, []string{devices, allocated}, isQuiet, isQuiet},
		"finished":               {podNeeds{extended: oneGPU, claim: true, phase: "Succeeded"}, []string{devices, claimFile}, isQuiet, isQuiet},
		"deleted by force":       {podNeeds{extended: oneGPU, terminating: true}, []string{devices, allocated}, skipsDevices, isQuiet},
		"new pod, lost entry":    {podNeeds{extended: oneGPU, justBegun: true}, []string{devices}, namesPod, namesPod},
		"sidecar, lost entry":    {podNeeds{extended: oneGPU, role: "sidecar"}, []string{devices}, namesPod, namesPod},
		"init, lost entry":       {podNeeds{extended: oneGPU, role: "init"}, []string{devices}, namesPod, namesPod},
		"no file has requests":   {podNeeds{extended: oneGPU}, []string{devices, allocated, fakenode.ActuatedFile}, skipsDevices, namesPod},
	}) {
		t.Run(title, func(t *testing.T) {
			n := newPodNode(t, c.db)
			n.kubeletRuns = true
			for _, file := range c.lackingDB {
				n.forgetDB(file)
			}
			wantLossAnswer(n, false, c.without)
			wantLossAnswer(n, true, c.withPods)
		})
	}
}

// An admission drops a pod that was deleted by force from the device file first, and then from allocated_pods_state.
func TestCheckBetweenTheWritesOfAnAdmission(t *testing.T) {
	n := newPodNode(t, podNeeds{extended: oneGPU})
	n.kubeletRuns = true
	n.forgetDB(fakenode.DeviceFile)
	flags := n.write(false)
	kubeletDir := flags[1] + "/var/lib/kubelet/"
	n.forgetDB(fakenode.AllocatedFile)
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(fakenode.LongAgo)) // the moment at which the device file was written
		var admission sync.WaitGroup
		admission.Go(func() {
			time.Sleep(100 * time.Millisecond)
			setContent(t, kubeletDir+fakenode.AllocatedFile, string(n.Files[fakenode.AllocatedFile]))
		})
		if code, out, errs := runCkpt(append([]string{"verify"}, flags...)...); code != exitGood {
			t.Errorf("exit code %d, want 0:\n%s%s", code, out, errs)
		}
		admission.Wait()
	})
}

// The kubelet keeps the entries of running pods after it has forgotten their plugin.
func TestDevicePluginHasGone(t *testing.T) {
	n := newPodNode(t, podNeeds{extended: oneGPU})
	state := n.statesWith(n.pods())[fakenode.DeviceFile].(*kubelet.DeviceState)
	state.RegisteredDevices = nil
	n.Encode(fakenode.DeviceFile, state)
	if code, said := runWithInput("", append([]string{"verify"}, n.write(false)...)...); code != exitGood {
		t.Errorf("exit code %d, want 0:\n%s", code, said)
	}
}

// A pod's start rewrites three files, so a power cut can damage all of them.
func TestPowerCutDuringPodStart(t *testing.T) {
	const driver = "var/lib/kubelet/plugins/accel.example.com/checkpoint.json"
	for title, c := range effort.FewOf(1, map[string]struct {
		db         podNeeds
		checkpoint string // of a DRA driver
		withPods   lossAnswer
	}{
		"nothing to lose":      {podNeeds{}, "", isRepaired},
		"an idle driver":       {podNeeds{}, emptyCheckpoint, isRepaired},
		"a pending resize":     {podNeeds{resizePending: true}, "", namesPod},
		"a claim":              {podNeeds{claim: true}, "", namesPod},
		"a claim for a GPU":    {podNeeds{extended: oneGPU, extendedClaim: true}, "", namesPod},
		"a driver has a claim": {podNeeds{}, strings.Replace(emptyCheckpoint, "}", `,"preparedClaims":[{"uid":"c1"}]}`, 1), needsConsent},
	}) {
		for _, tenthsLeft := range []int{0, 5} {
			t.Run(fmt.Sprint(title, "/", tenthsLeft), func(t *testing.T) {
				n := newPodNode(t, c.db)
				if c.checkpoint != "" {
					n.Others[driver] = c.checkpoint
				}
				for _, file := range []string{claimFile, fakenode.AllocatedFile, fakenode.ActuatedFile} {
					n.Files[file] = n.Files[file][:len(n.Files[file])*tenthsLeft/10]
				}
				wantLossAnswer(n, false, asksForPods)
				wantLossAnswer(n, true, c.withPods)
			})
		}
	}
}

// Without a list of pods, only the kubelet's directories for plugins can rule out claims.
func TestPluginsShowWhetherClaimsMayExist(t *testing.T) {
	for entry, want := range effort.FewOf(1, map[string]lossAnswer{
		"plugins/kubernetes.io/":                    isRepaired,
		"plugins/driver.longhorn.io/csi.sock":       isRepaired,
		"plugins_registry/ebs.csi.aws.com-reg.sock": isRepaired,
		"plugins/dra.net/":                          asksForPods,
		"plugins_registry/dra.net-reg.sock":         asksForPods,
	}) {
		t.Run(entry, func(t *testing.T) {
			n := newPodNode(t, podNeeds{})
			n.Files[claimFile] = []byte{}
			n.Others["var/lib/kubelet/"+entry] = ""
			wantLossAnswer(n, false, want)
		})
	}
}

func TestStepsAfterADrainDoNotUseASavedListOfPods(t *testing.T) {
	n := newPodNode(t, podNeeds{pinned: true})
	n.kubeletRuns = true
	n.Files[fakenode.MemoryFile] = []byte{}
	_, out, _ := runCkpt(append([]string{"verify", "--set", "reservedSystemCPUs=0-3"}, n.write(true)...)...)
	_, afterDrain, _ := strings.Cut(out, "kubectl drain")
	if !strings.Contains(afterDrain, "-o json | sudo ckpt fix") || strings.Contains(afterDrain, "pods.json") {
		t.Errorf("want a drain, and then ckpt fix with a new list of pods:\n%s", out)
	}
}

// A pod that was deleted by force leaves allocated_pods_state when a newer pod is admitted. Without a newer pod, the entry was lost.
func TestOlderAllocatedFileUnderARunningKubelet(t *testing.T) {
	for newer, want := range map[string]int{dbUID: exitBad, webUID: exitGood} {
		n := newPodNode(t, podNeeds{resizePending: true})
		n.kubeletRuns = true
		n.forgetDB(fakenode.AllocatedFile)
		for name, record := range n.Others {
			created := fakenode.LongAgo
			if strings.Contains(record, newer) {
				created = created.Add(time.Minute)
			}
			n.Others[name] = withCreationTime(record, created)
		}
		says(t, "verify "+strings.Join(n.write(false), " "), want)
	}
	// On this node, the real kubelet rejected deferred-1d.
	says(t, "verify ../../../testdata/trials/4409-028-1/node.tar.gz", exitBad, "if a resize is pending", "node-1/deferred-1d")
}
