package fileanswer

import (
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

func TestReaders(t *testing.T) {
	answer := func(release string, o kubelet.Outcome, gates ...string) kubelet.Answer {
		a := kubelet.Answer{Release: release, Verdict: o, Gates: map[string]bool{}}
		for _, name := range gates {
			a.Gates[name] = true
		}
		return a
	}
	lossy := answer("1.35", kubelet.Lossy)
	lossy.Lost = []string{"podEntries.a", "podEntries.b"}
	stops := answer("1.36", kubelet.Accepted)
	stops.Stops = "CPU 5 would be unassigned"
	for _, tt := range []struct {
		name    string
		answers []kubelet.Answer
		want    string
	}{
		{"none", nil, "no kubelet can read it"},
		{"a gap", []kubelet.Answer{answer("1.29", "accepted"), answer("1.30", "refused"), answer("1.31", "accepted"), answer("1.32", "accepted")},
			"kubelets 1.29 and 1.31–1.32 can read it, but 1.30 cannot"},
		{"in part", []kubelet.Answer{answer("1.34", "accepted"), lossy},
			"kubelet 1.34 can read it, but 1.35 would lose a part of it; kubelet 1.35 ignores podEntries in this file"},
		{"read, but not started with", []kubelet.Answer{answer("1.35", "accepted"), stops}, "kubelet 1.35 can read it, but 1.36 cannot"},
		{"a gate that changes nothing", []kubelet.Answer{answer("1.37", "accepted"), answer("1.37", "accepted", "P")},
			"kubelet 1.37 can read it"},
		{"two gates of which one decides", []kubelet.Answer{answer("1.36", "refused"), answer("1.36", "accepted", "P"),
			answer("1.37", "refused"), answer("1.37", "refused", "X"), answer("1.37", "accepted", "P"), answer("1.37", "accepted", "P", "X")},
			"only kubelets 1.36–1.37 with the feature gate P can read it"},
		{"a gate that was asked for", []kubelet.Answer{answer("1.36", "refused", "P"), answer("1.37", "accepted", "P")},
			"kubelet 1.37 can read it, but 1.36 cannot"},
	} {
		r := ReadersOf(tt.answers)
		if got := strings.Join(append([]string{r.whoCanRead()}, r.Losses()...), "; "); got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
}
