package repair

import (
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

func TestUnchangedItemNamesTheReleaseThatRefuses(t *testing.T) {
	blob, err := kubelet.Encode(&kubelet.DRAState{}, "1.34", nil)
	if err != nil {
		t.Fatal(err)
	}
	item := unchangedItem("dra_manager_state", blob, []string{"1.34", "1.30"})
	if !strings.Contains(item.Left, "kubelet 1.30 ") {
		t.Errorf("got %q; want it to name kubelet 1.30", item.Left)
	}
}
