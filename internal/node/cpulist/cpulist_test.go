package cpulist

import (
	"slices"
	"testing"

	"k8s.io/utils/cpuset"
)

func TestLimits(t *testing.T) {
	const largest = "9223372036854775807"
	for text, want := range map[string]int{"0-7": 8, "0-8": 0, "0-7,0-7": 8, "0-999999999": 0, "0-" + largest: 0} {
		if got, _ := Parse(text, 8); len(got) != want {
			t.Errorf("Parse(%q, 8) has %d CPUs, want %d", text, len(got), want)
		}
	}
	if got := Of(largest + "," + largest); len(got) > 1 {
		t.Errorf("the largest number twice gives %d CPUs, want at most one", len(got))
	}
	if _, err := ParseSet("16384"); err == nil {
		t.Error("ParseSet accepts CPU 16384, want an error")
	}
	if !Contains("0-999999999", 5) {
		t.Error("CPU 5 is not in 0-999999999, want it there")
	}
}

// The kubelet's parser is the oracle for every set that is small enough to ask it.
func FuzzParseSet(f *testing.F) {
	for _, seed := range []string{"", "0", "0-3,8", "8,0-3,2-5", "3-1", "1,", "-1", "1--2", "+1", " 1", "1-2-3"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, err := ParseSet(text)
		if _, syntax := ParseRanges(text); syntax == nil && err != nil {
			return // too large
		}
		if err != nil && len(text) > 8 {
			return // the oracle may expand a huge range before it meets the fault
		}
		want, wantErr := cpuset.Parse(text)
		if (err == nil) != (wantErr == nil) {
			t.Fatalf("ParseSet(%q): error %v, want %v", text, err, wantErr)
		}
		if err == nil && (!slices.Equal(got.List(), want.List()) || Of(text).String() != want.String()) {
			t.Errorf("%q is read as %v and written as %q, want %v", text, got, Of(text), want)
		}
	})
}
