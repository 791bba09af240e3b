package command

import (
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// This file tests that an answer says each thing once.

// afterPowerCut writes a node to the directory host that has booted with zeros in four state files.
func afterPowerCut(t *testing.T) {
	n := newBootedPodNode(t, podNeeds{pinned: true})
	for _, file := range []string{fakenode.CPUFile, fakenode.MemoryFile, fakenode.AllocatedFile, fakenode.ActuatedFile} {
		n.Files[file] = make([]byte, len(n.Files[file]))
	}
	t.Chdir(t.TempDir())
	n.Write("host")
}

func TestRepairAfterAPowerCutSaysEachThingOnce(t *testing.T) {
	const lookForRejected = "once the node is Ready, look for rejected pods: kubectl get pods -A --field-selector status.phase=Failed,spec.nodeName=node-07\n"
	for unit, ending := range effort.FewOf(1, map[string]string{
		"":              "  next   start the kubelet\n  note   " + lookForRejected,
		"inactive dead": "  next   sudo systemctl start kubelet\n  note   " + lookForRejected,
	}) {
		t.Run(unit, func(t *testing.T) {
			afterPowerCut(t)
			if unit != "" {
				fakeUnit(t, unit)
			}
			code, out, _ := runCkpt("fix", "--yes", "--root", "host")
			for _, text := range []string{"contain only zeros: a power cut", "  change ", "  safe ", "pending resize", "cannot tell whether the kubelet will admit prod/db and prod/web after the boot", "Done: wrote 4 files.",
				"The files are repaired, and kubelet 1.36 should start.\n", "  next "} {
				if strings.Count(out, text) != 1 {
					t.Errorf("want %q exactly once:\n%s", text, out)
				}
			}
			if code != exitGood || !strings.HasSuffix(out, ending) {
				t.Errorf("exit code %d, want 0 and the ending\n%sin\n%s", code, ending, out)
			}
		})
	}
}

func TestOnlyFilesWithTheSameFaultShareARow(t *testing.T) {
	serviceNode(t, "inactive dead", func(n *fakenode.Node) {
		n.Files[fakenode.CPUFile], n.Files[claimFile] = []byte{}, []byte{}
		clear(n.Files[fakenode.MemoryFile][64:])
	})
	says(t, "verify --root host", exitBad, "more than one state file is damaged", "dra_manager_state and cpu_manager_state are empty\n",
		"memory_manager_state contains NUL bytes: a power cut")
}

// A kubelet that is down cannot drain its node. The suggested command has the steps for a kubelet that works again.
func TestUndoneChangeLeadsToItsOwnSteps(t *testing.T) {
	for setting, change := range effort.FewOf(1, map[string]func(*fakenode.Node){
		"reservedSystemCPUs=0-3": func(n *fakenode.Node) { n.Config["reservedSystemCPUs"] = "0-3" },
		"cpuManagerPolicy=none":  func(n *fakenode.Node) { n.Config["cpuManagerPolicy"] = "none" },
	}) {
		t.Run(setting, func(t *testing.T) {
			serviceNode(t, "failed failed", change)
			step := "undo the change: in "
			if setting == "reservedSystemCPUs=0-3" { // no file records the old value
				step = "reserve CPUs that no pod uses: in "
			}
			says(t, "verify --root host", exitBad, step, "safely afterwards: sudo ckpt verify --root host --set "+setting+"\n")
			saysNot(t, "verify --root host", "drain")
		})
		t.Run(setting+" undone", func(t *testing.T) {
			serviceNode(t, "active running", func(*fakenode.Node) {})
			says(t, "verify --root host --set "+setting, exitBad, "kubectl drain")
		})
	}
}

func TestCommandInANoteIsNotWrapped(t *testing.T) {
	serviceNode(t, "failed failed", func(n *fakenode.Node) { n.Config["cpuManagerPolicy"] = "none" })
	const command = "sudo ckpt verify --root host --set cpuManagerPolicy=none\n"
	if _, out, _ := run(50, nil, "verify", "--root", "host"); !strings.Contains(out, " "+command) {
		t.Errorf("want %q on one line:\n%s", command, out)
	}
}

func TestDoubtAboutRunningPodsIsNamedOnce(t *testing.T) {
	root := unpackNode(t, "testdata/more-hugepages.tar.gz")
	setContent(t, root+namedCPUFile, strings.Repeat("\x00", len(contentOf(t, root+namedCPUFile))))
	code, out, _ := runCkpt("fix", "--yes", "--root", root)
	if code != exitUndecided || strings.Count(out, "is allocatable") != 1 || !strings.Contains(out, "The files are repaired, and kubelet 1.32 will start, but may reject") {
		t.Errorf("exit code %d, want 3, the doubt once, and an ending that says that the files are repaired:\n%s", code, out)
	}
}
