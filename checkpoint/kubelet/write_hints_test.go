package kubelet

import (
	"strings"
	"testing"
)

func TestEncodeNamesTheMissingGate(t *testing.T) {
	content := Judge(goldenByFile(t, "cpu/1.37/static-pod-level+PLRM.json").read(t), Options{}).Content
	for release, gateHelps := range map[string]bool{"1.34": false, "1.36": true, "1.37": true} {
		_, err := Encode(content, release, nil)
		if err == nil || strings.HasSuffix(err.Error(), "feature gate "+GatePodLevelResourceManagers) != gateHelps {
			t.Errorf("%s: got %v; want an error, which names the gate: %t", release, err, gateHelps)
		}
	}
}

// The comment of Encode sends the caller to Judge for this.
func TestJudgeFindsEncodedTotalsThatDoNotAddUp(t *testing.T) {
	state := Judge(goldenByFile(t, "memory/1.29/static-1numa-1pod.json").read(t), Options{}).Content.(*MemoryState)
	for _, pod := range state.Entries {
		for _, blocks := range pod {
			blocks[0].Size += 1 << 20
		}
	}
	blob, err := Encode(state, "1.34", nil)
	if err != nil {
		t.Fatal(err)
	}
	if answer := Judge(blob, Options{Releases: []string{"1.34"}}).Kubelets[0]; answer.Stops == "" {
		t.Errorf("got %+v, want a kubelet that stops", answer)
	}
}
