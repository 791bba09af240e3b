package report

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// A pod that was recreated keeps its name, so only its UID shows the difference.
func TestDiffOfNodesGroupsChangesByFile(t *testing.T) {
	cpuFile := func(uids ...string) kubelet.Verdict {
		state := &kubelet.CPUState{PolicyName: "static", DefaultCPUSet: "0-1", Entries: map[string]map[string]string{}}
		for _, uid := range uids {
			state.Entries[uid] = map[string]string{"main": "2-3"}
		}
		return kubelet.Verdict{Kind: kubelet.CPU, Content: state}
	}
	for _, tt := range []struct {
		old, now []string
		want     string
	}{
		{[]string{"uid-1"}, []string{"uid-2"}, "pod prod/db-0 was recreated (old UID uid-1; new UID uid-2)"},
		{[]string{"uid-1"}, []string{"uid-2", "uid-3"}, "pod prod/db-0 was recreated more than once (old UID uid-1; new UIDs uid-2 and uid-3)"},
		{[]string{"uid-1", "uid-2"}, []string{"uid-2"}, "pod prod/db-0 had entries under more than one UID, and now has fewer (removed UID uid-1)"},
		{[]string{"uid-1"}, []string{"uid-1", "uid-2"}, "pod prod/db-0 was recreated (new UID uid-2); the file still has the old pod's entry too"},
	} {
		diffs := []Diff{
			DiffOf("a/cpu_manager_state", "b/cpu_manager_state", cpuFile(tt.old...), cpuFile(tt.now...), false),
			DiffOfMissing("a/dra_manager_state", "b/dra_manager_state", false),
		}
		var out strings.Builder
		if err := WriteDiffs(&out, diffs, Options{Pod: func(string) string { return "prod/db-0" }}); err != nil {
			t.Fatal(err)
		}
		want := []string{
			"Differences in the content of cpu_manager_state and dra_manager_state.",
			"",
			"cpu_manager_state:",
			tt.want,
			"",
			"dra_manager_state:",
			"b/dra_manager_state does not exist",
		}
		if diff := cmp.Diff(want, strings.Split(strings.TrimSpace(out.String()), "\n")); diff != "" {
			t.Errorf("from %v to %v (-want +got):\n%s", tt.old, tt.now, diff)
		}
	}
}
