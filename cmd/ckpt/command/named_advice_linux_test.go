package command

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// advisedCommand matches a ckpt command that an answer offers as its first step, or as an alternative to it.
var advisedCommand = regexp.MustCompile(`(?m)^(?:  (?:fix|next|or) |Nothing has been changed yet).*?\b(ckpt (?:fix|verify)\b.*)$`)

// followAdvice runs a command on a new copy of the situation's node, and then each command for that copy which the answer
// advises, again on a new copy. In args, NODE stands for the copy's directory.
func followAdvice(t *testing.T, s fakenode.Situation, args string) {
	ask := func(args string) string {
		dir := s.Tree(t, runCkpt)
		_, out, errs := runCkpt(strings.Fields(strings.ReplaceAll(args, "NODE", dir))...)
		return strings.ReplaceAll(out+errs, dir, "NODE")
	}
	answer := ask(args)
	for _, match := range advisedCommand.FindAllStringSubmatch(answer, -1) {
		row, advised := match[0], strings.TrimPrefix(match[1], "ckpt ")
		switch {
		case strings.Contains(row, "on the node"), strings.Contains(row, "kubectl"):
		case !strings.Contains(advised, "NODE"):
			t.Errorf("ckpt %s advises a command for the reader's own machine:\n%s", args, answer)
		case strings.HasPrefix(advised, "fix"):
			if result := ask(advised + " --yes"); !strings.Contains(result, "\nDone: ") {
				t.Errorf("ckpt %s says\n%sbut that command refuses:\n%s", args, answer, result)
			}
		case ask(advised) == answer:
			t.Errorf("ckpt %s advises a command with the same answer:\n%s", args, answer)
		}
	}
}

func TestAdvisedCommandsGetFurther(t *testing.T) {
	transcript(t, func(sub *testing.T, s fakenode.Situation) string {
		if s.Args != "" || !isSampled(t, s) {
			return ""
		}
		for _, path := range []string{"NODE", "NODE/var/lib/kubelet/" + fakenode.CPUFile, "NODE/var/lib/kubelet/" + fakenode.MemoryFile} {
			followAdvice(sub, s, "verify "+path)
			followAdvice(sub, s, "fix "+path)
		}
		followAdvice(sub, s, "explain NODE/var/lib/kubelet/"+fakenode.CPUFile)
		return ""
	})
}

// Wherever ckpt fix repairs a node so that it is good, naming the changed files gives the same files.
func TestNamedFilesGetTheRepairOfTheirNode(t *testing.T) {
	transcript(t, func(sub *testing.T, s fakenode.Situation) string {
		if s.Args != "" || !isSampled(t, s) {
			return ""
		}
		whole, named := s.Tree(sub, runCkpt), s.Tree(sub, runCkpt)
		if code, _, _ := runCkpt("fix", "--yes", whole); code != exitGood {
			return ""
		}
		var files, want []string
		for _, name := range []string{fakenode.CPUFile, fakenode.MemoryFile, fakenode.DeviceFile, fakenode.AllocatedFile, "dra_manager_state"} {
			repaired, _ := os.ReadFile(whole + "/var/lib/kubelet/" + name) // a file may be missing
			if old, _ := os.ReadFile(named + "/var/lib/kubelet/" + name); !slices.Equal(old, repaired) {
				files, want = append(files, named+"/var/lib/kubelet/"+name), append(want, string(repaired))
			}
		}
		if files == nil {
			return ""
		}
		code, out, errs := runCkpt(append([]string{"fix", "--yes"}, files...)...)
		for i, file := range files {
			if got, _ := os.ReadFile(file); code != exitGood || string(got) != want[i] {
				sub.Errorf("exit code %d, want 0 and the node's version of %s:\n%s%s", code, file, out, errs)
			}
		}
		return ""
	})
}

const exampleFile = "node/var/lib/kubelet/" + fakenode.MemoryFile

// copyExample copies the broken example to the directory "node", in a new working directory.
func copyExample(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir+"/node", os.DirFS("../../../examples/broken-node")); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
}

func TestAdviceIsForTheGivenPath(t *testing.T) {
	for _, path := range effort.Few(2, []string{"node", exampleFile}) {
		t.Run(path, func(t *testing.T) {
			copyExample(t)
			says(t, "verify "+path, exitBad, "  fix    ckpt fix "+path+"\n")
			says(t, "fix "+path, exitBad, "run: ckpt fix "+path+" --yes\n")
			if _, out, _ := run(0, map[string]string{"SUDO_USER": "ops"}, "verify", path); !strings.Contains(out, "sudo ckpt fix "+path) {
				t.Errorf("under sudo, the advice has no sudo:\n%s", out)
			}
			says(t, "fix --yes "+path, exitGood, "recalculate NUMA memory totals", "Done: wrote")
			says(t, "verify node", exitGood)
			says(t, "verify node --kubelet next", exitUndecided, "on the node, ckpt can also see the resources of the running containers")
			says(t, "fix --yes --undo "+path, exitGood, "restored")
			says(t, "verify node", exitBad)
		})
	}
}

func TestNamedFileNeedsTheSameConsent(t *testing.T) {
	copyExample(t)
	setContent(t, exampleFile, "")
	for _, command := range []string{"verify ", "explain ", "fix --yes "} {
		says(t, command+exampleFile, exitBad, "ckpt fix "+exampleFile+" --allow-loss\n")
	}
	says(t, "fix --yes --allow-loss "+exampleFile, exitGood, "impact", "Done: wrote")
}

func TestMissingFileGetsTheAnswerOfItsNode(t *testing.T) {
	const file = "n" + namedCPUFile
	n := madeHere(t)
	n.StartContainers()
	delete(n.Files, fakenode.CPUFile)
	n.Write("n")
	for _, command := range effort.Few(2, []string{"verify ", "explain ", "verify -o json ", "verify --root n "}) {
		says(t, command+file, exitBad, "cpu_manager_state is missing", "ckpt fix")
	}
	says(t, "verify --only memory "+file, exitUndecided, "does not exist")
	says(t, "verify typo"+namedCPUFile, exitUndecided, "does not exist", "check the path")
	says(t, "verify n/var/lib/kubelet/pod_status_manager_state", exitGood, "will not read")
	says(t, "fix --yes --root n "+file, exitGood, "Done: wrote")
	says(t, "verify n", exitGood)
}

func TestNamedRepairOfNodePassesTheGate(t *testing.T) {
	const fix = "fix --yes --root host "
	const memoryFile = "/var/lib/kubelet/" + fakenode.MemoryFile
	emptyBoth := func(n *fakenode.Node) { n.Files[fakenode.CPUFile], n.Files[fakenode.MemoryFile] = []byte{}, []byte{} }
	t.Run("the other file stops the kubelet", func(t *testing.T) {
		serviceNode(t, "active running", emptyBoth)
		says(t, fix+"--allow-loss "+namedCPUFile, exitBad, "would not come back")
		wantVerbs(t, "")
		says(t, fix+namedCPUFile+" "+memoryFile, exitGood, "restarted the kubelet")
		wantVerbs(t, "stop start")
	})
	t.Run("the other file harms pods", func(t *testing.T) {
		serviceNode(t, "active running", func(n *fakenode.Node) {
			n.Files[fakenode.CPUFile], n.Files[fakenode.DeviceFile] = []byte{}, []byte{}
		})
		says(t, fix+namedCPUFile, exitBad, "impact", "devices", "--allow-loss")
		wantVerbs(t, "")
	})
	t.Run("the kubelet is stopped", func(t *testing.T) {
		serviceNode(t, "inactive dead", emptyBoth)
		says(t, fix+namedCPUFile, exitGood, "memory_manager_state is empty")
		if contentOf(t, "host"+memoryFile) != "" {
			t.Error("a file was repaired that the user has not named")
		}
	})
}

func TestFileThatIsNamedTwiceIsOneFile(t *testing.T) {
	for _, second := range effort.Few(1, []string{namedCPUFile, "var/lib/kubelet/../kubelet/" + fakenode.CPUFile, "/link", "host" + namedCPUFile}) {
		t.Run(second, func(t *testing.T) {
			serviceNode(t, "active running", func(n *fakenode.Node) { n.ReplaceText(fakenode.CPUFile, "sidecar", "sidecaz") })
			if err := os.Symlink(namedCPUFile, "host/link"); err != nil {
				t.Fatal(err)
			}
			says(t, "fix --yes --root host "+second+" "+namedCPUFile, exitGood, "restarted the kubelet")
			wantVerbs(t, "stop start")
			says(t, "fix --undo --yes --root host", exitGood, "restored")
			says(t, "fix --undo --yes --root host", exitGood, "nothing to undo")
		})
	}
	t.Run("outside a node", func(t *testing.T) {
		file := editedCopy(t, "cpu/1.29/static-3pods", "8,10,12", "8,10,13")
		if err := os.Link(file, file+".hard"); err != nil {
			t.Fatal(err)
		}
		says(t, "fix --yes "+file+" "+file+" "+file+".hard", exitGood)
		says(t, "verify "+file+" "+file+".hard", exitGood)
	})
}

func TestRefusalGivesTwoChoices(t *testing.T) {
	copyExample(t)
	says(t, "fix --yes node", exitGood)
	const config = "node/var/lib/kubelet/config.yaml"
	setContent(t, config, strings.Replace(contentOf(t, config), "cpuManagerPolicy: static", "cpuManagerPolicy: none", 1))
	says(t, "fix --yes node", exitBad, "set cpuManagerPolicy: static", "two choices", "  either  ", "ckpt fix node --allow-loss\n  impact  prod/db")
	says(t, "fix --yes node --allow-loss", exitGood, "Done: wrote")
}

func TestFixOfKubeletDirectoryAgreesWithVerify(t *testing.T) {
	copyExample(t)
	if err := os.Rename("node/var/lib/kubelet", "copy"); err != nil {
		t.Fatal(err)
	}
	for _, command := range []string{"verify", "fix", "fix -o json"} {
		says(t, command+" copy", exitUndecided, "unknown whether they fit the machine")
	}
	setContent(t, "copy/config.yaml", strings.Replace(contentOf(t, "copy/config.yaml"), "cpuManagerPolicy: static", "cpuManagerPolicy: none", 1))
	says(t, "fix copy", exitBad, "cpuManagerPolicy")
}

func TestSlipsInAnEdit(t *testing.T) {
	const source = "cpu/1.29/static-3pods"
	for _, slip := range [][2]string{{`,"entries"`, `"entries"`}, {`"entries":`, `"entries"`}, {`"entries"`, `entries"`}, {`},"`, `}"`}} {
		if code, out, errs := runCkpt("verify", editedCopy(t, source, slip[0], slip[1])); code != exitBad || strings.Contains(out, "***") || errs != "" {
			t.Errorf("with %s: exit code %d, want 1 and nothing masked:\n%s%s", slip[1], code, out, errs)
		}
	}
	for _, slip := range [][2]string{{`},"`, `,"`}, {`}},`, `},`}} {
		file := editedCopy(t, source, slip[0], slip[1])
		if _, out, _ := runCkpt("verify", file); strings.Contains(out, "truncated") || !strings.Contains(out, "run: ckpt fix "+file) {
			t.Errorf("without a brace: want a repair, and no word of truncation:\n%s", out)
		}
		says(t, "fix --yes "+file, exitGood)
		if contentOf(t, file) != contentOf(t, editedCopy(t, source)) {
			t.Errorf("%s is not the original again", file)
		}
	}
	says(t, "verify "+editedCopy(t, source, `}},`, `},`, "sidecar", "renamed"), exitBad, "is not valid JSON", "still open")
}
