package command

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// says fails unless the command ends with this code, and prints each of the texts.
func says(t *testing.T, line string, code int, texts ...string) {
	t.Helper()
	got, out, errs := run(0, nil, strings.Fields(line)...)
	if got != code {
		t.Errorf("ckpt %s: exit code %d, want %d:\n%s%s", line, got, code, out, errs)
	}
	for _, text := range texts {
		if !strings.Contains(out+errs, text) {
			t.Errorf("ckpt %s does not say %q:\n%s%s", line, text, out, errs)
		}
	}
}

// madeHere returns a node, and moves the test into an empty directory.
func madeHere(t *testing.T) *fakenode.Node {
	n := newFakeNode(t)
	t.Chdir(t.TempDir())
	return n
}

func TestHintsAskTheSame(t *testing.T) {
	n := madeHere(t)
	n.ReplaceText(fakenode.CPUFile, "8,10,12", "8,10,13")
	n.Others = map[string]string{"cut": string(n.Files[fakenode.CPUFile][:80])}
	n.Write("n")
	says(t, "fix n/cut --kubelet 1.36", exitBad, "to repair the file, run on the node: sudo ckpt fix --kubelet 1.36\n")
	says(t, "verify --root n --kubelet-flags=", exitBad, "ckpt fix --root n --kubelet-flags ''")
}

func TestHintsForFiles(t *testing.T) {
	n := newFakeNode(t)
	n.Files[fakenode.CPUFile] = n.Recorded("cpu/1.29/static-3pods")
	n.ReplaceText(fakenode.CPUFile, "8,10,12", "8,10,13")
	n.Others = map[string]string{"-old/edited": string(n.Files[fakenode.CPUFile])}
	dir := t.TempDir()
	n.Write(filepath.Join(dir, "n"))
	t.Chdir(dir)
	says(t, "verify n/-old/edited --kubelet 1.36", exitBad, " ckpt fix --kubelet 1.36 n/-old/edited\n")
	says(t, "verify n/-old/edited --kubelet 1.36,1.37", exitBad, " ckpt fix n/-old/edited\n")
	says(t, "verify n/-old/edited --kubelet 1.13", exitBad, "kubelet 1.13")
	says(t, "explain --root n --kubelet 1.36 -- -old/edited", exitBad, " ckpt fix --root n --kubelet 1.36 ./-old/edited\n")
	says(t, "explain --root n --kubelet current --only cpu /var/lib/kubelet/"+fakenode.CPUFile, exitBad, " sudo ckpt fix --root n --only cpu\n")
}

func TestAdviceRestoresTheCopyForOlderKubelets(t *testing.T) {
	n := newFakeNode(t)
	intact := string(n.Recorded("cpu/1.37/static-3pods"))
	n.Others = map[string]string{"half": strings.Replace(intact, "8,10,12", "8,10,13", 1)}
	t.Chdir(t.TempDir())
	n.Write("n")
	says(t, "verify n/half", exitGood, "is partly corrupt", "only a rollback", "run: ckpt fix n/half\n")
	says(t, "verify n/half --kubelet 1.35", exitBad, "run: ckpt fix --kubelet 1.35 n/half\n")
	says(t, "fix n/half --yes", exitGood)
	says(t, "verify n/half", exitGood, "is valid: both checksums match")
}

func TestReleaseThatNeedsAGateIsNotAlsoSaidToRefuse(t *testing.T) {
	n := newFakeNode(t)
	n.Others = map[string]string{"v3": string(n.Recorded("cpu/1.36/static-3pods+PLRM"))}
	t.Chdir(t.TempDir())
	n.Write("n")
	says(t, "verify n/v3", exitGood, "but 1.29–1.35 cannot", "kubelet 1.36 can read it only with the feature gate", "before a rollback")
}

func TestDiffNamesTheTotalsOfNUMANodes(t *testing.T) {
	n := newFakeNode(t)
	n.Files[fakenode.MemoryFile] = n.Recorded("memory/1.29/static-cross-numa")
	t.Chdir(t.TempDir())
	n.Write("a")
	n.Files[fakenode.MemoryFile] = bytes.Replace(n.Files[fakenode.MemoryFile], []byte(`"free":`), []byte(`"free":1`), 1)
	n.Write("b")
	says(t, "diff a b", exitBad, "the free ", " of NUMA node 0 changed from ")
}

func TestDamagedDeviceFileOfANodeWithoutRunningPods(t *testing.T) {
	n := newFakeNode(t)
	n.MakeIdle()
	n.Config["cpuManagerPolicy"] = "none"
	n.TurnOffMemoryManager()
	n.Files[fakenode.DeviceFile] = []byte("x")
	n.Others = map[string]string{
		"sys/fs/cgroup/cgroup.controllers":           "cpuset cpu memory\n",
		"sys/fs/cgroup/cgroup.procs":                 "1\n",
		"sys/fs/cgroup/kubepods.slice/cgroup.events": "populated 0\n",
	}
	t.Chdir(t.TempDir())
	n.Write("n")
	says(t, "verify --root n", exitGood, "forgets which pods have which devices", "You can ignore this for now, because no container is running at the moment")

	// A misspelt setting matters whether or not containers are running.
	delete(n.Files, fakenode.DeviceFile)
	n.Config["cpuManagerPolcy"] = "static"
	n.Write("misspelt")
	_, out, _ := run(0, nil, "verify", "--root", "misspelt")
	if !strings.Contains(out, "cpuManagerPolcy") || strings.Contains(out, "You can ignore") {
		t.Errorf("the answer must name the misspelt setting, and must not call it harmless:\n%s", out)
	}
}

func TestMisspeltPathFlags(t *testing.T) {
	n := madeHere(t)
	n.Config = nil
	n.Others = map[string]string{"var/lib/kubelet/kubeadm-flags.env": `KUBELET_KUBEADM_ARGS="--confg=/etc/kubelet.yaml"`, "sos_commands/x": ""}
	n.Write("sos")
	says(t, "verify sos", exitBad, "flag --confg is unknown", "change --confg to --config")

	n.Others = map[string]string{"etc/systemd/system/kubelet.service": "[Service]\nExecStart=/usr/bin/kubelet --rootdir=/data\n"}
	n.Write("moved")
	if err := os.Rename("moved/var/lib/kubelet", "moved/data"); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{"verify moved", "verify --root moved"} {
		says(t, line, exitBad, "flag --rootdir is unknown", "change --rootdir to --root-dir")
	}
}

func TestNamesakes(t *testing.T) {
	n := madeHere(t)
	n.Write("good/node-07")
	n.MemoryKiB[1] -= 4
	n.Write("bad/node-07")
	n.Name = "node-08"
	n.Write("bad/node-08")
	says(t, "verify good bad", exitBad, "\nnode-07 (bad)  1.37", "\nnode-08      ")
	says(t, "collect --root bad/node-07 a.tgz", exitGood)
	says(t, "collect --root bad/node-07 b.tgz", exitGood)
	says(t, "verify a.tgz b.tgz", exitBad, "\nnode-07 (a.tgz)  ", "\nnode-07 (b.tgz)  ")
	blob, err := os.ReadFile("a.tgz")
	if err == nil {
		err = os.WriteFile("both.tgz", append(blob, blob...), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	says(t, "verify both.tgz", exitBad, "\nnode-07 (both.tgz/node-07 #1)  ", "\nnode-07 (both.tgz/node-07 #2)  ")
	says(t, "verify -o jsonl a.tgz b.tgz", exitBad, `"node":"node-07"`)
}

func TestDiffCitesWholePaths(t *testing.T) {
	n := madeHere(t)
	n.Others = map[string]string{"flat/kubelet_internal_checkpoint": string(n.Files[fakenode.DeviceFile]), "flat/" + fakenode.CPUFile: "{"}
	n.Write("a")
	says(t, "diff a a/flat", exitUndecided, `"a/flat/cpu_manager_state"`)
	if err := os.WriteFile("a/flat/"+fakenode.CPUFile, n.Files[fakenode.CPUFile], 0o644); err != nil {
		t.Fatal(err)
	}
	says(t, "collect --root a a.tgz", exitGood)
	says(t, "diff -o json a.tgz a/flat", exitBad, `"a.tgz/node-07/var/lib/kubelet/`+fakenode.DeviceFile+`"`, `"a/flat/kubelet_internal_checkpoint"`)

	n.LaunchWithFlags("--root-dir=/data", "")
	n.Others["data/"+fakenode.CPUFile] = string(n.Files[fakenode.CPUFile])
	n.Write("b")
	says(t, "diff -o json a b", exitBad, `"a/var/lib/kubelet/cpu_manager_state"`, `"b/data/cpu_manager_state"`, `"b/var/lib/kubelet/`+fakenode.DeviceFile+`"`)
}

func TestDiffOfNodesGoesOnAfterADamagedFile(t *testing.T) {
	n := madeHere(t)
	n.Write("a")
	n.Files[fakenode.CPUFile] = []byte{}
	n.Write("b")
	says(t, "diff a b", exitUndecided, "No differences in the content of ", "memory_manager_state",
		`cpu_manager_state could not be compared: "b/var/lib/kubelet/cpu_manager_state": the file is empty`, "Use ckpt verify")
}

func TestNextOfAnOlderRelease(t *testing.T) {
	n := madeHere(t)
	n.Files = nil
	n.Pods = nil
	for _, n.Release = range []string{"1.27", "1.28"} {
		n.Write(n.Release)
	}
	code, out, _ := run(0, nil, "verify", "--root", "1.28", "--kubelet", "1.29")
	says(t, "verify --root 1.28 --kubelet next", code, out, "kubelet 1.29 will start")
	says(t, "verify --root 1.28 --kubelet current,next", exitUndecided, "kubelet 1.28 cannot be judged")
	says(t, "verify --root 1.27 --kubelet next", exitUndecided, "kubelet 1.27 cannot be judged")

	n.LaunchWithFlags("--vendor-flag=1", "")
	n.Others["usr/bin/kubelet"] = "\x00v1.28.3-eks-113cf36\x00"
	n.Write("vendor")
	says(t, "verify --root vendor --kubelet next", exitUndecided, "has no flag --vendor-flag", "add --kubelet 1.29\n")
}

func TestUnsimulatedSettingHasANextStep(t *testing.T) {
	madeHere(t).Write("node")
	says(t, "verify --root node --set failSwapOn=true", exitUndecided, "ckpt does not simulate failSwapOn", "try the change on a test node first")
}

func TestRootWithoutAKubelet(t *testing.T) {
	madeHere(t).Write("copies/n")
	says(t, "verify --root copies", exitUndecided, "there is no kubelet", "check that copies is the root directory of a node")
}

// docs/output.md selects three fields of the JSON with jq, and shows their values.
func TestFieldsThatTheManualShowsToScripts(t *testing.T) {
	t.Chdir("../../..")
	_, out, _ := run(0, nil, "verify", "-o", "json", "examples/broken-node")
	var answer struct {
		Outcome string `json:"outcome"`
		Answers []struct {
			Answer string   `json:"answer"`
			Fix    []string `json:"fix"`
		} `json:"answers"`
	}
	if err := json.Unmarshal([]byte(out), &answer); err != nil || len(answer.Answers) == 0 {
		t.Fatalf("error %v, or no answer in\n%s", err, out)
	}
	selected, err := json.MarshalIndent(struct {
		Outcome string   `json:"outcome"`
		Answer  string   `json:"answer"`
		Steps   []string `json:"steps"`
	}{answer.Outcome, answer.Answers[0].Answer, answer.Answers[0].Fix}, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	if manual, err := os.ReadFile("docs/output.md"); err != nil || !bytes.Contains(manual, selected) {
		t.Errorf("error %v, or the manual does not show\n%s", err, selected)
	}
}

func TestOldFormatKeepsItsWarnings(t *testing.T) {
	t.Chdir(t.TempDir())
	const twoOnTheSameCPUs = `{"policyName":"static","defaultCpuSet":"0-1","entries":{"aa":"2-3","bb":"2-3"},"checksum":0}`
	if err := os.WriteFile("cpu_manager_state", []byte(twoOnTheSameCPUs), 0o600); err != nil {
		t.Fatal(err)
	}
	says(t, "verify cpu_manager_state", exitGood, "it has the format of kubelet 1.10–1.17, which is too old for kubelet 1.37",
		"  warning   CPUs 2-3 are assigned to both container aa and container bb")
}

// A list that is out of order still names its CPUs.
func TestUnorderedCPUsAreNotCalledUnassigned(t *testing.T) {
	t.Chdir(t.TempDir())
	for shared, wantsRemovedEntry := range map[string]bool{"0-1,9,7-8": false, "0-1,9": true} {
		file := `{"policyName":"static","defaultCpuSet":"` + shared + `","entries":{"pod":{"app":"2-6"}},"checksum":12345}`
		if err := os.WriteFile("cpu_manager_state", []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		_, out, _ := run(0, nil, "verify", "cpu_manager_state")
		if strings.Contains(out, "CPUs 7-8 are unassigned") != wantsRemovedEntry {
			t.Errorf("shared pool %s:\n%s", shared, out)
		}
	}
}

// The advice for a damaged device file must not promise a repair that ckpt fix may be unable to make.
func TestAdviceForDamagedDeviceFile(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("kubelet_internal_checkpoint", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	says(t, "verify kubelet_internal_checkpoint", exitBad, "ckpt fix may advise a drain instead of a repair")
}

func TestCollectOfDirectoryHintsAtRoot(t *testing.T) {
	says(t, "collect --root missing testdata", exitUndecided, "use --root testdata")
}

func TestUnknownUpgradeOfStaticPodsHasAWayOut(t *testing.T) {
	node := t.TempDir()
	if err := os.CopyFS(node, os.DirFS("../../../examples/broken-node")); err != nil {
		t.Fatal(err)
	}
	says(t, "fix --yes "+node, exitGood)
	says(t, "verify --kubelet next "+node, exitUndecided, "move its manifest away")
}

// saysInOrder checks that the answer is bad, and has the texts in this order.
func saysInOrder(t *testing.T, line string, texts ...string) {
	t.Helper()
	var patterns []string
	for _, text := range texts {
		patterns = append(patterns, regexp.QuoteMeta(text))
	}
	code, out, errs := runCkpt(strings.Fields(line)...)
	if code != exitBad || !regexp.MustCompile("(?s)"+strings.Join(patterns, ".*")).MatchString(out) {
		t.Errorf("ckpt %s: exit code %d, want 1 and %q in this order:\n%s%s", line, code, texts, out, errs)
	}
}

// saysNot fails if a command prints the text.
func saysNot(t *testing.T, line, text string) {
	t.Helper()
	if _, said := runWithInput("", strings.Fields(line)...); strings.Contains(said, text) {
		t.Errorf("ckpt %s says %q:\n%s", line, text, said)
	}
}
