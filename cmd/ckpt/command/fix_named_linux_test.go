package command

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/repair"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const namedCPUFile = "/var/lib/kubelet/" + fakenode.CPUFile

// serviceNode writes a node with running pods to the directory host, and gives it a unit in this state.
func serviceNode(t *testing.T, state string, change func(*fakenode.Node)) {
	n := newFakeNode(t)
	n.StartContainers()
	change(n)
	t.Chdir(t.TempDir())
	n.Write("host")
	fakeUnit(t, state)
	settleTime := repair.ActiveSettleTime
	repair.ActiveSettleTime = 0
	t.Cleanup(func() { repair.ActiveSettleTime = settleTime })
}

// wantVerbs checks what systemctl was told since the last call, such as "stop start".
func wantVerbs(t *testing.T, want string) {
	t.Helper()
	log, _ := os.ReadFile("log") // missing if systemctl was told nothing
	if got := strings.Join(regexp.MustCompile(`(?m)^\w+`).FindAllString(string(log), -1), " "); got != want {
		t.Errorf("systemctl was told %q, want %q", got, want)
	}
	setContent(t, "log", "")
}

// editOutPod removes a running pod from the CPU file by hand.
func editOutPod(n *fakenode.Node) {
	n.EditCPUState(func(s *kubelet.CPUState) {
		for _, cpus := range s.Entries[fakenode.UPFPod] {
			s.DefaultCPUSet = cpulist.Set(s.DefaultCPUSet + "," + cpus).String()
		}
		delete(s.Entries, fakenode.UPFPod)
	})
	n.Files[fakenode.CPUFile] = regexp.MustCompile(`hecksum":\d+`).ReplaceAll(n.Files[fakenode.CPUFile], []byte(`hecksum":1`))
}

func TestAcceptedRiskOfEditDoesNotEndTheRepair(t *testing.T) {
	effort.Long(t)
	serviceNode(t, "active running", editOutPod)
	const reseal = "fix --yes --root host --reseal " + namedCPUFile
	says(t, "verify --root host", exitBad, "at a risk to running pods", "--reseal --allow-loss")
	says(t, reseal, exitBad, "impact", "prod/upf-0", "--allow-loss")
	says(t, reseal+" -o json", exitBad, `"left": "left as it is`, "prod/upf-0")
	wantVerbs(t, "")
	says(t, reseal+" --allow-loss", exitGood, "impact", "prod/upf-0", "restarted the kubelet")
	wantVerbs(t, "stop start")
	says(t, "verify --root host", exitBad, "may undo your edit")
	says(t, "fix --dry-run --root host", exitBad, "may undo your edit")

	says(t, "fix --yes --root host", exitGood, "may undo your edit")
	says(t, "fix --yes --root host --undo --allow-loss", exitGood)
	says(t, "verify --root host", exitBad, "may undo your edit")
}

func TestNamedFixAsksAboutOtherFilesBeforeTheStop(t *testing.T) {
	for _, state := range effort.Few(1, []string{"active running", "activating auto-restart"}) {
		t.Run(state, func(t *testing.T) {
			serviceNode(t, state, func(n *fakenode.Node) {
				fakenode.EditCPUNumber(n)
				n.Files[fakenode.DeviceFile] = []byte{}
			})
			const fix = "fix --yes --root host " + namedCPUFile
			says(t, fix, exitBad, "impact", "devices", "add --allow-loss")
			wantVerbs(t, "")
			says(t, fix+" --allow-loss", exitGood, "impact")
			wantVerbs(t, "stop start")
		})
	}
}

func TestNamedFixWritesNothingAfterNewRisk(t *testing.T) {
	serviceNode(t, "active running", func(n *fakenode.Node) { n.ReplaceText(fakenode.CPUFile, "sidecar", "sidecaz") })
	before := contentOf(t, dir+fakenode.CPUFile)
	putScript(t, "on-stop", ": >"+dir+fakenode.DeviceFile)
	says(t, "fix --yes --allow-loss --root host "+namedCPUFile, exitUndecided, "the node has changed")
	if contentOf(t, dir+fakenode.CPUFile) != before {
		t.Error("the file was written, although a new risk has appeared")
	}
}

func TestRiskyUndoSaysSoFirst(t *testing.T) {
	effort.Long(t)
	serviceNode(t, "active running", func(n *fakenode.Node) { delete(n.Files, fakenode.CPUFile) })
	says(t, "fix --yes --root host", exitGood)
	wantVerbs(t, "stop start")
	says(t, "fix --undo --root host", exitBad, "impact", "the kubelet stays stopped")
	says(t, "fix --undo --yes --allow-loss --root host", exitGood, "impact")
	wantVerbs(t, "stop start")
}

func TestNodeHasOneHistory(t *testing.T) {
	const device, log = dir + fakenode.DeviceFile, dir + rewrite.Log
	for _, how := range effort.Few(1, []string{"by name", "through a link", "by an earlier release"}) {
		t.Run(how, func(t *testing.T) {
			serviceNode(t, "inactive dead", fakenode.EditCPUNumber)
			says(t, "fix --yes --root host", exitGood)
			firstEntry, damaged := contentOf(t, log), contentOf(t, device)+"\x00"
			setContent(t, device, damaged)
			name := strings.TrimPrefix(device, "host")
			if how == "through a link" {
				if err := os.Symlink(name, "host/link"); err != nil {
					t.Fatal(err)
				}
				name = "/link"
			}
			says(t, "fix --yes --root host "+name, exitGood)
			if how == "by an earlier release" { // which kept the log beside the file
				entry := strings.TrimPrefix(contentOf(t, log), firstEntry)
				setContent(t, dir+"device-plugins/"+rewrite.Log, strings.Replace(entry, "device-plugins/", "", 1))
				setContent(t, log, firstEntry)
			}
			const undo = "fix --undo --yes --root host"
			says(t, undo, exitGood, "restored kubelet_internal_checkpoint.")
			says(t, undo, exitGood, "restored cpu_manager_state.")
			says(t, undo, exitGood, "nothing to undo")
			if contentOf(t, device) != damaged {
				t.Error("the device file is not as it was before its fix")
			}
		})
	}
}

func TestEachDirectoryHasItsLog(t *testing.T) {
	a := editedCopy(t, "cpu/1.29/static-3pods", "8,10,12", "8,10,13")
	b := editedCopy(t, "cpu/1.29/static-3pods", "8,10,12", "8,10,13")
	says(t, "fix --yes "+a+" "+b, exitGood)
	says(t, "fix --yes --undo "+b, exitGood, "restored")
	says(t, "verify "+b, exitBad)
	says(t, "verify "+a, exitGood)
}

func TestRefusedEditNamesTheLostCPUs(t *testing.T) {
	serviceNode(t, "active running", func(n *fakenode.Node) {
		n.EditCPUState(func(s *kubelet.CPUState) { delete(s.Entries, fakenode.DPDKPod) })
		editOutPod(n)
	})
	code, out, _ := run(0, nil, "fix", "--yes", "--reseal", "--allow-loss", "--root", "host", namedCPUFile)
	if code != exitBad || !strings.Contains(out, "to defaultCpuSet") || strings.Contains(out, "missing") || strings.Contains(out, "killed") {
		t.Errorf("code %d, want a refusal that blames only the edit: %s", code, out)
	}
	wantVerbs(t, "")
}

func TestUndoDoesNotBlameTheChecksumForSyntax(t *testing.T) {
	serviceNode(t, "active running", func(n *fakenode.Node) { n.Files[fakenode.CPUFile] = append(n.Files[fakenode.CPUFile], '}') })
	says(t, "fix --yes --root host", exitGood)
	says(t, "fix --undo --dry-run --root host", exitBad, "the file cannot be decoded")
}

func TestEditWhileAskingIsNotDropped(t *testing.T) {
	serviceNode(t, "active running", editOutPod)
	edited := strings.ReplaceAll(string(readAll(t, openFile(t, "host"+namedCPUFile))), "sidecar", "sidecat")
	var out strings.Builder
	edit := answerer(func() { setContent(t, "host"+namedCPUFile, edited) })
	Run(Env{Stdin: edit, Stdout: &out, Stderr: &out, Interactive: true}, []string{"fix", "--root", "host"})
	if !strings.Contains(out.String(), "the node has changed since the plan was made") {
		t.Errorf("want a refusal:\n%s", &out)
	}
	wantVerbs(t, "")
}

func TestFileOfAnyNameIsRepaired(t *testing.T) {
	corrupt := string(readAll(t, openFile(t, "../../../examples/corrupt/memory_manager_state")))
	t.Chdir(t.TempDir())
	for _, name := range []string{"memory_manager_state(1)", ".état_"} {
		setContent(t, name, corrupt)
		says(t, "verify "+name, exitBad, "to restore the original content, run: ckpt fix ")
		says(t, "fix --yes "+name, exitGood)
		says(t, "migrate --kubelet 1.37 --in-place "+name, exitGood)
		says(t, "fix --undo --yes "+name, exitGood)
		says(t, "fix --undo --yes "+name, exitGood)
		if got := contentOf(t, name); got != corrupt {
			t.Errorf("after two undos, %s contains %s", name, got)
		}
	}
}

// On this real node, the CPU file has a harmless edit. A start also rejects a pod for the memory of its completed init container,
// which only a repair of the whole node prevents. The node has no unit, so the operator starts the kubelet.
func TestNamedFixPointsToTheFaultInAnotherFile(t *testing.T) {
	o := trialOperator(t, "../../../testdata/trials/5055-066-1", false)
	o.inTree(false, func(root string) {
		const rejection = "init-1c-78946c5668-dwxlv will be rejected"
		fix, verify := "fix --yes --root "+root+" ", "verify --root "+root
		says(t, fix+"--reseal "+namedCPUFile, exitBad, rejection, "If another fault causes it")
		says(t, fix+namedCPUFile, exitBad, rejection, verify)
		says(t, fix, exitGood)
		says(t, verify, exitGood)
	})
}

func TestNamedFixOfStoppedKubeletNamesTheHarmOfItsStart(t *testing.T) {
	serviceNode(t, "inactive dead", func(n *fakenode.Node) {
		fakenode.EditCPUNumber(n)
		n.Files[fakenode.DeviceFile] = []byte{}
	})
	says(t, "fix --yes --root host "+namedCPUFile, exitBad, "impact", "devices", "ckpt verify --root host", "Do not start the kubelet yet")
	wantVerbs(t, "")
}
