package kubelet

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// byteGoldens are files of all kinds and formats, with names that Kubernetes accepts.
var byteGoldens = []string{
	"cpu/1.29/static-1pod-1ctr.json", "cpu/1.29/static-3pods.json",
	"cpu/1.36/static-pod-level+PLRM.json", "cpu/1.37/static-3pods.json", "cpu/1.37/static-pod-level-baselines+PLRM+EXCL.json",
	"cpu/1.13/v1-static-6ctr.json",
	"memory/1.29/static-1numa-1pod.json", "memory/1.29/static-2numa-hugepages.json", "memory/1.29/static-cross-numa.json",
	"memory/1.36/static-pod-level+PLRM.json", "memory/1.37/static-2numa-hugepages.json",
	"device/1.29/2resources-numa.json",
	"dra/1.29/2claims.json", "dra/1.30/2claims.json", "dra/1.35/2claims.json",
	"allocated/1.29/2pods.json", "allocated/1.32/2pods.json", "allocated/1.35/2pods.json",
}

// placeOf returns the innermost value or name of a file that byte i is in.
func placeOf(blob []byte, i int) (path, value string, key, ok bool) {
	k := kindNamed(Judge(blob, Options{}).Kind)
	if k == nil {
		return
	}
	v := knownFiles{k}.Read(blob)[0]
	t := jsontree.Parse(blob, v.Type)
	if data := t.Top().Part(v.Data); v.Data != "" && data != nil && data.From < i && i < data.To {
		i = len(jsontree.Unquote(blob[data.From+1 : i]))
		t = jsontree.Parse([]byte(data.Value), v.Within[0])
		t.Top().Name = v.Data
	}
	for _, n := range t.Nodes { // the innermost comes last
		if n.Start < i && i < n.NameEnd-1 {
			path, value, key, ok = n.Path(), n.Name, true, true
			if n.Unknown || !n.Key {
				value = jsontree.Unquote(t.Text[n.Start+1 : n.NameEnd-1])
			}
		}
		from, to := n.From, n.To
		if n.Kind == '"' {
			from, to = from+1, to-1
		}
		if from <= i && i < to && len(n.Parts) == 0 && n.Kind != '{' && n.Kind != '[' {
			path, value, key, ok = n.Path(), n.Value, false, true
		}
	}
	return
}

// TestDiagnoseBytes changes single bytes of values and names so that the file
// still decodes, and asks for them back.
func TestDiagnoseBytes(t *testing.T) {
	n := effort.Times(3)
	all, found, first := 0, 0, 0
	for _, name := range byteGoldens {
		old := goldenByFile(t, name).read(t)
		r := rand.New(rand.NewPCG(1, uint64(len(old))))
		edits, paths, olds, wrong := 0, 0, 0, []string{}
		var took time.Duration
		for tries := 0; edits < n && tries < 100*n; tries++ {
			i := r.IntN(len(old))
			blob := bytes.Clone(old)
			if blob[i] = byte(r.IntN(256)); blob[i] == old[i] {
				continue
			}
			if v := Judge(blob, Options{}); v.State != StateCorrupt {
				continue
			}
			path, was, key, ok := placeOf(old, i)
			if !ok {
				continue
			}
			edits++
			now, _, _, _ := placeOf(blob, i)
			start := time.Now()
			got := Diagnose(context.Background(), blob, DiagnoseOptions{})
			took += time.Since(start)
			// A name stands in the file as it is now, and so does its path.
			right := func(e Explanation) bool {
				return e.Path == path || e.Path == now || e.Kind == KindByte && e.Offset == int64(i) || key && e.Kind == KindKey && e.Old == was ||
					e.Old == "["+was+"]" && e.Path == path[:max(strings.LastIndexByte(path, '['), 0)] // the only element of a list
			}
			for _, e := range got {
				if right(e) && e.Kind != KindUnknown {
					paths++
					break
				}
			}
			if len(got) > 0 && right(got[0]) && (got[0].Old == was || got[0].Old == "["+was+"]" || strings.Contains(path, "AllocResp") || got[0].Kind == KindByte && got[0].Old == string(old[i])) {
				olds++
			} else {
				if len(got) > 0 && got[0].Confidence == Certain && got[0].Kind != KindUnknown && !right(got[0]) {
					t.Errorf("%s: byte %d from %q to %q: certain, and wrong: %+v", name, i, old[i], blob[i], got[0])
				}
				wrong = append(wrong, fmt.Sprintf("byte %d %s from %q to %q (was %q): %+v", i, path, old[i], blob[i], was, got))
			}
		}
		if edits == 0 {
			t.Errorf("%s: no edit was made", name)
		}
		all, found, first = all+edits, found+paths, first+olds
		t.Logf("%-60s %4d edits, path found %6.2f %%, old value first %6.2f %%, %v each", name, edits, percent(paths, edits), percent(olds, edits), (took / time.Duration(max(edits, 1))).Round(time.Microsecond))
		for i, w := range wrong {
			if i < 3 {
				t.Logf("  %.700s", w)
			}
		}
	}
	t.Logf("all: %d edits, path found %.3f %%, old value first %.3f %%", all, percent(found, all), percent(first, all))
	if percent(found, all) < 99.5 || percent(first, all) < 99.5 {
		t.Errorf("of %d edits, the path of %.2f %% was found, and the old value of %.2f %% stood first", all, percent(found, all), percent(first, all))
	}
}

// encoding/json also decodes a list of numbers into a []byte. The diagnosis then has no base64 text to correct.
func TestDiagnoseBytesWrittenAsNumbers(t *testing.T) {
	intact := goldenByFile(t, "device/1.29/2resources-numa.json").read(t)
	response := Judge(intact, Options{}).Content.(*DeviceState).PodDeviceEntries[0].AllocResp
	asBase64 := `"` + base64.StdEncoding.EncodeToString(response) + `"`
	for _, damagedIndex := range []int{0, 10, len(response) - 1} {
		damaged := bytes.Clone(response)
		damaged[damagedIndex] ^= 1
		asNumbers := strings.ReplaceAll(fmt.Sprint(damaged), " ", ",")
		blob := bytes.Replace(intact, []byte(asBase64), []byte(asNumbers), 1)
		if state := Judge(blob, Options{}).State; state != StateCorrupt {
			t.Fatalf("byte %d: the file is %s, want it corrupt", damagedIndex, state)
		}
		got := Diagnose(t.Context(), blob, DiagnoseOptions{})
		if len(got) == 0 || got[0].Was != nil {
			t.Errorf("byte %d: got %+v, want an explanation without an original", damagedIndex, got)
		}
	}
}

func percent(n, of int) float64 {
	if of == 0 {
		return 0
	}
	return 100 * float64(n) / float64(of)
}
