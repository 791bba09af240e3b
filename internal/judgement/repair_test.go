package judgement

import (
	"bytes"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
)

func written(t *testing.T, name string) []byte {
	t.Helper()
	blob, err := os.ReadFile(filepath.Join("../../testdata/kubelets", name))
	if err != nil {
		t.Fatal(err)
	}
	return blob
}

func replacing(old, new string) func([]byte) []byte {
	return func(b []byte) []byte { return bytes.Replace(b, []byte(old), []byte(new), 1) }
}

// Each sort of damage is undone byte for byte, of a file of which nothing else is known.
func TestFixRestores(t *testing.T) {
	const uid = "922acc1f-d886-5cc8-b44f-9ca08bae216a"
	for _, tt := range []struct {
		name, golden string
		damage       func([]byte) []byte
	}{
		{"cpuset", "cpu/1.29/static-1pod-1ctr.json", replacing(`"app":"2-3"`, `"app":"2-4"`)},
		{"policy", "cpu/1.29/static-3pods.json", replacing("static", "none")},
		{"sum", "dra/1.35/2claims.json", replacing("4136828286", "4136828287")},
		{"name", "cpu/1.29/static-1pod-1ctr.json", replacing("922acc1f", "922ACC1F")},
		{"field", "cpu/1.29/static-1pod-1ctr.json", replacing("defaultCpuSet", "defaultCpuSex")},
		{"entry added", "cpu/1.29/static-1pod-1ctr.json", replacing(`"entries":{`, `"entries":{"11111111-d886-5cc8-b44f-9ca08bae216a":{"x":"4"},`)},
		{"container added", "cpu/1.29/static-1pod-1ctr.json", replacing(`"app":"2-3"`, `"app":"2-3","b":"4"`)},
		{"added, data half", "cpu/1.37/static-3pods.json", replacing(`\"entries\":{`, `\"entries\":{\"11111111-d886-5cc8-b44f-9ca08bae216a\":{\"x\":\"4\"},`)},
		{"both halves", "cpu/1.37/static-3pods.json", func(b []byte) []byte { return bytes.ReplaceAll(b, []byte("8,10,12"), []byte("8,10,14")) }},
		{"data half", "memory/1.37/static-1numa-1pod.json", replacing(`\"Static\"`, `\"None\"`)},
		{"null", "memory/1.29/static-1numa-1pod.json", replacing(`"numaAffinity":[0]`, `"numaAffinity":null`)},
		{"quantity", "allocated/1.29/1pod.json", replacing(`"500m"`, `"600m"`)},
		{"tail", "cpu/1.29/static-1pod-1ctr.json", func(b []byte) []byte { return append(b, b[len(b)-30:]...) }},
		{"NUL bytes behind", "memory/1.29/static-1numa-1pod.json", func(b []byte) []byte { return append(b, make([]byte, 4096)...) }},
		{"byte order mark", "device/1.29/2resources-numa.json", func(b []byte) []byte { return append([]byte("\xef\xbb\xbf"), b...) }},
		{"comma", "cpu/1.29/static-1pod-1ctr.json", replacing("}}", "},}")},
		{"comment", "cpu/1.29/static-1pod-1ctr.json", replacing(`"entries"`, "/* mine */\"entries\"")},
		{"line break", "cpu/1.29/static-1pod-1ctr.json", replacing(uid, uid[:10]+"\n"+uid[10:])},
		{"quotation mark", "memory/1.29/static-1numa-1pod.json", replacing(`policyName"`, "policyName")},
		{"the copy for older kubelets", "cpu/1.37/static-3pods.json", func(b []byte) []byte {
			return bytes.Replace(b, []byte(`"8,10,12"`), []byte(`"8,10,13"`), 1) // the newer copy has escaped quotes
		}},
		{"last bracket", "device/1.29/2resources-numa.json", func(b []byte) []byte { return b[:len(b)-1] }},
	} {
		old := written(t, tt.golden)
		if c := fixOf(t, "file", tt.damage(bytes.Clone(old)), nil); c == nil || !bytes.Equal(c.New, old) {
			t.Errorf("%s: got %+v, want the original file back", tt.name, c)
		}
	}
}

// What is not known for certain is left alone.
func TestFixRefuses(t *testing.T) {
	const one, pods = "cpu/1.29/static-1pod-1ctr.json", "cpu/1.37/static-pod-level+PLRM.json"
	for _, tt := range []struct {
		name, golden string
		damage       func([]byte) []byte
		releases     []string
	}{
		{"good", one, bytes.Clone, nil},
		{"truncated", one, func(b []byte) []byte { return b[:80] }, nil},
		{"possibly cut between the halves", one, func(b []byte) []byte { return b[:len(b)-1] }, nil},
		{"empty", one, func([]byte) []byte { return []byte{} }, nil},
		{"two edits", one, func(b []byte) []byte {
			return replacing("app", "xyzzyplugh")(replacing("922acc1f-d886", "11111111-2222")(b))
		}, nil},
		{"the half with pod-level CPUs truncated", pods, func(b []byte) []byte { return b[:490] }, nil},
		{"an original whose totals are wrong", "memory/1.37/static-2numa-hugepages.json", replacing(`\"Static\"`, `\"None\"`), nil},
		{"pod-level CPUs that 1.35 does not know", pods, bytes.Clone, []string{"1.35"}},
	} {
		if c := fixOf(t, path.Dir(path.Dir(tt.golden))+"_manager_state", tt.damage(written(t, tt.golden)), tt.releases); c != nil {
			t.Errorf("%s: got %q, want no change", tt.name, c.What())
		}
	}
}

// fixOf returns what ckpt fix writes for a file, or nil.
func fixOf(t *testing.T, name string, blob []byte, releases []string) *remedy.Change {
	search := func(blob []byte, o kubelet.Options) []kubelet.Explanation {
		return kubelet.Diagnose(t.Context(), blob, kubelet.DiagnoseOptions{Options: o})
	}
	f := Of(blob, Question{Name: name, Options: kubelet.Options{Releases: releases}, Search: search})
	if f.Fix.Steps == nil {
		return nil
	}
	return &f.Fix
}

// Kubelet 1.38 reads its pods from podList, so a pod that is removed from entries must leave podList too.
func TestResealWithPodList(t *testing.T) {
	original := written(t, "allocated/1.38/2pods.json")
	findNothing := func([]byte, kubelet.Options) []kubelet.Explanation { return nil }
	q := Question{Name: "allocated_pods_state", Options: kubelet.Options{Releases: []string{"1.38"}}, Search: findNothing}

	withOnePod := regexp.MustCompile(`34d71b70.*922acc1f`).ReplaceAll(original, []byte("922acc1f"))
	reseal := Of(withOnePod, q).Reseal
	if reseal.Steps == nil {
		t.Fatalf("the removal of a pod is refused: %+v", reseal.Refusal)
	}
	if pods := Of(reseal.New, q).Verdict.Kubelets[0].State().(*kubelet.AllocatedState).Pods; len(pods) != 1 {
		t.Errorf("kubelet 1.38 reads %d pods, want 1", len(pods))
	}
	if reseal := Of(replacing("500m", "400m")(original), q).Reseal; reseal.Refusal == nil {
		t.Errorf("a changed request is resealed, although podList has the old one")
	}
}
