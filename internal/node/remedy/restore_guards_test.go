package remedy

import (
	"bytes"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// A search can find several contents with the stored checksum, and a long search can find one by accident.
func TestRestorationDoesNotGuess(t *testing.T) {
	candidate := func(cpus string, chance float64) kubelet.Explanation {
		was, err := kubelet.Encode(&kubelet.CPUState{PolicyName: "static", DefaultCPUSet: cpus}, "1.36", nil)
		if err != nil {
			t.Fatal(err)
		}
		return kubelet.Explanation{Confidence: kubelet.Possible, Path: "defaultCpuSet", Was: was, Chance: chance}
	}
	original, rival, accident := candidate("0-7", 1e-6), candidate("0-5", 1e-6), candidate("0-3", 0.002)
	r := restoration{
		damaged: bytes.Replace(original.Was, []byte("0-7"), []byte("0-9"), 1),
		options: kubelet.Options{FileName: "cpu_manager_state"},
	}
	for _, test := range []struct {
		name  string
		found []kubelet.Explanation
		want  []byte
		basis string
	}{
		{"one original", []kubelet.Explanation{original}, original.Was, "a checksum in the file matches"},
		{"two originals", []kubelet.Explanation{original, rival}, nil, ""},
		{"a match that may be an accident", []kubelet.Explanation{accident}, nil, ""},
		{"an original and an accident", []kubelet.Explanation{original, accident}, original.Was, "matches 2 possible files"},
		{"an original without a checksum", []kubelet.Explanation{{Confidence: kubelet.Certain, Was: []byte("{")}}, nil, ""},
	} {
		var got []byte
		if step := r.choose(test.found, func([]byte) bool { return true }); step != nil {
			got = step.newBytes
			if !strings.Contains(step.Basis, test.basis) {
				t.Errorf("%s: the basis is %q, want %q in it", test.name, step.Basis, test.basis)
			}
		}
		if !bytes.Equal(got, test.want) {
			t.Errorf("%s: restored %q, want %q", test.name, got, test.want)
		}
	}
}
