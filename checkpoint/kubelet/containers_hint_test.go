package kubelet

import (
	"bytes"
	"os"
	"slices"
	"testing"
)

// A file that lists containers by ID gets the advice to pass the node's containers only if that may change the answer.
func TestNeedsContainersOnlyIfTheyMayHelp(t *testing.T) {
	intact, err := os.ReadFile("../../testdata/kubelets/cpu/1.13/v1-static-6ctr.json")
	if err != nil {
		t.Fatal(err)
	}
	corrupt := bytes.Replace(intact, []byte(`"static"`), []byte(`"statik"`), 1)
	for _, c := range []struct {
		title, release string
		blob           []byte
		wantState      State
		wantAdvice     bool
	}{
		{"intact, and the kubelet reads the version", "1.35", intact, StateOK, true},
		{"corrupt, and the kubelet reads the version", "1.35", corrupt, StateCorrupt, false},
		{"intact, and the kubelet does not read the version", "1.37", intact, StateOther, false},
		{"corrupt, and the kubelet does not read the version", "1.37", corrupt, StateOther, false},
	} {
		v := Judge(c.blob, Options{Kind: CPU, Releases: []string{c.release}})
		hasAdvice := slices.ContainsFunc(v.Findings, func(f Finding) bool { return f.Code == "needs-containers" })
		if v.State != c.wantState || hasAdvice != c.wantAdvice {
			t.Errorf("%s: the state is %s, and the findings are %v", c.title, v.State, v.Findings)
		}
	}
}
