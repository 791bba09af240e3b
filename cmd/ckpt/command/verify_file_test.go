package command

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// The file is intact and only its node shows the fault, so judging it alone would be an all-clear.
func TestFileOnNodeTakesFlagsLikeNode(t *testing.T) {
	dir := fakenode.Situation{Make: func(n *fakenode.Node) {
		n.UseFilesOf("1.36", "1.29/static-3pods")
		n.MemoryKiB[1] -= 4
	}}.Tree(t, runCkpt)
	file, other := filepath.Join(dir, "var/lib/kubelet", fakenode.MemoryFile), filepath.Join(dir, "var/lib/kubelet", fakenode.CPUFile)
	for flags, want := range effort.FewOf(2, map[string]int{
		"--set policy": exitUsage, "--set noSuchField=1": exitUsage, "--only disk": exitUsage,
		"--machine missing": exitUndecided, "--pods missing": exitUndecided,
		"--kubelet next": exitBad, "--gates CPUManagerPolicyAlphaOptions=true": exitBad,
	}) {
		ways := [][]string{{"verify", dir}, {"verify", file}, {"verify", other, file}, {"verify", "-o", "json", file}, {"verify", "-o", "npd", file}}
		if !strings.HasPrefix(flags, "--set") {
			ways = append(ways, []string{"explain", file})
		}
		for _, way := range ways {
			if code, out, errs := run(0, nil, slices.Concat(way, strings.Fields(flags))...); code != want {
				t.Errorf("%q %s: exit code %d, want %d: %.300s%s", way, flags, code, want, out, errs)
			}
		}
	}
}

// A flag either applies to a file without its node, or keeps the answer from being good.
func TestLooseFileIgnoresNoFlag(t *testing.T) {
	file := filepath.Join(t.TempDir(), fakenode.CPUFile)
	if err := os.WriteFile(file, newFakeNode(t).Files[fakenode.CPUFile], 0o600); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		flags string
		code  int
		says  string
	}{
		{"--set cpuManagerPolicy=static", exitGood, "is valid"},
		{"--set cpuManagerPolicy=none", exitBad, "under the policy static"},
		{"--set cpu-manager-policy=none", exitBad, "under the policy static"},
		{"--set cpuManagerPolicy=Static", exitUndecided, "--set cpuManagerPolicy cannot be checked"},
		{"--set cpuManagerPolicy=none --policy static", exitUndecided, "--set cpuManagerPolicy cannot be checked"},
		{"--set memoryManagerPolicy=None", exitUndecided, "--set memoryManagerPolicy cannot be checked"},
		{"--set reservedSystemCPUs=0", exitUndecided, "--set reservedSystemCPUs cannot be checked"},
		{"--set reservedSystemCPUs=0 --policy none", exitBad, "--set reservedSystemCPUs cannot be checked"},
		{"--set featureGates.PodLevelResourceManagers=true --kubelet 1.37", exitGood, "is valid"},
		{"--set featureGates.MemoryQoS=true", exitUndecided, "--set featureGates.MemoryQoS cannot be checked"},
		{"--set noSuchField=1", exitUsage, "noSuchField"},
		{"--set policy", exitUsage, "FIELD=VALUE"},
		{"--policy BestEffort", exitUndecided, "--policy BestEffort cannot be checked"},
		{"--machine m.json --pods p.json", exitUndecided, "but --machine cannot be checked"},
		{"--pods p.json", exitGood, "pods are shown by UID"},
	} {
		code, out, errs := run(0, nil, append([]string{"verify", file}, strings.Fields(test.flags)...)...)
		if code != test.code || !strings.Contains(out+errs, test.says) {
			t.Errorf("%s: exit code %d, want %d and %q: %s%s", test.flags, code, test.code, test.says, out, errs)
		}
	}
	onNode := filepath.Join(sharedTree(t, fakenode.Situations[0]), "var/lib/kubelet", fakenode.CPUFile)
	if code, out, errs := run(0, nil, "verify", "--machine", "missing", file, onNode); code != exitUndecided {
		t.Errorf("with a later file on a node: exit code %d: %s%s", code, out, errs)
	}
}

func TestFileOnNodeReadsStdinOnce(t *testing.T) {
	dir := fakenode.Situation{Make: func(n *fakenode.Node) { n.MemoryKiB[1] -= 4 }}.Tree(t, runCkpt)
	var out strings.Builder
	pods := `{"kind":"List","items":[{"kind":"Pod","metadata":{"namespace":"piped","name":"in","uid":"` + fakenode.UPFPod + `"}}]}`
	env := Env{Stdin: strings.NewReader(pods), Stdout: &out, Stderr: &out, Getenv: func(string) string { return "" }}
	code := Run(env, []string{"explain", "--pods", "-", filepath.Join(dir, "var/lib/kubelet", fakenode.MemoryFile)})
	if code != exitBad || !strings.Contains(out.String(), "piped/in") {
		t.Errorf("exit code %d: %s", code, &out)
	}
}
