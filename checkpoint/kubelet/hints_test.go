package kubelet

import (
	"slices"
	"testing"
)

// Kubelets up to 1.30 store claims in another form than later ones. Both forms name the pods that use a claim.
func TestHintsOfClaims(t *testing.T) {
	want := []string{"34d71b70-25aa-5fc4-b806-a44c2e0ddc49", "922acc1f-d886-5cc8-b44f-9ca08bae216a"}
	for _, file := range []string{"dra/1.29/1claim.json", "dra/1.30/1claim.json", "dra/1.31/1claim.json"} {
		hints := HintsOf(Judge(goldenByFile(t, file).read(t), Options{}).Content)
		if !slices.Equal(hints.PodUIDs, want) || len(hints.Containers) > 0 {
			t.Errorf("%s: got %+v, want the pods %q and no containers", file, hints, want)
		}
	}
}
