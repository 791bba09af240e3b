package remedy_test

import (
	"bytes"
	"regexp"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/edits"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

func singleFile(name, content string) *remedy.SingleFile {
	return remedy.NewSingleFile([]byte(content), kubelet.Options{FileName: name}, edits.File{Kind: kubelet.KindOfName(name)})
}

// replaced returns a kubelet's file in which the first match of a pattern is replaced.
func replaced(t *testing.T, path, pattern, with string) string {
	t.Helper()
	content := string(written(t, path))
	at := regexp.MustCompile(pattern).FindStringIndex(content)
	if at == nil {
		t.Fatalf("%s has no %s", path, pattern)
	}
	return content[:at[0]] + with + content[at[1]:]
}

func TestResealNamesTheEdit(t *testing.T) {
	const oldCPUs, wholePods = "cpu/1.29/static-3pods.json", "allocated/1.38/2pods.json"
	renamed := replaced(t, oldCPUs, "sidecar", "proxy")
	for _, tt := range []struct {
		name, file, content string
		original            []byte
		says                string // "": the file needs no step
	}{
		{name: "intact", file: cpu, content: string(written(t, oldCPUs))},
		{name: "the original is known", file: cpu, content: renamed, original: written(t, oldCPUs), says: "proxy"},
		{name: "the original is unknown", file: cpu, content: renamed, says: "compare the two with ckpt diff"},
		{name: "saved with a byte order mark", file: cpu, content: "\ufeff" + string(written(t, oldCPUs)), says: "save the file as plain UTF-8"},
		{name: "the older copy of a memory file", file: memory, says: "make the same edit in the copy for newer kubelets",
			content: replaced(t, "memory/1.37/static-1numa-1pod.json", `"app"`, `"proxy"`)},
		{name: "the newer copy of a memory file", file: memory, says: "proxy",
			content: replaced(t, "memory/1.37/static-1numa-1pod.json", `\\"app\\"`, `\"proxy\"`)},
		{name: "a pod removed from the readable entries", file: allocated, says: "remove the same pods from the field podList",
			content: replaced(t, wholePods, `\\"`+main+`\\":\{.*?null\},`, "")},
		{name: "only the checksum of whole pods", file: allocated, says: "reseal: keep the content",
			content: replaced(t, wholePods, `"checksum":\d+`, `"checksum":1`)},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := singleFile(tt.file, tt.content)
			f.Original = tt.original
			if refusal := f.Reseal(true); refusal != nil {
				t.Fatalf("refused: %+v", refusal)
			}
			if text := textOf(f.Change); !strings.Contains(text, tt.says) || (text == "") != (tt.says == "") {
				t.Errorf("want %q in:\n%s", tt.says, text)
			}
			if v := kubelet.Judge(f.New, kubelet.Options{FileName: tt.file}); !format.AllMatch(v.Checksums) {
				t.Errorf("the result has the checksums %+v, want all to match", v.Checksums)
			}
		})
	}
}

func TestResealRefusals(t *testing.T) {
	const oldMemory = "memory/1.29/static-1numa-1pod.json"
	for _, tt := range []struct{ name, file, content, cause string }{
		{"too large", cpu, strings.Repeat(" ", 4<<20+1), "larger than 4 MiB"},
		{"empty", cpu, "", "empty"},
		{"another manager's file", cpu, replaced(t, oldMemory, `"app"`, `"proxy"`), "does not have the structure"},
		{"no fields", devices, "{}", "none of the kubelet's fields"},
		{"a NUMA node is null", memory, replaced(t, oldMemory, `"machineState":\{`, `"machineState":{"1":null,`), "does not add up"},
		{"a table is null", memory, replaced(t, oldMemory, `"memory":\{.*?\}`, `"memory":null`), "does not add up"},
		{"a request in the readable entries", allocated, replaced(t, "allocated/1.38/2pods.json", `500m`, `600m`), "would ignore the edit"},
	} {
		f := singleFile(tt.file, tt.content)
		if refusal := f.Reseal(true); refusal == nil || !strings.Contains(refusal.Cause, tt.cause) || !bytes.Equal(f.New, f.Old) {
			t.Errorf("%s: got the refusal %+v, want the cause %q and an unchanged file", tt.name, refusal, tt.cause)
		}
	}
}

// A file with too many values is not decoded, so ckpt cannot blame the edit.
func TestResealRefusesTooManyValues(t *testing.T) {
	effort.Long(t)
	ids := strings.Repeat(`"a",`, 200_000)
	f := singleFile(devices, `{"Data":{"PodDeviceEntries":null,"RegisteredDevices":{"example.com/gpu":[`+ids+`"b"]}},"Checksum":1}`)
	if refusal := f.Reseal(true); refusal == nil || !strings.Contains(refusal.Cause, "more than 200000") || refusal.WayOut != nil {
		t.Errorf("got the refusal %+v, want one that names the limit, and does not ask to correct the edit", refusal)
	}
}

func TestRestorationListsChangedValues(t *testing.T) {
	for _, tt := range []struct {
		old, new string
		changes  int
	}{
		{"8,10,12", "8,10,13", 1},
		{":", ";", 0}, // nothing can be compared with a file that does not decode
	} {
		f := singleFile(cpu, replaced(t, "cpu/1.29/static-3pods.json", tt.old, tt.new))
		f.Restore(kubelet.Diagnose(t.Context(), f.Old, kubelet.DiagnoseOptions{Options: kubelet.Options{FileName: cpu}}))
		if len(f.Steps) != 1 || len(f.Steps[0].Changes) != tt.changes {
			t.Errorf("%s became %s: got the steps %+v, want one with %d changed values", tt.old, tt.new, f.Steps, tt.changes)
		}
	}
}

func TestConversionNamesOnlyPodsThatLoseData(t *testing.T) {
	f := singleFile(cpu, string(written(t, "cpu/1.37/static-pod-level+PLRM.json")))
	refusal := f.Convert("1.35", nil)
	if refusal == nil || !strings.Contains(refusal.Cause, worker) || strings.Contains(refusal.Cause, main) {
		t.Errorf("got the refusal %+v, want one that names only the pods with pod-level CPUs", refusal)
	}
}

func TestConversionLeavesUnknownFieldsAlone(t *testing.T) {
	f := singleFile(cpu, replaced(t, "cpu/1.29/static-3pods.json", `\{`, `{"future":1,`))
	if refusal := f.Convert("1.37", nil); refusal != nil || f.Steps != nil {
		t.Errorf("got the refusal %+v and the steps %+v, want neither", refusal, f.Steps)
	}
}
