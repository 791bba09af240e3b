package assess

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/quantity"
)

// reservedSumCheck is about reservedMemory that does not add up to what is reserved.
func reservedSumCheck() check {
	return check{
		findings: []finding.Row{finding.ReservedSum},
		describe: (*Scenario).describeAskedConfig,
	}
}

// describeReservedSum words reservedMemory that does not add up to what is reserved.
func (s *Scenario) describeReservedSum(p problem.Problem) Problem {
	total, _ := bytesOf(p.Was)
	must, _ := bytesOf(p.Is)
	is, want := formatAmount(uint64(total)), formatAmount(uint64(must))
	if is == want { // they differ by less than a byte
		is, want = p.Was, p.Is
	}
	d := Problem{headline: fmt.Sprintf("reservedMemory is %s in total, but must be %s", is, want),
		cause: "it must equal kubeReserved + systemReserved + evictionHard", general: true}
	before, value := s.recordedReservation()
	c := s.Node.Config.In(s.Start.Release)
	field, amount := "kubeReserved.memory", c.KubeReserved["memory"]
	if system := c.SystemReserved["memory"]; amount == "" && len(s.Settings) == 0 {
		field, amount = "systemReserved.memory", cmp.Or(system, "0")
	}
	asked := slices.ContainsFunc(s.Settings, func(setting string) bool { return setsField(setting, field) })
	other, valid := bytesOf(amount)
	onlyOthersChanged := !asked && before > 0 && before == total
	switch {
	case before == must:
		d.Actions = []Action{s.setAction("reservedMemory", value)}
	case onlyOthersChanged && valid && other+total >= must:
		d.Actions = []Action{s.setAction(field, s.Node.Source.Literal(field, formatAmount(uint64(other+total-must))))}
	default:
		d.Actions = []Action{s.setAction("reservedMemory", fmt.Sprintf("[{numaNode: 0, limits: {memory: %s}}]", formatAmount(uint64(must))))}
	}
	return d
}

// bytesOf reads an amount of memory, rounded up to whole bytes.
func bytesOf(amount string) (bytes int64, valid bool) {
	q, err := quantity.Parse(amount)
	bytes, fits := q.Scaled(0)
	return bytes, err == nil && fits
}

// formatAmount writes bytes as a configuration does, such as "1Gi".
func formatAmount(bytes uint64) string {
	return quantity.New(int64(bytes), false, quantity.BinarySI).String()
}

// recordedReservation is reservedMemory as it was when the file was written, and how much
// memory that is; 0: unknown.
func (s *Scenario) recordedReservation() (total int64, value string) {
	st, _, err := kubelet.ReadMemory(s.Node.Files[startup.MemoryManagerState])
	if err != nil {
		return 0, ""
	}
	var nodes []string
	for id, n := range st.MachineState {
		var limits []string
		for kind, table := range n.MemoryMap {
			if table != nil && table.SystemReserved > 0 {
				limits = append(limits, string(kind)+": "+formatAmount(table.SystemReserved))
				if kind == "memory" {
					total += int64(table.SystemReserved)
				}
			}
		}
		slices.Sort(limits)
		if limits != nil {
			nodes = append(nodes, fmt.Sprintf("{numaNode: %d, limits: {%s}}", id, strings.Join(limits, ", ")))
		}
	}
	slices.Sort(nodes)
	return total, "[" + strings.Join(nodes, ", ") + "]"
}
