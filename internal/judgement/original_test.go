package judgement

import (
	"bytes"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// namesFor returns the kubelet's name for a recorded file, and a name that does not show the file's kind.
func namesFor(golden string) []string {
	files := kubelet.Files()
	i := slices.IndexFunc(files, func(f kubelet.File) bool { return strings.HasPrefix(golden, string(f.Kind)+"/") })
	return []string{path.Base(files[i].Name), "copy"}
}

// In each case, the checksum also matches a file that no kubelet writes.
func TestRestorationHasTheKubeletsSpelling(t *testing.T) {
	for _, tt := range []struct{ golden, intact, damaged string }{
		{"memory/1.29/static-cross-numa.json", `"1":{`, `""1":{`},
		{"memory/1.29/static-1numa-unused.json", `"reserved":0`, `reserved":0`},
		{"memory/1.29/static-1numa-unused.json", `"reserved":0`, "\"\neserved\":0"},
		{"memory/1.37/static-1numa-1pod.json", `"cells":`, `"cells"`},
		{"allocated/1.38/1pod.json", `"version"`, "\"vers\ron\""},
		{"memory/1.29/created-at-start-None.json", `"machineState"`, `machineState"`},
		{"memory/1.37/created-at-start-None.json", `"data":`, `"data"`},
		{"cpu/1.29/created-at-start-none.json", `"defaultCpuSet"`, `"default"puSet"`},
		{"cpu/1.29/created-at-start-none.json", `"defaultCpuSet"`, `"defaultCpuSet""`},
		{"cpu/1.29/created-at-start-none.json", `"checksum"`, ` checksum"`},
		{"cpu/1.36/static-pod-level+PLRM.json", `"2-7"`, `"2-"7"`},
		{"cpu/1.36/static-pod-level+PLRM.json", `"10-11"`, `"10"11"`},
		{"dra/1.29/created-at-start.json", `"v1"`, `v1"`},
		{"dra/1.29/created-at-start.json", `"checksum"`, "\"check\x00um\""},
		{"device/1.29/allocresp-null-empty.json", `"1":[]`, `"1":["]`},
		{"device/1.29/1entry.json", `"DeviceIDs"`, `"Device"Ds"`},
		{"device/1.29/1entry.json", `"CiEK`, `"Ci\EK`},
	} {
		recorded := written(t, tt.golden)
		for _, original := range [][]byte{recorded, replacing("{", `{"vendor":0,`)(recorded)} {
			for _, name := range namesFor(tt.golden) {
				c := fixOf(t, name, replacing(tt.intact, tt.damaged)(original), nil)
				if c == nil {
					t.Errorf("%s in %s (%.20s) is not restored", tt.damaged, name, original)
				} else if !bytes.Equal(c.New, original) {
					t.Errorf("%s in %s:\n got %s\nwant %s", tt.damaged, name, c.New, original)
				}
			}
		}
	}
}

func TestUnknownFieldIsNotGuessed(t *testing.T) {
	recorded := written(t, "cpu/1.29/static-3pods.json")
	for _, start := range []string{`{vendor":"a",`, `{"vendo"":"a",`, `{"vendor":a",`} {
		if c := fixOf(t, "copy", replacing("{", start)(recorded), nil); c != nil {
			t.Errorf("%s is restored as %s", start, c.New)
		}
	}
	if c := fixOf(t, "copy", slices.Concat(recorded[:len(recorded)-1], []byte(`,"vendor:"a"}`)), nil); c != nil {
		t.Errorf("a damaged last field is restored as %s", c.New)
	}
	for _, start := range []string{`{,"vendor":"a",`, `{"vendor""a",`, `{"vendor"::"a",`, `{"vendor":"a"`} {
		want := replacing("{", `{"vendor":"a",`)(recorded)
		if c := fixOf(t, "copy", replacing("{", start)(recorded), nil); c == nil || !bytes.Equal(c.New, want) {
			t.Errorf("%s is not restored to the original", start)
		}
	}
}

// There are two true ambiguities. White space that has replaced a byte may always have been there, beside a byte that was deleted.
// And ["] can come from [] or from [""], which have the same checksum; none of these files has the second list.
func TestRestorationIsTheOriginal(t *testing.T) {
	const punctuation = `{}[],:"\` + " \n"
	all, restored := 0, 0
	for _, golden := range []string{
		"cpu/1.29/created-at-start-none.json", "cpu/1.29/static-3pods.json", "cpu/1.36/static-pod-level+PLRM.json",
		"cpu/1.37/static-pod-level+PLRM.json", "memory/1.29/static-cross-numa.json", "memory/1.36/static-pod-level+PLRM.json",
		"memory/1.37/created-at-start-None.json", "memory/1.37/static-cross-numa.json", "device/1.29/2resources-numa.json",
		"dra/1.29/created-at-start.json", "dra/1.30/2claims.json", "dra/1.37/skip-node-ops.json",
		"allocated/1.29/2pods.json", "allocated/1.32/2pods.json", "allocated/1.37/2pods.json", "allocated/1.38/1pod.json",
	} {
		original := written(t, golden)
		r := rand.New(rand.NewPCG(5, uint64(len(original))))
		for range effort.Cases(30, 3) {
			at, inserted := r.IntN(len(original)), []byte{byte(r.IntN(256))}
			if r.IntN(2) == 0 {
				at += bytes.IndexAny(original[at:], punctuation)
			}
			if r.IntN(2) == 0 {
				inserted[0] = punctuation[r.IntN(len(punctuation))]
			}
			damaged := [][]byte{
				slices.Concat(original[:at], original[at+1:]),
				slices.Concat(original[:at], inserted, original[at:]),
				slices.Concat(original[:at], inserted, original[at+1:]),
			}[r.IntN(3)]

			all++
			name := namesFor(golden)[r.IntN(2)]
			c := fixOf(t, name, damaged, nil)
			if c == nil {
				continue
			}
			restored++
			isSpace := len(bytes.TrimSpace(inserted)) == 0
			keepsSpace := isSpace && bytes.Equal(bytes.ReplaceAll(c.New, inserted, nil), bytes.ReplaceAll(original, inserted, nil))
			if !bytes.Equal(c.New, original) && !keepsSpace {
				t.Errorf("%s as %s, byte %d:\ndamaged %s\n    got %s\n   want %s", golden, name, at, damaged, c.New, original)
			}
		}
	}
	if restored < all*3/4 {
		t.Errorf("only %d of %d files were restored", restored, all)
	}
}
