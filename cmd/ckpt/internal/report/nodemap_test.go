package report

import (
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/node/machine"
)

func TestMapOrdersCPUsByNumber(t *testing.T) {
	machine := &machine.Machine{Nodes: []machine.Node{{Cores: []machine.Core{{Threads: []int{10, 26}}, {Threads: []int{18, 2}}}}}}
	p := page.New(0, false)
	HoldingsOf(nil, func(string) string { return "" }, machine, "2").writeHoldings(p)
	var out strings.Builder
	if _, err := p.WriteTo(&out); err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(strings.Fields(out.String()), " "); !strings.Contains(got, "CPUs 2 # 10 ? siblings 18 ? 26 ?") {
		t.Error(out.String())
	}
}

func TestLongDeviceIDsFitTheTerminal(t *testing.T) {
	const id = "GPU-0d1f6c52-7be4-4a09-9c33-5e8a2b7f4d10"
	devices := &kubelet.DeviceState{PodDeviceEntries: []kubelet.DeviceEntry{
		{PodUID: "a", ContainerName: "trainer", ResourceName: "example.com/gpu", DeviceIDs: kubelet.DevicesPerNUMA{1: {id}}}}}
	for width, wantTable := range map[int]bool{0: true, 80: false, 120: true} {
		p := page.New(width, false)
		HoldingsOf([]any{devices}, func(string) string { return "research/pretraining-0" }, nil, "").writeHoldings(p)
		var out strings.Builder
		if _, err := p.WriteTo(&out); err != nil {
			t.Fatal(err)
		}
		tooWide := width > 0 && slices.ContainsFunc(strings.Split(out.String(), "\n"), func(line string) bool { return len(line) > width })
		if tooWide || !strings.Contains(out.String(), id) || strings.Contains(out.String(), "RESOURCE") != wantTable {
			t.Errorf("%d columns: want the whole ID within them, and a table: %v\n%s", width, wantTable, out.String())
		}
	}
}
