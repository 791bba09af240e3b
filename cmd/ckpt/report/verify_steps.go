package report

import (
	"fmt"

	"github.com/kubeckpt/ckpt/internal/node/startup"

	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
)

// maxSteps is how many steps of one stage a page shows.
const maxSteps = 3

// stageDescriptions say what the kubelet does in each stage of its start.
var stageDescriptions = map[string]string{
	startup.StageConfig:          "reads its configuration",
	startup.StageValidation:      "validates the configuration",
	startup.StageReservation:     "reserves resources",
	startup.StageTopology:        "creates the topology manager",
	startup.StageDRA:             "reads dra_manager_state",
	startup.StageCPUNew:          "creates the CPU manager",
	startup.StageMemoryNew:       "creates the memory manager",
	startup.StageAllocated:       "reads the allocated pods",
	startup.StageCPUStart:        "checks cpu_manager_state",
	startup.StageMemoryStart:     "checks memory_manager_state",
	startup.StageNodeAllocatable: "compares the reservations with the capacity",
	startup.StageDevices:         "reads the device checkpoint",
}

// writeSteps lists the checks of each kubelet's start, with the errors that it logs. Beyond maxSteps of one stage, it
// only says "and more".
func (a *NodeAnswer) writeSteps(p *page.Page) {
	for _, answer := range a.Answers {
		title := "Kubelet " + answer.Release
		if answer.ReservedCPUs != "" {
			title += " reserves CPUs " + answer.ReservedCPUs
		}
		p.Heading(title)
		ofStage := map[string]int{}
		for _, st := range answer.Steps {
			ofStage[st.Stage]++
			result, text := page.Good.Say("ok    "), stageDescriptions[st.Stage]
			switch {
			case ofStage[st.Stage] == maxSteps+1:
				result, text = page.Plain.Say("      "), "and more"
			case ofStage[st.Stage] > maxSteps:
				continue
			case !st.Reached:
				result, text = page.Faint.Say("-     "), "not reached, because an earlier step failed"
			case st.Error != "":
				result, text = page.Bad.Say("FAILS "), st.Prefix+st.Error
			case !st.OK:
				result, text = page.Caution.Say("?     "), st.Warning
			case st.Warning != "":
				text += "; " + st.Warning
			}
			p.Line(page.Span{Text: fmt.Sprintf("  %-17s ", st.Stage)}, result, page.Span{Text: " " + text})
			errorShown := st.Error != "" && ofStage[st.Stage] <= maxSteps
			if because := st.Because(); because != "" && errorShown {
				p.Line(page.Span{Text: fmt.Sprintf("  %-17s         because %s", "", because)})
			}
		}
	}
}
