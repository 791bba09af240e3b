package command

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// setAge sets how long ago the CPU and memory files of a node were written.
func setAge(t *testing.T, root string, age time.Duration) {
	for _, file := range []string{fakenode.CPUFile, fakenode.MemoryFile} {
		setModTime(t, root+"/var/lib/kubelet/"+file, time.Now().Add(-age))
	}
}

// impactOf runs ckpt fix, and returns the field impact of its JSON.
func impactOf(t *testing.T, fix string) string {
	t.Helper()
	_, out, errs := runCkpt(strings.Fields(fix + " -o json")...)
	var result struct{ Impact []string }
	if err := json.Unmarshal([]byte(out), &result); err != nil {
		t.Fatalf("ckpt %s prints %s%s, want JSON", fix, out, errs)
	}
	return strings.Join(result.Impact, "\n")
}

func TestRisksOfAnEditDoNotDependOnItsAge(t *testing.T) {
	for title, edit := range map[string]func(*kubelet.CPUState){
		"other CPUs": func(s *kubelet.CPUState) { s.Entries[dbUID]["app"], s.DefaultCPUSet = "2,4", "0-1,3,5-15" },
		"a new entry": func(s *kubelet.CPUState) {
			s.Entries[webUID], s.DefaultCPUSet = map[string]string{"app": "4"}, "0-1,5-15"
		},
	} {
		n := newPodNode(t, podNeeds{pinned: true})
		n.EditCPUState(edit)
		n.ReplaceText(fakenode.CPUFile, `"checksum":`, `"checksum":1`)
		root := n.write(false)[1]
		reseal := "fix --dry-run --reseal --allow-loss --root " + root + " " + namedCPUFile
		setAge(t, root, 0)
		atOnce := impactOf(t, reseal)
		setAge(t, root, time.Hour)
		if later := impactOf(t, reseal); later != atOnce || later == "" || strings.Contains(later, "exclusive to") {
			t.Errorf("%s: the impact is\n%s\nand an hour later\n%s\nwant the same risks", title, atOnce, later)
		}
	}
}

func TestAbandonedResealIsRepeatedAsAReseal(t *testing.T) {
	serviceNode(t, "active running", editOutPod)
	putScript(t, "on-stop", ": >"+dir+fakenode.DeviceFile)
	putScript(t, "on-start", `printf 'LoadState=loaded\nActiveState=failed\nSubState=failed\n' >state`)
	putScript(t, "journalctl", "#!/bin/sh\necho 'Error: checkpoint is corrupted'")
	_, said := runWithInput("", "fix", "--yes", "--reseal", "--allow-loss", "--root", "host", namedCPUFile)
	commands := regexp.MustCompile(`ckpt fix.*`).FindAllString(said, -1)
	if want := "ckpt fix --allow-loss --reseal --root host " + namedCPUFile; len(commands) != 1 || commands[0] != want {
		t.Errorf("fix says\n%swant no other repair than %q", said, want)
	}
}

// On this real node, the memory file makes the kubelet reject a pod.
func TestNarrowFixNamesTheRiskFromAnotherFile(t *testing.T) {
	const rejection = "init-1c-78946c5668-dwxlv will be rejected"
	for _, c := range effort.Few(2, []struct {
		title, scope string
		isLost       bool
	}{
		{"restored", namedCPUFile, false},
		{"rebuilt", namedCPUFile, true},
		{"two files", namedCPUFile + " /var/lib/kubelet/" + fakenode.AllocatedFile, false},
		{"one manager", "--only cpu", false},
	}) {
		t.Run(c.title, func(t *testing.T) {
			o := trialOperator(t, "../../../testdata/trials/5055-066-1", true)
			if c.isLost {
				o.Files[fakenode.CPUFile] = make([]byte, 200)
			}
			o.inTree(false, func(root string) {
				fix := "fix --yes --root " + root + " " + c.scope + " " + strings.Join(o.question, " ")
				for _, run := range []string{"first", "second"} {
					if impact := impactOf(t, fix+" --dry-run"); !strings.Contains(impact, rejection) {
						t.Errorf("before the %s run, the JSON has the impact %q, want %q", run, impact, rejection)
					}
					code, out, errs := runCkpt(strings.Fields(fix)...)
					if code, _, notes := runCkpt(strings.Fields(fix + " -o json")...); code != exitBad || !strings.Contains(notes, "Do not start") {
						t.Errorf("with JSON, fix exits with %d and notes %q, want 1 and the warning", code, notes)
					}
					endsWithWarning := regexp.MustCompile(`\nDo not start the kubelet yet.*\n$`).MatchString(out)
					if code != exitBad || strings.Count(out+errs, rejection) != 1 || !endsWithWarning {
						t.Errorf("the %s run exits with %d, want 1, the rejection once, and a last warning:\n%s%s", run, code, out, errs)
					}
				}
			})
		})
	}
}

func TestNamedFixNamesAnotherFileThatStopsTheKubelet(t *testing.T) {
	damagedNode(t, "inactive dead", func(n *fakenode.Node) { addBrace(n, fakenode.MemoryFile) })
	const fix = "fix --yes --root host "
	if impact := impactOf(t, fix+namedCPUFile); !strings.Contains(impact, fakenode.MemoryFile) {
		t.Errorf("the impact is %q, want the other damaged file", impact)
	}
	if impact := impactOf(t, fix+"/var/lib/kubelet/"+fakenode.MemoryFile); impact != "" {
		t.Errorf("after both repairs, the impact is %q, want none", impact)
	}
	saysNot(t, fix+namedCPUFile, "Do not start")
}
