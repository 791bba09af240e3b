package assess

import (
	"slices"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// A question about one file gets no warnings about the others, even if that file is deleted before the kubelet starts.
func TestWarningsAreAboutTheAskedFile(t *testing.T) {
	n := testNode(config.Config{CPUManagerPolicy: config.CPUPolicyStatic, ReservedSystemCPUs: "0"}, 4)
	for name, content := range map[string]any{
		startup.CPUManagerState: &kubelet.CPUState{PolicyName: config.CPUPolicyStatic, DefaultCPUSet: "0-2",
			Entries: map[string]map[string]string{"one": {"app": "3"}, "two": {"app": "3"}}},
		startup.MemoryManagerState: &kubelet.MemoryState{PolicyName: "None"},
	} {
		blob, err := kubelet.Encode(content, testRelease, nil)
		if err != nil {
			t.Fatal(err)
		}
		n.Files[name] = blob
	}
	n.Deleted = []node.Deletion{{Name: startup.MemoryManagerState, By: "ExecStartPre", When: node.Always}}
	for _, file := range []string{"", startup.MemoryManagerState} {
		r, err := Node(t.Context(), n, Options{File: file})
		if err != nil {
			t.Fatal(err)
		}
		warns := slices.ContainsFunc(r.Findings, func(f kubelet.Finding) bool {
			return f.Code == finding.CPUHeldTwice.Code && f.Severity == kubelet.SeverityWarning
		})
		if want := file == ""; warns != want {
			t.Errorf("asked about %q: warns about the CPU file = %t, want %t", file, warns, want)
		}
	}
}
