package report

import (
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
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
