package command

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// editedCopy writes a real kubelet's file into a new directory, after replacing the first match of each old text by the
// text that follows it in pairs.
func editedCopy(t *testing.T, source string, pairs ...string) (file string) {
	t.Helper()
	text := contentOf(t, "../../../testdata/kubelets/"+source+".json")
	for pair := range slices.Chunk(pairs, 2) {
		if !strings.Contains(text, pair[0]) {
			t.Fatalf("%s does not contain %s", source, pair[0])
		}
		text = strings.Replace(text, pair[0], pair[1], 1)
	}
	kind, _, _ := strings.Cut(source, "/")
	i := slices.IndexFunc(kubelet.Files(), func(f kubelet.File) bool { return string(f.Kind) == kind })
	file = filepath.Join(t.TempDir(), filepath.Base(kubelet.Files()[i].Name))
	setContent(t, file, text)
	return file
}

func contentOf(t *testing.T, file string) string {
	t.Helper()
	blob, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(blob)
}

func setContent(t *testing.T, file, text string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func setModTime(t *testing.T, path string, at time.Time) {
	if err := os.Chtimes(path, at, at); err != nil {
		t.Fatal(err)
	}
}

func TestResealKeepsTheEdit(t *testing.T) {
	for _, test := range effort.Few(1, []struct {
		source, old, edited string
		copies              int
	}{
		{"cpu/1.29/static-3pods", "sidecar", "renamed", 1},
		{"cpu/1.37/static-3pods", "sidecar", "renamed", 2},
		{"cpu/1.37/static-3pods", `\"sidecar`, `\"renamed`, 2},
		{"memory/1.37/static-1numa-1pod", `"app`, `"renamed`, 2},
		{"memory/1.37/static-1numa-1pod", `\"app`, `\"renamed`, 2},
		{"device/1.29/2resources-numa", `"ContainerName":"`, `"ContainerName":"renamed`, 1},
		{"dra/1.35/2claims", "claim-1", "renamed", 1},
		{"allocated/1.35/2pods", `\"app`, `\"renamed`, 1},
	}) {
		file := editedCopy(t, test.source, test.old, test.edited)
		edited := contentOf(t, file)
		if _, answer, _ := run(0, nil, "verify", file); !strings.Contains(answer, "run: ckpt fix --reseal "+file+"\n") {
			t.Errorf("%s: verify does not mention --reseal:\n%s", test.source, answer)
		}
		says(t, "fix --reseal --yes "+file, exitGood, "backup")
		says(t, "verify "+file, exitGood, "is valid")
		if got := strings.Count(contentOf(t, file), "renamed"); got != test.copies {
			t.Errorf("%s: the file has the edit %d times, want %d", test.source, got, test.copies)
		}
		says(t, "fix --reseal --yes "+file, exitGood, "nothing to fix")
		says(t, "fix --undo --yes "+file, exitGood)
		if contentOf(t, file) != edited {
			t.Errorf("%s: the undo did not bring back the edited file", test.source)
		}
	}
}

func TestResealKeepsWhatOnlyTheNewerHalfHas(t *testing.T) {
	file := editedCopy(t, "cpu/1.37/static-pod-level-only+PLRM", "4-15", "4-19")
	says(t, "fix --reseal --yes "+file, exitGood)
	if text := contentOf(t, file); strings.Count(text, "4-19") != 2 || !strings.Contains(text, `\"2-3\"`) {
		t.Errorf("want the edit in both halves, and the pod-level CPUs 2-3: %s", text)
	}
}

func TestResealRefuses(t *testing.T) {
	for why, file := range effort.FewOf(2, map[string]string{
		"knows only none and static": editedCopy(t, "cpu/1.37/static-3pods", "static", "Static"),
		"CPU 15 is in no cpuset":     editedCopy(t, "cpu/1.37/static-3pods", "13-15", "13-14"),
		"no checksum shows which":    editedCopy(t, "cpu/1.37/static-3pods", "1663840581", "0", `\"sidecar`, `\"proxy`),
		"have different edits":       editedCopy(t, "cpu/1.37/static-3pods", "sidecar", "a", "sidecar", "b"),
		"does not add up":            editedCopy(t, "memory/1.29/static-1numa-1pod", `"size":`, `"size":1`),
		"assigned to both":           editedCopy(t, "cpu/1.29/static-3pods", "8,10,12", "2,8,10,12"),
		"CPU 10 is unassigned":       editedCopy(t, "cpu/1.29/static-3pods", "8,10,12", "8,12"),
		`knows the field "entrys"`:   editedCopy(t, "cpu/1.29/static-3pods", "entries", "entrys"),
		"has more data":              editedCopy(t, "cpu/1.37/static-pod-level+PLRM", `"app"`, `"renamed"`),
		"is not JSON":                editedCopy(t, "cpu/1.29/static-3pods", `"4"`, `"4",`),
	}) {
		before := contentOf(t, file)
		says(t, "fix --reseal --yes --allow-loss "+file, exitBad, "cannot be resealed", why)
		if contentOf(t, file) != before {
			t.Errorf("%s: the file was changed", why)
		}
		if _, answer, _ := run(0, nil, "verify", file); strings.Contains(answer, "--reseal") {
			t.Errorf("%s: verify mentions --reseal:\n%s", why, answer)
		}
	}
	says(t, "fix --reseal --root "+t.TempDir(), exitUsage, "name the file")
	says(t, "fix --reseal "+t.TempDir(), exitUsage, "name the file")
}

func TestResealDoesNotRepeatTheKubeletsAdvice(t *testing.T) {
	for _, source := range []string{"cpu/1.29/static-3pods", "cpu/1.37/static-3pods"} {
		code, answer, _ := runCkpt("fix", "--reseal", "--yes", editedCopy(t, source, "8,10,12", "eight"))
		if code != exitBad || !strings.Contains(answer, `"eight"`) || strings.Contains(answer, "delete") {
			t.Errorf("%s: fix exits with %d and says\n%swant the bad cpuset, and no advice to delete the file", source, code, answer)
		}
	}
}

func TestResealProtectsTheNode(t *testing.T) {
	effort.Long(t)
	const file = " --root n /var/lib/kubelet/cpu_manager_state"
	spoilChecksums := func(n *fakenode.Node) {
		n.Files[fakenode.CPUFile] = regexp.MustCompile(`hecksum":\d+`).ReplaceAll(n.Files[fakenode.CPUFile], []byte(`hecksum":1`))
		n.Write("n")
	}
	t.Run("a harmless edit", func(t *testing.T) {
		n := madeHere(t)
		n.StartContainers()
		n.ReplaceText(fakenode.CPUFile, `{"policyName"`, `{ "policyName"`) // so that a rebuild gives other bytes
		spoilChecksums(n)
		const advice = "sudo ckpt fix --root n --reseal /var/lib/kubelet/cpu_manager_state"
		says(t, "verify"+file, exitBad, advice)
		says(t, "verify --root n", exitBad, advice)
		says(t, "verify --root n --kubelet 1.37", exitBad, advice+" --kubelet 1.37")
		says(t, "fix --reseal --yes"+file, exitGood)
		says(t, "verify --root n", exitGood)
	})
	t.Run("a running pod loses its CPUs", func(t *testing.T) {
		n := madeHere(t)
		n.StartContainers()
		n.EditCPUState(func(s *kubelet.CPUState) {
			for _, cpus := range s.Entries[fakenode.UPFPod] {
				s.DefaultCPUSet = cpulist.Set(s.DefaultCPUSet + "," + cpus).String()
			}
			delete(s.Entries, fakenode.UPFPod)
		})
		spoilChecksums(n)
		says(t, "fix --reseal --yes"+file, exitBad, "prod/upf-0", "--allow-loss", nothingChanged)
		says(t, "fix --reseal --yes --allow-loss"+file, exitGood, "prod/upf-0", "Done: wrote")
	})
	t.Run("a running pod gets other CPUs", func(t *testing.T) {
		n := madeHere(t)
		n.StartContainers()
		n.EditCPUState(func(s *kubelet.CPUState) {
			for container, cpus := range s.Entries[fakenode.UPFPod] {
				old, free := cpulist.Set(cpus), cpulist.Of(s.DefaultCPUSet)
				moved := cpuset.New(free[len(free)-old.Size():]...)
				s.DefaultCPUSet = cpuset.New(free...).Difference(moved).Union(old).String()
				s.Entries[fakenode.UPFPod][container] = moved.String()
			}
		})
		spoilChecksums(n)
		says(t, "fix --reseal --yes"+file, exitBad, "prod/upf-0", "--allow-loss", nothingChanged)
	})
	t.Run("nothing shows which pods have devices", func(t *testing.T) {
		n := madeHere(t)
		n.StartContainers()
		n.Files[fakenode.DeviceFile] = []byte(`{"Data":{"PodDeviceEntries":null,"RegisteredDevices":{}},"Checksum":1}`)
		n.Write("n")
		const reseal = "fix --reseal --yes --root n /var/lib/kubelet/" + fakenode.DeviceFile
		says(t, reseal, exitBad, "may lose their devices", "--allow-loss", nothingChanged)
		says(t, reseal+" --allow-loss", exitGood, "Done: wrote")
	})
	t.Run("two files are edited", func(t *testing.T) {
		n := madeHere(t)
		n.StartContainers()
		n.ReplaceText(fakenode.MemoryFile, `"checksum":`, `"checksum":1`)
		spoilChecksums(n)
		says(t, "fix --reseal --yes /var/lib/kubelet/memory_manager_state"+file, exitGood)
		says(t, "verify --root n", exitGood)
	})
	t.Run("another file stops the kubelet", func(t *testing.T) {
		n := madeHere(t)
		n.StartContainers()
		n.Files[fakenode.MemoryFile] = []byte{}
		spoilChecksums(n)
		says(t, "fix --reseal --yes"+file, exitGood, "will not start, because memory_manager_state is empty")
	})
	t.Run("the machine lacks a CPU", func(t *testing.T) {
		n := madeHere(t)
		n.EditCPUState(func(s *kubelet.CPUState) { s.DefaultCPUSet += ",99" })
		spoilChecksums(n)
		says(t, "fix --reseal --yes --allow-loss"+file, exitBad, "will not start", nothingChanged)
	})
}
