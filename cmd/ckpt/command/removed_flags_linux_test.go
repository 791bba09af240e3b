package command

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// harmlessRows returns the words of each row in a table of package config whose setting has no effect on an answer.
func harmlessRows(t *testing.T, table string) (rows [][]string) {
	for line := range strings.Lines(contentOf(t, "../../../internal/node/config/"+table)) {
		if words := strings.Fields(line); len(words) > 2 && words[1] == string(config.Unrelated) {
			rows = append(rows, words)
		}
	}
	return rows
}

// removedArgs returns harmless flags and feature gates, as arguments. All of releases accept them, and the newest release does not.
func removedArgs(t *testing.T, releases []string) (flags, gates []string) {
	isRemoved := func(has func(release string) bool) bool {
		return !has(config.NewestRelease()) && !slices.ContainsFunc(releases, func(release string) bool { return !has(release) })
	}
	values := map[string]string{"bool": "false", "go-duration": "1m", "duration": "1m", "int": "1", "int32": "1", "string": "x"}
	for _, row := range harmlessRows(t, "flags.txt") {
		from, to, _ := strings.Cut(row[len(row)-1], "-")
		if strings.HasPrefix(to, "1.") && isRemoved(kubelet.Span{From: from, To: to}.Has) {
			flags = append(flags, "--"+row[0]+"="+values[row[2]])
		}
	}
	for _, row := range harmlessRows(t, "feature_gates.txt") {
		gate := row[0]
		knowsGate := func(release string) bool { return config.KnowsGate(release, gate) }
		if isRemoved(knowsGate) && config.GateOn(releases[0], gate, nil /* configured */) {
			gates = append(gates, "--feature-gates="+gate+"=true")
		}
	}
	return flags, gates
}

// writeWithArgs writes the node to dir, in place of anything that is there. Its kubelet gets more arguments.
func writeWithArgs(n *fakenode.Node, dir, args string) {
	const start = "ExecStart=/usr/bin/kubelet "
	changed := *n
	addUnit(&changed)
	changed.Others[kubeletUnit] = strings.Replace(changed.Others[kubeletUnit], start, start+args+" ", 1)
	if err := os.RemoveAll(dir); err != nil {
		n.T.Fatal(err)
	}
	changed.Write(dir)
}

// The answer for one release does not depend on whether another release accepts the node's flags and feature gates.
func TestRemovedFlagChangesNoAnswer(t *testing.T) {
	forAllNodes(t, func(t *testing.T, s fakenode.Situation, random *rand.Rand) {
		n, dir := newFakeNode(t), t.TempDir()
		s.Make(n)
		// Only the releases before the newest can have a flag that is removed later.
		known := startup.Releases()
		older := known[len(known)-2]
		s.Args = strings.ReplaceAll(s.Args, config.NewestRelease(), older)
		var releases []string
		if slices.Contains(known, n.Release) {
			n.Release = min(n.Release, older)
			releases = []string{n.Release}
		} else {
			s.Args += " --kubelet " + older // or the answer would include releases that refuse the flag
		}
		flags, gates := removedArgs(t, append(releases, s.FlagValues("--kubelet")...))
		removed := flags[random.IntN(len(flags))] + " " + gates[random.IntN(len(gates))]
		settings := []string{"maxPods=2", "cpuManagerPolicy=none", "reservedSystemCPUs=0-3", "kubeReserved.memory=1Gi"}
		setting := settings[random.IntN(len(settings))]

		answersWith := func(args string) map[string]string {
			writeWithArgs(n, dir, args)
			answers := map[string]string{}
			ask := func(title string, args ...string) {
				code, out, errs := runCkpt(args...)
				answers[title] = fmt.Sprint(code, "\n", out, errs)
			}
			ask("verify", s.CommandLine(dir, "verify", "-o", "json")...)
			ask("--set", s.CommandLine(dir, "verify", "--set", setting)...)
			if !s.IsWholeNode() {
				return answers
			}
			ask("collect", slices.Concat([]string{"verify", "--steps", collected(t, dir)}, strings.Fields(s.Args))...)
			ask("fix", s.CommandLine(dir, "fix", "--dry-run", "--allow-loss")...)
			code, _, _ := runCkpt(s.CommandLine(dir, "fix", "--yes", "--allow-loss")...) // its text has the times of backups
			answers["fix --yes"] = fmt.Sprint(code)
			maps.Copy(answers, stateBelow(t, dir+"/var/lib/kubelet"))
			return answers
		}
		if diff := cmp.Diff(answersWith("--v=2"), answersWith(removed)); diff != "" {
			t.Errorf("kubelet %s with --set %s: %s changes the answers (-without +with):\n%s", n.Release, setting, removed, diff)
		}
	})
}

// Each of these answers needs a setting that the newest release cannot read, because it refuses the flag.
func TestSettingsAreReadBesideARemovedFlag(t *testing.T) {
	const flag = "--containerd=/run/containerd/containerd.sock" // 1.36 is the last release that has it
	pinned := func(changes ...nodeChange) func(*testing.T) *fakenode.Node {
		return func(t *testing.T) *fakenode.Node {
			n := launched(t, nil)
			for _, change := range changes {
				change(n)
			}
			return n
		}
	}
	mistypedPath := func(t *testing.T) *fakenode.Node {
		n := pinnedControlPlane(t)
		n.Config["staticPodPath"] = "/etc/manifest"
		return n
	}
	missingCgroup := func(n *fakenode.Node) { n.EnforceKubeReserved("/kube") }
	starlingX := pinned(onStarlingX, withoutReservedCPUs, withPlatformPods("0-1"))
	for name, c := range effort.FewOf(3, map[string]struct {
		node          func(*testing.T) *fakenode.Node
		release, args string
		code          int
		says          string
	}{
		"static pods":                  {mistypedPath, "1.36", "", exitBad, "staticPodPath"},
		"static pods, unknown release": {mistypedPath, "none", "--kubelet 1.36", exitBad, "staticPodPath"},
		"static pods and the flag":     {mistypedPath, "1.37", "", exitBad, "staticPodPath"},
		"cgroup before a rollback":     {pinned(missingCgroup), "1.37", "--kubelet 1.36", exitBad, "does not exist"},
		"cgroup, unknown release":      {pinned(missingCgroup), "none", "--kubelet 1.36", exitBad, "does not exist"},
		"StarlingX":                    {starlingX, "1.36", "--strict", exitGood, "pods keep their CPUs"},
		"Bottlerocket, maxPods":        {pinned(onBottlerocket), "1.36", "--set maxPods=58", exitUndecided, "derived from max-pods"},
		"Bottlerocket, reserved CPUs": {pinned(withoutState, withReservedCgroup, onBottlerocket), "1.36",
			"--set reservedSystemCPUs=0-1", exitUndecided, "reserved cgroups"},
		"Bottlerocket, two releases": {pinned(onBottlerocket), "1.36", "--kubelet current,next --set maxPods=58", exitBad, "--containerd"},
		"upgrade":                    {pinned(), "1.36", "--kubelet next", exitBad, "--containerd"},
		"upgrade of Bottlerocket":    {pinned(onBottlerocket), "1.36", "--kubelet next --set maxPods=58", exitBad, "--containerd"},
	}) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n, dir := c.node(t), t.TempDir()
			n.Release = c.release
			writeWithArgs(n, dir, flag)
			says(t, "verify --root "+dir+" "+c.args, c.code, c.says)
			says(t, "verify "+collected(t, dir)+" "+c.args, c.code, c.says)
		})
	}
}

func TestStepsBesideARemovedFlag(t *testing.T) {
	n := launched(t, nil)
	n.Release, n.Config["cpuManagerReconcilePeriod"] = "1.36", "1m"
	withFlags("--containerd=/run/containerd/containerd.sock")(n)
	newOperator(n, nil).inTree(true /* kubeletRuns */, func(dir string) {
		says(t, "verify --set reservedSystemCPUs=0-3 --root "+dir, exitBad, "sleep 65 && ")
	})
	n.Config["cpuManagerPolicy"] = "none"
	newOperator(n, nil).inTree(false /* kubeletRuns */, func(dir string) {
		says(t, "fix --dry-run --allow-loss --root "+dir, exitBad, "will no longer have exclusive CPUs")
	})
}

// The reserved CPUs of the release that wrote the file are found, although that release lacks one of today's feature gates.
func TestFormerReservedCPUsBesideANewGate(t *testing.T) {
	knowRelease138(t)
	n, dir := newFakeNode(t), t.TempDir()
	reservesTwo(n)
	n.Release = "1.38"
	writeWithArgs(n, dir, "--v=2")
	_, withoutGate, _ := runCkpt("verify", "--root", dir)
	writeWithArgs(n, dir, "--feature-gates=AllocatorPoolBufferCap=true")
	says(t, "verify --root "+dir, exitBad, `reservedSystemCPUs: "0-1"`, withoutGate)
}

// The state files show what the installed kubelet had, even if the release that is asked about cannot read the settings.
func TestVendorsPolicyIsNoticedBeforeAnUpgrade(t *testing.T) {
	n, dir := launched(t, nil), t.TempDir()
	n.Others["usr/bin/kubelet"], n.Config["cpuManagerPolicy"] = "\x00v1.36.2-vendor.1\x00", "dynamic"
	n.EditCPUState(func(st *kubelet.CPUState) { st.PolicyName = "dynamic" })
	writeWithArgs(n, dir, "--containerd=/run/containerd/containerd.sock")
	says(t, "verify --kubelet next --root "+dir, exitUndecided, "records it too")
}
