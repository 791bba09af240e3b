package report

import (
	"fmt"

	"github.com/kubeckpt/ckpt/internal/node/preflight"

	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
)

// maxSteps are the steps of one stage that a page shows.
const maxSteps = 3

// stages say in words what a stage is.
var stages = map[string]string{
	preflight.StageConfig:          "reads its configuration",
	preflight.StageValidation:      "validates it",
	preflight.StageReservation:     "reserves resources",
	preflight.StageTopology:        "makes the topology manager",
	preflight.StageDRA:             "reads dra_manager_state",
	preflight.StageCPUNew:          "makes the CPU manager",
	preflight.StageMemoryNew:       "makes the memory manager",
	preflight.StageAllocated:       "reads the allocated pods",
	preflight.StageCPUStart:        "checks cpu_manager_state",
	preflight.StageMemoryStart:     "checks memory_manager_state",
	preflight.StageNodeAllocatable: "compares with the capacity",
	preflight.StageDevices:         "reads the device checkpoint",
}

// steps are the checks of each kubelet, with its own words.
func (a *NodeAnswer) steps(p *page.Page) {
	for _, answer := range a.Answers {
		title := "Kubelet " + answer.Release
		if answer.ReservedCPUs != "" {
			title += " reserves CPUs " + answer.ReservedCPUs
		}
		p.Heading(title)
		ofStage := map[string]int{}
		for _, st := range answer.Steps {
			ofStage[st.Stage]++
			result, text := page.Good.Say("ok    "), stages[st.Stage]
			switch {
			case ofStage[st.Stage] == maxSteps+1:
				result, text = page.Plain.Say("      "), "and more"
			case ofStage[st.Stage] > maxSteps:
				continue
			case !st.Reached:
				result, text = page.Faint.Say("-     "), "not reached: what it needs failed before"
			case st.Error != "":
				result, text = page.Bad.Say("FAILS "), st.Prefix+st.Error
			case !st.OK:
				result, text = page.Caution.Say("?     "), st.Warning
			case st.Warning != "":
				text += "; " + st.Warning
			}
			p.Line(page.Span{Text: fmt.Sprintf("  %-17s ", st.Stage)}, result, page.Span{Text: " " + text})
			if because := st.Because(); because != "" && st.Error != "" && text != "and more" {
				p.Line(page.Span{Text: fmt.Sprintf("  %-17s         because %s", "", because)})
			}
		}
	}
}
